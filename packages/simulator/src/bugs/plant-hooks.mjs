import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { removeTypes } from '../../../testing/src/ts-hooks.mjs';
import { applyEdits } from './planted-bug.ts';

let edits = [];

export function initialize(data) {
  edits = data;
}

/** A Node module hook that patches source files as they are loaded. The files on disk are never changed. */
export async function load(url, context, nextLoad) {
  const mine = edits.filter(({ file }) => url.endsWith(`/packages/${file}`));
  if (mine.length === 0) return nextLoad(url, context);
  const source = applyEdits(mine, url, await readFile(fileURLToPath(url), 'utf8'));
  return { format: 'module', source: await removeTypes(url, source), shortCircuit: true };
}
