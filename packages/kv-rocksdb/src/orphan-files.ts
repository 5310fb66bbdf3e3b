import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { openNativeReadOnly, type NativeSession } from './binding.ts';
import { native } from './errors.ts';

/**
 * Opens a database even if an interrupted compaction has filled the disk. RocksDB deletes the output of that compaction
 * only after its recovery, which needs space.
 */
export async function openMakingRoom(
  path: string,
  open: () => Promise<NativeSession>,
): Promise<NativeSession> {
  // Files that are created later may be in use by another process.
  const files = await readdir(path).catch((): string[] => []);
  // RocksDB would take the folder for a new database.
  if (!files.includes('CURRENT') && files.some((file) => /^\d+\.(sst|log)$/.test(file)))
    throw themisError('DATA_CORRUPT', { message: `${join(path, 'CURRENT')} is missing` });
  try {
    return await native('opening the database', open);
  } catch (error) {
    if (!hasCode(error, 'DISK_FULL')) throw error;
    const live = await liveTables(path).catch(() => undefined);
    if (live === undefined) throw error;
    for (const file of files)
      if (/^\d+\.sst$/.test(file) && !live.has(Number.parseInt(file, 10)))
        await rm(join(path, file), { force: true });
    return native('opening the database', open);
  }
}

/** The numbers of the table files in the manifest. Undefined unless their sizes add up to the total that RocksDB reports. */
async function liveTables(path: string): Promise<ReadonlySet<number> | undefined> {
  const session = await openNativeReadOnly(path);
  try {
    const listing = String(await session.getProperty('rocksdb.sstables'));
    const tables = [...listing.matchAll(/^ (\d+):(\d+)\[/gm)];
    const bytes = tables.reduce((sum, [, , size]) => sum + Number(size), 0);
    const isComplete = String(bytes) === (await session.getProperty('rocksdb.live-sst-files-size'));
    return isComplete ? new Set(tables.map(([, number]) => Number(number))) : undefined;
  } finally {
    await session.close();
  }
}
