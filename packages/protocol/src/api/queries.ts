import type { Value } from '@themisdb/base';
import type { Problem } from './problems.ts';

export interface QueryRequestBody {
  readonly query: string;
  /** Bind parameters: the key `name` binds `@name`, and the key `@name` binds the collection `@@name`. */
  readonly params?: Readonly<Record<string, Value>>;
  readonly options?: QueryOptionsBody;
}

export interface QueryOptionsBody {
  readonly batchSize?: number;
  readonly fullCount?: boolean;
  /** The timeout in seconds. */
  readonly maxRuntime?: number;
  readonly maxRuntimeMs?: number;
  /** The memory limit in bytes. */
  readonly memoryLimit?: number;
  readonly maxRows?: number;
  readonly failOnWarning?: boolean;
  /** Returns negative zero as `-0.0` instead of `0`. */
  readonly signedZeros?: boolean;
  readonly maxWarningCount?: number;
  readonly profile?: boolean;
  /** Cache the result, and reuse a cached result as long as its source data is unchanged. */
  readonly cache?: boolean;
  /** A version timestamp (16 hexadecimal digits), milliseconds since 1970, or an ISO 8601 date. */
  readonly asOf?: string | number;
  readonly isolation?: 'serializable' | 'snapshot';
  /**
   * The read consistency: strong, bounded, bounded=<ms>, eventual or at-least=<token>. An alternative to
   * the header X-Themis-Consistency.
   */
  readonly consistency?: string;
  /**
   * Routes the query to the leader of the shard with this shard key value. This is only a hint, and does
   * not filter rows.
   */
  readonly shardKey?: string | number;
  readonly optimizer?: { readonly rules?: readonly string[] };
}

/** The response to POST /query/aql and POST /cursor/{id}. `cursor` is present while `has_more` is true. */
export interface QueryResponse {
  readonly results: readonly Value[];
  readonly has_more: boolean;
  readonly cursor?: string;
  /** Id for GET /queries and DELETE /queries/{id}. */
  readonly query_id: string;
  readonly stats: QueryStatsBody;
  readonly warnings: readonly QueryWarningBody[];
  readonly profile?: Value;
}

export interface QueryStatsBody {
  readonly scannedFull: number;
  readonly scannedIndex: number;
  readonly filtered: number;
  readonly documentLookups: number;
  readonly writesExecuted: number;
  readonly writesIgnored: number;
  readonly conflictRetries: number;
  readonly rowsReturned: number;
  readonly executionTimeMs: number;
  readonly peakMemoryUsage: number;
  /** The bytes written to temporary files on all nodes. Present only if the query spilled. */
  readonly spilledBytes?: number;
  readonly planCached: boolean;
  /** Present only if the option `cache` was set. `bypass` means that the result is not cacheable. */
  readonly resultCache?: 'hit' | 'miss' | 'bypass';
  readonly fullCount?: number;
}

export interface QueryWarningBody {
  readonly code: string;
  readonly message: string;
  readonly arangoErrorNum?: number;
}

/**
 * A line of a response to `Accept: application/x-ndjson`: any number of rows, then one
 * `end` or `error`. A response that has neither is incomplete.
 */
export type QueryStreamLine =
  | { readonly row: Value }
  | { readonly end: Omit<QueryResponse, 'results' | 'has_more' | 'cursor'> }
  | { readonly error: Problem };

export interface RunningQueryBody {
  readonly node: number;
  readonly id: string;
  readonly namespace: string;
  readonly query: string;
  readonly started: string;
  readonly runtime_ms: number;
  readonly memory_bytes: number;
  readonly rows: number;
  readonly modifies: boolean;
  readonly state: 'running' | 'waiting' | 'killed';
  /** While it is waiting for a lock, the process IDs of the SQL sessions in the way. */
  readonly blocked_by?: readonly number[] | undefined;
  /** How far a long operation has come, such as "40000 rows written". Most queries report none. */
  readonly progress?: string | undefined;
}
