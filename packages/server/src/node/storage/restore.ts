import type { OpenDatabase } from '@themisdb/database';
import { Restore, type RestoreOptions } from '@themisdb/backup';
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { silentLog, type Env } from '@themisdb/base';
import { restoreRules } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { readEncryptionKeys } from '../../config/encryption-keys.ts';
import { memoryBytesMin } from '../../config/memory.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import { embedded, envOf, openData } from './open.ts';
import { whileRestoring } from './restore-marker.ts';

export interface RestoreIntoOptions extends RestoreOptions {
  /** The number of shards of the new database, which may differ from the original's. Default 1. */
  readonly shards?: number | undefined;
  /** Called with the name of each index before it is built. */
  readonly onIndex?: ((name: string) => void) | undefined;
}

/**
 * Restores a backup into an empty folder.
 *
 * @param parts A full backup followed by its incremental backups in order, each as the bytes that the
 * server sent.
 * @returns The number of documents and changes written.
 * @throws FOLDER_NOT_EMPTY, BACKUP_CORRUPT. After an error, no server starts on the folder.
 */
export async function restoreInto(
  folder: string,
  parts: Iterable<AsyncIterable<Uint8Array>>,
  options: RestoreIntoOptions = {},
): Promise<number> {
  await mustBeEmpty(folder);
  const env = envOf(folder, { log: silentLog });
  return whileRestoring(env.disk, () => restoreOn(env, parts, options));
}

async function restoreOn(
  env: Env,
  parts: Iterable<AsyncIterable<Uint8Array>>,
  { onIndex, shards, ...options }: RestoreIntoOptions,
): Promise<number> {
  // Documents are not validated again: they were valid when they were written.
  const data = await openData('', { env, isRestoring: true, rules: restoreRules, shards });
  const database = embedded(data);
  try {
    const restore = new Restore(database, options);
    for (const part of parts) await restore.read(part);
    const count = await restore.finish(onIndex);
    await data.store.checkpoint();
    return count;
  } finally {
    await database.close();
  }
}

const scratchFolder = 'restore';

/** Runs `work` on an empty database without collection rules in the node's data folder, and deletes it afterwards. */
export async function withScratchDatabase<Result>(
  config: ServerConfig,
  work: (scratch: OpenDatabase) => Promise<Result>,
): Promise<Result> {
  const { engine } = config;
  const folder = join(config.data, scratchFolder);
  await removeScratchDatabase(config);
  try {
    const scratch = embedded(
      await openData(folder, {
        engine,
        memoryBytes: memoryBytesMin,
        log: silentLog,
        isRestoring: true,
        rules: restoreRules,
        rootKeys: readEncryptionKeys(config),
      }),
    );
    try {
      return await work(scratch);
    } finally {
      await scratch.close();
    }
  } finally {
    await removeScratchDatabase(config);
  }
}

/** Removes the scratch database, which a crash may have left behind. The caller must hold the data folder's lock. */
export async function removeScratchDatabase({ engine, data }: ServerConfig): Promise<void> {
  if (engine !== 'memory') await rm(join(data, scratchFolder), { recursive: true, force: true });
}

async function mustBeEmpty(folder: string): Promise<void> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  if (names.length === 0) return;
  throw themisError('FOLDER_NOT_EMPTY', {
    message: `${folder} is not empty: restore into a new folder, then start the server on it`,
    details: { folder },
  });
}
