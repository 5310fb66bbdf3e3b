import { utf8Decode, utf8Encode } from './bytes.ts';
import type { Disk } from './env.ts';

export async function readFile(disk: Disk, path: string): Promise<Uint8Array> {
  const file = await disk.open(path, { readOnly: true });
  try {
    return await file.read(0, await file.size());
  } finally {
    await file.close();
  }
}

/** Writes and syncs a new file. Its name is durable once its folder is synced. */
export async function writeFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, { create: true });
  try {
    await file.write(0, bytes);
    await file.datasync();
  } finally {
    await file.close();
  }
}

/** The content of a small file; undefined if there is none. */
export async function readTextFile(disk: Disk, name: string): Promise<string | undefined> {
  return (await disk.exists(name)) ? utf8Decode(await readFile(disk, name)) : undefined;
}

/** Writes a file at the root of the disk durably. A crash leaves the old content or the new one. */
export async function replaceTextFile(disk: Disk, name: string, text: string): Promise<void> {
  await disk.remove(`${name}.new`);
  await writeFile(disk, `${name}.new`, utf8Encode(text));
  await disk.rename(`${name}.new`, name);
  await disk.syncDirectory('');
}
