#!/usr/bin/env node
// The command of the package that is installed from git. npx also chooses it in a clone, which has no such package.
// @ts-check
import { existsSync } from 'node:fs';

const inClone = new URL('../packages/themisdb/bin/themis.mjs', import.meta.url);
await import(
  existsSync(inClone) ? inClone.href : new URL('../dist/themis.js', import.meta.url).href
);
