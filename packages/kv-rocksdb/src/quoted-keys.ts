// Removes deleted keys from the files in which RocksDB only quotes them: its manifest, and its text log, which has the bounds of
// manual compactions.
//
// RocksDB begins a new manifest only when it is opened, which no snapshot survives, or after 1 GiB, which the binding cannot change.
// But it only appends to the manifest, and reads it only when it is opened. So the beginning is overwritten in place:
//
// 1. Read the manifest, and sync it. A power failure could otherwise take the edit that has deleted a file, which would then be
//    in use again, with zeros as its bounds.
// 2. Write the new beginning to a temporary file, and rename that to `MANIFEST-….redo`. This is the commit point.
// 3. Overwrite the manifest, and delete that file.
//
// A crash in step 3 can tear an edit, so that step is repeated before RocksDB opens the folder.
import { open, readdir, readFile, rename, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate as pause } from 'node:timers/promises';
import { redactManifest } from './manifest-format.ts';

const redoSuffix = '.redo';
const temporaryName = 'redo.tmp';

/** Returns the numbers of the table files that RocksDB has replaced. Only one call may run in a folder. */
export async function eraseQuotedKeys(folder: string): Promise<ReadonlySet<number>> {
  // An earlier call may have failed in step 3.
  await finishRedaction(folder);
  const name = (await readFile(join(folder, 'CURRENT'), 'latin1')).trim();
  const { bytes, deletedFiles } = await redactManifest(
    await readDurable(join(folder, name)),
    pause,
  );
  if (bytes.length > 0) {
    await writeDurably(join(folder, temporaryName), 'w', bytes);
    await rename(join(folder, temporaryName), join(folder, name + redoSuffix));
    await syncFolder(folder);
  }
  await finishRedaction(folder);
  for (const file of await readdir(folder)) {
    // On Windows, RocksDB lets others delete its open log, but not write to it.
    if (file === 'LOG' && process.platform !== 'win32') await truncate(join(folder, file));
    else if (/^LOG($|\.old\.)/.test(file)) await rm(join(folder, file), { force: true });
  }
  return deletedFiles;
}

/** Takes step 3, if it is due. */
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

async function readDurable(path: string): Promise<Buffer> {
  const file = await open(path, 'r+');
  try {
    const bytes = await file.readFile();
    await file.sync();
    return bytes;
  } finally {
    await file.close();
  }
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
