import { open } from 'node:fs/promises';

/** Makes the names in a folder durable. Windows cannot sync a folder; NTFS journals its changes instead. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    if (process.platform !== 'win32') await folder.sync();
  } catch (error) {
    // Some file systems cannot sync a folder either. PostgreSQL ignores the same errors.
    if (!['EINVAL', 'EBADF'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  } finally {
    await folder.close();
  }
}
