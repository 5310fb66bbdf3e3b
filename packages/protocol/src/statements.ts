/** A change that would make a query cheaper. */
export interface QueryAdvice {
  /**
   * `create-index`: the query gets a much cheaper plan with this index. `filter-by-shard-key`: the query asks every shard, because
   * it has no condition on the shard key.
   */
  readonly type: 'create-index' | 'filter-by-shard-key';
  readonly collection: string;
  /** The fields of the index, or the shard key. */
  readonly fields: readonly string[];
  /** For a query in SQL: the CREATE INDEX statement. */
  readonly statement?: string | undefined;
}

/** Returns the advice in English, with the command that applies it. */
export function adviceText(
  { type, collection, fields, statement }: QueryAdvice,
  namespace: string,
): string {
  if (type === 'filter-by-shard-key')
    return `the query asks every shard of ${collection}; a filter on its shard key "${fields[0]!}" would ask only one`;
  if (statement !== undefined) return `an index would avoid the full scan: ${statement};`;
  const quoted = fields.map((field) => (/[[(]/.test(field) ? `'${field}'` : field));
  const flag = namespace === 'default' ? '' : ` --namespace ${namespace}`;
  const table = /^[\w.-]+$/.test(collection)
    ? collection
    : `'${collection.replaceAll("'", "'\\''")}'`;
  return `an index would avoid the full scan: themisdb create-index ${table} ${quoted.join(' ')}${flag}`;
}

/** The executions of all queries that differ only in their literals. Times are in milliseconds. */
export interface StatementBody {
  readonly fingerprint: string;
  readonly namespace: string;
  readonly statement: string;
  readonly calls: number;
  readonly errors: number;
  readonly retries: number;
  readonly total_ms: number;
  /** The total time spent waiting for locks. */
  readonly lock_wait_ms: number;
  readonly mean_ms: number;
  readonly p50_ms: number;
  readonly p95_ms: number;
  readonly p99_ms: number;
  readonly max_ms: number;
  readonly rows_read: number;
  /** The rows that were read and then rejected by a filter. */
  readonly rows_discarded: number;
  readonly rows_returned: number;
  readonly rows_written: number;
  /** The bytes that were written to temporary files. */
  readonly spilled_bytes: number;
  readonly max_memory_bytes: number;
  /** When the last execution ended, in ISO 8601. */
  readonly last_run: string;
  readonly last_error?: string | undefined;
  readonly plan: string;
  readonly advice: readonly QueryAdvice[];
}

/** An index that no recorded statement uses, and that enforces no constraint. */
export interface UnusedIndex {
  readonly namespace: string;
  readonly collection: string;
  readonly index: string;
  readonly fields: readonly string[];
}

/** The response of GET /api/admin/statements. */
export interface StatementsBody {
  readonly statements: readonly StatementBody[];
  /** Absent if the statistics are turned off, or if a node's statistics are missing. */
  readonly unused_indexes?: readonly UnusedIndex[] | undefined;
  /** The nodes whose statistics are missing. */
  readonly unreachable: readonly number[];
}

/** One execution that took longer than `query.slowMs`. */
export interface SlowQueryBody {
  /** When it ended, in ISO 8601. */
  readonly time: string;
  readonly node: number;
  readonly fingerprint: string;
  readonly namespace: string;
  readonly user?: string | undefined;
  readonly statement: string;
  readonly duration_ms: number;
  readonly rows_read: number;
  readonly rows_returned: number;
  readonly error?: string | undefined;
  readonly plan: string;
}

/** The response of GET /api/admin/slow-queries. */
export interface SlowQueriesBody {
  readonly queries: readonly SlowQueryBody[];
  readonly unreachable: readonly number[];
}

/** Whole tables that are written, and how their writes can be spread over the shards. */
export interface ShardKeyProposal {
  readonly namespace: string;
  /** The shard that has these tables. */
  readonly shard_id: string;
  readonly tables: readonly string[];
  /** The key of the first table. Absent if the table has none that is better than its primary key. */
  readonly shard_key?: string | undefined;
  /** The recorded calls that write the tables, those that search them, and those among the latter that compare the key. */
  readonly writes: number;
  readonly searches: number;
  readonly searches_by_key: number;
  /** One ALTER TABLE for each table. */
  readonly statements: readonly string[];
}

/** The response of GET /api/admin/shard-keys. */
export interface ShardKeysBody {
  readonly proposals: readonly ShardKeyProposal[];
  readonly unreachable: readonly number[];
}
