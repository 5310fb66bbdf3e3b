import {
  openTestDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { embeddedCaller, Session, unrestricted } from '@themisdb/database';
import { hasCode, utf8Encode } from '@themisdb/base';
import { restoreRules } from '@themisdb/models';
import type { RestoreRequest } from '@themisdb/protocol';
import { backUp } from '../snapshot/backup.ts';
import type { BackupHead } from '../format/format.ts';
import { restoreOnline, type OnlineRestoreDeps, type Restored } from '../restore/restore-online.ts';
import { Restore, type RestoreOptions } from '../restore/restore.ts';

/** The chunks of one part of a backup. */
export type Part = readonly string[];

/**
 * Takes an incremental backup that follows `parts`. Like the CLI, it falls back to a full backup if the
 * changes are no longer available.
 */
export async function takeBackup(
  { open }: Pick<TestDatabase, 'open'>,
  parts: readonly Part[] = [],
): Promise<readonly Part[]> {
  const session = new Session(open, embeddedCaller('default', unrestricted));
  const last = parts.at(-1)?.[0];
  const after = last && (JSON.parse(last) as { $backup: BackupHead }).$backup.to;
  const part: string[] = [];
  try {
    for await (const chunk of backUp(session, after)) part.push(chunk);
  } catch (error) {
    // Over HTTP, an error can only be reported before the first line, so a later error allows no fallback.
    if (after === undefined || part.length > 0 || !hasCode(error, 'CHANGES_TRIMMED')) throw error;
    return takeBackup({ open });
  }
  return [...parts, part];
}

interface NewDatabaseOptions extends TestDatabaseOptions, Pick<RestoreOptions, 'upTo'> {}

/** Restores a backup into a new database, and opens that database. */
export async function restoreBackup(
  env: TestDatabase['env'],
  parts: readonly Part[],
  { upTo, ...options }: NewDatabaseOptions = {},
): Promise<TestDatabase> {
  const { open, files } = await openTestDatabase(env, { ...options, rules: restoreRules });
  try {
    const restore = new Restore(open, { upTo });
    for (const part of parts) await restore.read(bytesOf(part));
    await restore.finish();
  } finally {
    await open.close();
  }
  return openTestDatabase(env, { ...options, files });
}

/** Restores a backup into a running database, as a cluster does. */
export function restoreIntoRunning(
  { env, open }: TestDatabase,
  parts: readonly Part[],
  { upTo, ...request }: RestoreRequest & Pick<RestoreOptions, 'upTo'>,
  options: Pick<TestDatabaseOptions, 'rootKeys'> = {},
): Promise<Restored> {
  const ids = new Map<string, number>();
  const deps: OnlineRestoreDeps = {
    database: open,
    restoreUsers: () => Promise.resolve(true),
    async withScratch(work) {
      const scratch = await openTestDatabase(env, { ...options, shards: 1, rules: restoreRules });
      try {
        return await work(scratch.open);
      } finally {
        await scratch.open.close();
      }
    },
    ledger: {
      get: (name) => ids.get(name),
      set: (name, id) => Promise.resolve(void ids.set(name, id)),
    },
    signal: new AbortController().signal,
    onProgress() {},
  };
  return restoreOnline(
    deps,
    { parts: parts.map(bytesOf), bounds: { upTo, pointsVersion: undefined }, timeMs: 0, count: 0 },
    request,
  );
}

async function* bytesOf(part: Part): AsyncGenerator<Uint8Array> {
  for (const chunk of part) yield await Promise.resolve(utf8Encode(chunk));
}
