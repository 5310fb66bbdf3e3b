import type { CollectionSize, SessionBody, StatementBody } from '@themisdb/protocol';

/** The figures of the cluster that a statement reads. They are collected once, before it starts. */
export interface Figures {
  sessions?: readonly SessionBody[];
  statements?: readonly StatementBody[];
  sizes?: readonly CollectionSize[];
}

export type SessionSignal = 'cancel' | 'terminate';

/** The view of the whole cluster, within the permissions of one user. */
export interface Monitor {
  collect(kind: keyof Figures): Promise<Figures & { readonly unreachable: readonly number[] }>;
  /** Returns false if there is no such session. @throws PERMISSION_DENIED */
  signal(pid: number, signal: SessionSignal): Promise<boolean>;
}

/** Outside a server, a session knows only itself. */
export function unmonitored(own: () => SessionBody): Monitor {
  return {
    collect: () => Promise.resolve({ sessions: [own()], unreachable: [] }),
    signal: () => Promise.resolve(false),
  };
}

const readers: Readonly<Record<keyof Figures, readonly string[]>> = {
  sessions: ['pg_catalog.pg_stat_activity', 'pg_blocking_pids'],
  statements: ['pg_catalog.pg_stat_statements'],
  sizes: [
    'pg_table_size',
    'pg_relation_size',
    'pg_total_relation_size',
    'pg_indexes_size',
    'pg_database_size',
  ],
};

/** Returns the figures that the given functions and system tables read. */
export function figuresReadBy(names: ReadonlySet<string>): (keyof Figures)[] {
  return (Object.keys(readers) as (keyof Figures)[]).filter((kind) =>
    readers[kind].some((name) => names.has(name)),
  );
}
