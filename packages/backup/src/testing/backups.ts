import { equalArcs } from '@themisdb/sharding';
import {
  openTestDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { utf8Encode } from '@themisdb/base';
import type { RestoreRequest } from '@themisdb/protocol';
import { backUp, BackupSnapshot } from '../snapshot/backup.ts';
import type { BackupHead } from '../format/format.ts';
import { restore, type Restored, type RestoreOptions } from '../restore/restore.ts';

/** The chunks of one part of a backup. */
export type Part = readonly (string | Uint8Array)[];

/** Takes a full backup, or an incremental one that follows `parts`. */
export async function takeBackup(
  { open }: Pick<TestDatabase, 'open'>,
  parts: readonly Part[] = [],
): Promise<readonly Part[]> {
  const session = new Session(open, embeddedCaller('default', unrestricted));
  const last = parts.at(-1)?.[0];
  const after =
    last && (JSON.parse((last as string).split('\n')[0]!) as { $backup: BackupHead }).$backup.to;
  const part: string[] = [];
  for await (const chunk of backUp(session, after)) part.push(Buffer.from(chunk).toString());
  return [...parts, part];
}

/** Takes a full backup of run files, as a cluster does. Its two pieces need not match the shards. */
export async function takeRunBackup({
  open,
}: Pick<TestDatabase, 'open'>): Promise<readonly Part[]> {
  const snapshot = await BackupSnapshot.open(open, {});
  const halves = equalArcs(2).ranges.map((range) => snapshot.runs([range], () => undefined));
  const part: Part[number][] = [...snapshot.header(true)];
  for (const piece of [snapshot.points(), ...halves])
    for await (const chunk of piece) part.push(chunk);
  snapshot.close();
  return [part];
}

interface NewDatabaseOptions
  extends TestDatabaseOptions, Pick<RestoreOptions, 'upTo' | 'request'> {}

/** Restores a backup into a new database, and opens that database. */
export async function restoreBackup(
  env: TestDatabase['env'],
  parts: readonly Part[],
  { upTo, request, ...options }: NewDatabaseOptions = {},
): Promise<TestDatabase> {
  const { open, files } = await openTestDatabase(env, options);
  try {
    await restore(open, parts.map(bytesOf), { upTo, request });
  } finally {
    await open.close();
  }
  return openTestDatabase(env, { ...options, files });
}

/** Restores a backup into a running database, as a cluster does. */
export function restoreIntoRunning(
  { open }: TestDatabase,
  parts: readonly Part[],
  { upTo, ...request }: RestoreRequest & Pick<RestoreOptions, 'upTo'>,
  { savedIds = [], ...options }: RestoreOptions & { readonly savedIds?: number[] } = {},
): Promise<Restored> {
  const online = {
    savedIds,
    saveIds: (ids: readonly number[]) => Promise.resolve(void savedIds.splice(0, Infinity, ...ids)),
    restoreUsers: () => Promise.resolve(true),
  };
  return restore(open, parts.map(bytesOf), { ...options, upTo, request, online });
}

function bytesOf(part: Part): () => AsyncGenerator<Uint8Array> {
  return async function* () {
    for (const chunk of part)
      yield await Promise.resolve(typeof chunk === 'string' ? utf8Encode(chunk) : chunk);
  };
}
