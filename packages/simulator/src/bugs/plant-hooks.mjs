import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { removeTypes } from '../../../testing/src/ts-hooks.mjs';

let edits = [];

export function initialize(data) {
  edits = data;
}

/** A Node module hook that patches source files as they are loaded. The files on disk are never changed. */
export async function load(url, context, nextLoad) {
  const mine = edits.filter(({ file }) => url.endsWith(`/packages/${file}`));
  if (mine.length === 0) return nextLoad(url, context);
  let source = await readFile(fileURLToPath(url), 'utf8');
  for (const { file, find, replace } of mine) {
    const count = source.split(find).length - 1;
    if (count !== 1) throw new Error(`${file} holds ${count} times: ${find}`);
    source = source.replace(find, () => replace);
  }
  return { format: 'module', source: await removeTypes(url, source), shortCircuit: true };
}
