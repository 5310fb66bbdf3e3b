import type { CollectionSize, SessionBody, StatementBody } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import { lockRows, type LockOwner } from './tables/pg-locks.ts';
import type { SystemRow } from './tables/system-row.ts';
import type { DatabaseCounters, CountersByDatabase } from './database-counters.ts';

/** The statistics of the cluster that a statement reads. They are collected once, before it starts. */
export interface ClusterStatistics {
  sessions?: readonly SessionBody[];
  locks?: readonly SystemRow[];
  statements?: readonly StatementBody[];
  sizes?: readonly CollectionSize[];
  /** Those of each node. Missing without the permission to observe the server. */
  counters?: readonly DatabaseCounters[];
  /** The last values of the sequences that have been used, by oid. */
  sequences?: Map<number, bigint>;
  /** The rows of the tables about logical replication, by table. */
  replication?: Record<string, readonly SystemRow[]>;
}

export type StatisticsKind = Exclude<keyof ClusterStatistics, 'sequences' | 'replication'>;

export type SessionSignal = 'cancel' | 'terminate';

/** The view of the whole cluster, within the permissions of one user. */
export interface Monitor {
  collect(
    kind: StatisticsKind,
  ): Promise<ClusterStatistics & { readonly unreachable: readonly number[] }>;
  /** The process ids of all sessions in a namespace, including those that the user may not see. */
  pidsIn(namespace: string): Promise<readonly number[]>;
  /**
   * Finds a snapshot that a session of another process of this node has exported. Default: there is none.
   * The caller must end `holder`, which is a read-only transaction on that snapshot.
   */
  borrowSnapshot?(
    name: string,
  ): Promise<{ readonly namespace: string; readonly holder: Transaction } | undefined>;
  /** Returns false if there is no such session. @throws PERMISSION_DENIED */
  signal(pid: number, signal: SessionSignal): Promise<boolean>;
}

/** Outside a server, a session knows only itself, and the locks in its process. */
export function unmonitored(
  own: LockOwner & {
    readonly engine: {
      readonly sessions: Iterable<LockOwner>;
      readonly counters: CountersByDatabase;
    };
    describe(): SessionBody;
  },
): Monitor {
  return {
    collect: () =>
      Promise.resolve({
        sessions: [own.describe()],
        locks: lockRows(own.engine.sessions, own.access.namespace),
        counters: own.engine.counters.report(),
        unreachable: [],
      }),
    pidsIn: (namespace) =>
      Promise.resolve(namespace === own.access.namespace ? [own.describe().pid] : []),
    signal: () => Promise.resolve(false),
  };
}

const readers: Readonly<Record<StatisticsKind, readonly string[]>> = {
  sessions: ['pg_catalog.pg_stat_activity', 'pg_blocking_pids'],
  counters: ['pg_catalog.pg_stat_database'],
  locks: ['pg_catalog.pg_locks'],
  statements: ['pg_catalog.pg_stat_statements'],
  sizes: [
    'pg_table_size',
    'pg_relation_size',
    'pg_total_relation_size',
    'pg_indexes_size',
    'pg_database_size',
    'pg_tablespace_size',
  ],
};

/** Returns the statistics that the given functions and system tables read. */
export function statisticsReadBy(names: ReadonlySet<string>): StatisticsKind[] {
  return (Object.keys(readers) as StatisticsKind[]).filter((kind) =>
    readers[kind].some((name) => names.has(name)),
  );
}
