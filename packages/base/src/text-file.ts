import { utf8Decode, utf8Encode } from './bytes.ts';
import type { Disk } from './env.ts';

/** The content of a small file; undefined if there is none. */
export async function readTextFile(disk: Disk, name: string): Promise<string | undefined> {
  if (!(await disk.exists(name))) return undefined;
  const file = await disk.open(name, { readOnly: true });
  try {
    return utf8Decode(await file.read(0, await file.size()));
  } finally {
    await file.close();
  }
}

/** Writes a file at the root of the disk durably. A crash leaves the old content or the new one. */
export async function replaceTextFile(disk: Disk, name: string, text: string): Promise<void> {
  const file = await disk.open(`${name}.new`, { create: true });
  try {
    await file.truncate(0);
    await file.write(0, utf8Encode(text));
    await file.datasync();
  } finally {
    await file.close();
  }
  await disk.rename(`${name}.new`, name);
  await disk.syncDirectory('');
}
