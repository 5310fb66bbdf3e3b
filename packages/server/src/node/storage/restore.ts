import {
  checkFirstPart,
  restore,
  type Part,
  type Restored,
  type RestoreOptions,
} from '@themisdb/backup';
import { readdir } from 'node:fs/promises';
import { silentLog, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { embedded, envOf, openData } from './open.ts';
import { whileRestoring } from './restore-marker.ts';

export interface RestoreIntoOptions extends Omit<RestoreOptions, 'online' | 'request'> {
  /** See `RestoreRequest.partial`. */
  readonly partial?: boolean | undefined;
  /** The number of shards of the new database, which may differ from the original's. Default 1. */
  readonly shards?: number | undefined;
}

/**
 * Restores a backup into an empty folder.
 *
 * @param parts A full backup followed by its incremental backups in order, each as the bytes that the
 * server sent.
 * @throws FOLDER_NOT_EMPTY, BACKUP_CORRUPT. After an error, no server starts on the folder.
 */
export async function restoreInto(
  folder: string,
  parts: readonly Part[],
  options: RestoreIntoOptions = {},
): Promise<Restored> {
  await mustBeEmpty(folder);
  await checkFirstPart(parts[0]!, { partial: options.partial });
  const env = envOf(folder, { log: silentLog });
  return whileRestoring(env.disk, () => restoreOn(env, parts, options));
}

async function restoreOn(
  env: Env,
  parts: readonly Part[],
  { shards, partial, ...options }: RestoreIntoOptions,
): Promise<Restored> {
  const data = await openData('', { env, isRestoring: true, shards });
  const database = embedded(data);
  try {
    const restored = await restore(database, parts, { ...options, request: { partial } });
    await data.store.checkpoint();
    return restored;
  } finally {
    await database.close();
  }
}

async function mustBeEmpty(folder: string): Promise<void> {
  const names = await readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
  // ext4 creates this folder in each new volume.
  if (names.every((name) => name === 'lost+found')) return;
  throw themisError('FOLDER_NOT_EMPTY', {
    message: `${folder} is not empty: restore into a new folder, then start the server on it`,
    details: { folder },
  });
}
