import { readdir } from 'node:fs/promises';
import { silentLog, type Env } from '@themisdb/base';
import { Restore, type RestoreOptions } from '@themisdb/database';
import { restoreRules } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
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
