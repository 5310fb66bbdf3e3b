// The interface of `index.ts`, which loads the engine when a database is first opened, and can therefore use the compile cache.
import { enableCompileCache } from '../env/compile-cache.ts';
import type * as engine from './open.ts';

export { formatTimestamp, timestampOfMs } from '@themisdb/storage/timestamp';
export type * from './index.ts';

/**
 * Opens the database in the folder `path`, creating it if necessary. Any number of modules and processes can do so at the same
 * time. The first one runs the database with its options, and another takes over when it ends.
 *
 * @throws DATA_LOCKED if the process that has the folder open does not respond, or is a server that requires a login.
 * @throws CONFIG_INVALID if the folder has unrelated files, its owner has other options, or RocksDB cannot be loaded.
 * @throws LOG_CORRUPT, DATA_CORRUPT or FORMAT_UNKNOWN if the existing data cannot be used.
 * @example
 * const database = await open('./data');
 * const { rows } = await database.sql('SELECT 1 AS n');
 * await database.close();
 */
export const open: typeof engine.open = async (path, options) => {
  if (options?.engine !== 'memory') enableCompileCache();
  return await (await import('./open.ts')).open(path, options);
};

/**
 * Opens a database that writes no files, and loses its data when it is closed.
 *
 * @throws FORMAT_UNKNOWN or DATA_CORRUPT if the image cannot be used.
 */
export const openInMemory: typeof engine.openInMemory = async (options) =>
  // It writes no files, so it does without the cache.
  await (await import('./open.ts')).openInMemory(options);
