#!/usr/bin/env node
import { enableCompileCache } from '@themisdb/server/compile-cache';
import { applyStartupOptions } from './startup-options.ts';
import { processTerminal } from '../terminal.ts';

const isServer = process.argv[2] === 'start';
if (isServer) applyStartupOptions();
enableCompileCache();

// Messages that cannot be written, because the reader of a pipe has gone or a disk is full, are discarded.
process.stderr.on('error', () => undefined);
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isServer) return;
  // A closed pipe, as in `themisdb export films | head`, is not an error.
  if (error.code !== 'EPIPE') throw error;
  process.exit(0);
});

// Imported late, so that `applyStartupOptions` discards little work, and the cache applies.
const { main } = await import('#main');
process.exitCode = await main(process.argv.slice(2), processTerminal());
