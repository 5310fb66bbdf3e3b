// Removes deleted keys from the files in which RocksDB only quotes them: its manifest, and its text log, which has the bounds of
// manual compactions.
//
// RocksDB begins a new manifest only when it is opened, which no snapshot survives, or after 1 GiB, which the binding cannot change.
// But it only appends to the manifest, and reads it only when it is opened. So the beginning is overwritten in place:
//
// 1. Write the new beginning to a temporary file, and rename that to `MANIFEST-….redo`. This is the commit point.
// 2. Overwrite the manifest, and delete that file.
//
// A crash in step 2 can tear an edit, so that step is repeated before RocksDB opens the folder.
import { open, readdir, readFile, rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as pause } from 'node:timers/promises';
import { redactManifest } from './manifest-format.ts';

const redoSuffix = '.redo';
const temporaryName = 'redo.tmp';

/** Returns the numbers of the table files that RocksDB has replaced. Only one call may run in a folder. */
export async function eraseQuotedKeys(folder: string): Promise<ReadonlySet<number>> {
  const name = (await readFile(join(folder, 'CURRENT'), 'latin1')).trim();
  const { bytes, deletedFiles } = await redactManifest(await readFile(join(folder, name)), pause);
  if (bytes.length > 0) {
    await writeDurably(join(folder, temporaryName), 'w', bytes);
    await rename(join(folder, temporaryName), join(folder, name + redoSuffix));
    await syncFolder(folder);
  }
  await finishRedaction(folder);
  await truncate(join(folder, 'LOG'));
  for (const file of await readdir(folder))
    if (file.startsWith('LOG.old.')) await rm(join(folder, file), { force: true });
  return deletedFiles;
}

/** Takes step 2, if it is due. */
export async function finishRedaction(folder: string): Promise<void> {
  const files = await readdir(folder);
  for (const redo of files.filter((file) => file.endsWith(redoSuffix))) {
    const name = redo.slice(0, -redoSuffix.length);
    if (files.includes(name))
      await writeDurably(join(folder, name), 'r+', await readFile(join(folder, redo)));
    await rm(join(folder, redo));
    await syncFolder(folder);
  }
  if (files.includes(temporaryName)) await rm(join(folder, temporaryName));
}

async function writeDurably(path: string, flags: 'w' | 'r+', bytes: Uint8Array): Promise<void> {
  const file = await open(path, flags);
  try {
    await file.writeFile(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function syncFolder(path: string): Promise<void> {
  // Windows cannot open a folder.
  if (process.platform === 'win32') return;
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
