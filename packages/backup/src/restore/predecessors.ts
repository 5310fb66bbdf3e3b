// The sources from which a cluster has taken its data. Its erasures also apply to their backups; see erasure-list.ts.
import { clusterRoleOf } from '@themisdb/catalog';
import { changeErasureRecord, readErasureRecords, type OpenDatabase } from '@themisdb/database';
import { msOfTimestamp } from '@themisdb/storage';

/** A source whose data a cluster has had since some time: all of it, or that of one namespace. */
export interface Predecessor {
  readonly source: string;
  readonly namespace?: string | undefined;
  readonly sinceMs: number;
}

/** Records that the cluster has the data of a source from now on: all of it, or that of one namespace. */
export async function notePredecessor(
  database: OpenDatabase,
  source: string,
  namespace?: string,
): Promise<void> {
  const key = namespace === undefined ? source : `${source}:${namespace}`;
  await changeErasureRecord(
    database,
    ['predecessors', key],
    (known) => known ?? { source, namespace },
  );
}

/** A standby has none until its promotion, because its primary lists their erasures. */
export async function readPredecessors(database: OpenDatabase): Promise<Predecessor[]> {
  const records = await readErasureRecords(database, 'predecessors');
  if (clusterRoleOf(database.store.catalog()) === 'standby') return [];
  return records.map(({ value, version }) => ({ ...value, sinceMs: msOfTimestamp(version) }));
}
