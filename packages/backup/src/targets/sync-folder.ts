import { open } from 'node:fs/promises';

/** Makes the names in a folder durable. Windows cannot sync a folder; NTFS journals its changes instead. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    if (process.platform !== 'win32') await folder.sync();
  } finally {
    await folder.close();
  }
}
