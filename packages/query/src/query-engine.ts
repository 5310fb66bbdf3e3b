import {
  type Abortable,
  type Env,
  type TextPosition,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { Query } from '@themisdb/aql';
import type { PlannedIndexKind } from '@themisdb/models';
import type { Catalog, Isolation, Store, Timestamp, Transaction } from '@themisdb/storage';
import type { Strategy } from './plan/strategy.ts';

/**
 * Runs AQL over one store: text in, batches of values out.
 *
 * - Errors of the text, its names and its parameters reject `execute`; errors met while reading
 *   reject the `next()` of `batches()`. All are `ThemisError`s; the engine stays usable.
 * - A query without `transaction` is one transaction of its own. A query that only reads holds its
 *   snapshot until its batches are read to the end or `close` is called. A query that modifies data
 *   has run to its end when `execute` resolves: its transaction is committed and its results wait in
 *   memory. WRITE_CONFLICT is retried inside, `limits.conflictRetriesMax` times.
 * - A query given a `transaction` never commits or rolls it back. When it fails after its first
 *   write, the writes it did stay in that transaction: the caller rolls back.
 * - Queries of one engine run interleaved and are independent of each other.
 */
export interface QueryEngine {
  execute(request: QueryRequest): Promise<QueryRun>;
  /**
   * Parses a long text, with pauses, so that the methods below answer at once; `undefined` when they do anyway.
   * Errors: those of `parse`.
   */
  read(request: Pick<QueryRequest, 'text' | 'namespace'>): Promise<void> | undefined;
  /** Plans without running. The result is JSON. */
  explain(request: QueryRequest): Explanation;
  /** Parses only: no name is looked up. AQL_PARSE and its like. */
  parse(text: string): ParsedQuery;
  /**
   * What a query will read and write, to find the place where it has to run. The text is parsed once:
   * `execute` of the same text finds the tree made here, so ask without hesitation, also before every
   * run. Nothing is looked up in the catalog. Errors: those of `parse`; a caller that only chooses a
   * place lets `execute` tell them.
   */
  access(request: Pick<QueryRequest, 'text' | 'params'>): QueryAccess;
  /** `access(…).modifies`, which costs nothing for a text that was asked about before. */
  modifies(text: string): boolean;
  /** Queries under way, oldest first. */
  running(): readonly RunningQuery[];
  /** QUERY_NOT_FOUND when no such query is under way. */
  kill(id: string): void;
  readonly resultCache: ResultCacheStats;
}

/** A kept result was used; it was computed and is kept now; it was computed and cannot be kept. */
export type ResultCacheUse = 'hit' | 'miss' | 'bypass';

/** Counts the queries that asked for the result cache. */
export interface ResultCacheStats {
  readonly hits: number;
  readonly misses: number;
  readonly bypasses: number;
  readonly evictions: number;
  /** Queries that waited for an equal one, and for how long in all. */
  readonly coalesced: number;
  readonly coalescedMs: number;
  readonly bytes: number;
}

export interface QueryEngineOptions {
  readonly store: Store;
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  /** The kinds of index that the store was opened with. Default: those of `@themisdb/models`. */
  readonly indexKinds?: readonly PlannedIndexKind[] | undefined;
  readonly limits?: Partial<QueryLimits> | undefined;
  /**
   * Called when another query begins to compute, and with undefined when none does any more. It is
   * called on the hot path: it must be quick and must not throw.
   */
  readonly onTurn?: ((query: QueryName | undefined) => void) | undefined;
}

/** Enough to find out which query it is. The same object for all turns of a query. */
export interface QueryName {
  /** As in `RunningQuery`. */
  readonly id: string;
  readonly namespace: string;
  readonly text: string;
}

/** What no query may go beyond, whatever its options say; also the defaults of those options. */
export interface QueryLimits {
  /** Bytes of rows, groups, hash tables and results held at once, as estimated. */
  readonly memoryBytesMax: number;
  /** The same for all queries together, open cursors included: TOO_MANY_REQUESTS for who asks last. */
  readonly memoryBytesTotalMax: number;
  readonly runtimeMsMax: number;
  /** Rows a query may deliver. */
  readonly rowsMax: number;
  /** Length of the query text, in UTF-16 units. */
  readonly textLengthMax: number;
  readonly conflictRetriesMax: number;
  /** Plans kept for queries that come again. */
  readonly cachedPlansMax: number;
  /** Results kept for queries that ask for it, as estimated; one takes a sixteenth at most. */
  readonly resultCacheBytes: number;
}

export interface QueryRequest {
  readonly text: string;
  /** Values of `@name` under `name`, collections of `@@name` under `@name`. */
  readonly params?: Readonly<Record<string, Value>> | undefined;
  readonly namespace: string;
  /** The name of whoever asks, if there are users. */
  readonly user?: string | null | undefined;
  readonly options?: QueryOptions | undefined;
  /** Joins this open transaction; without it the query is one of its own. */
  readonly transaction?: Transaction | undefined;
  /** When the caller asked, by the monotonic clock; see `RefreshOptions`. Default: now. */
  readonly arrivedMs?: number | undefined;
  /** Kills the query when it aborts. */
  readonly signal?: Abortable | undefined;
  /** Wraps each transaction that the engine begins, to check what the caller may read and write. */
  readonly gate?: ((transaction: Transaction) => Transaction) | undefined;
  /** Hides the collections that the caller may not see. */
  readonly see?: ((catalog: Catalog) => Catalog) | undefined;
}

export interface QueryOptions {
  /** Count the rows the last top-level LIMIT cut off as well. */
  readonly fullCount?: boolean | undefined;
  /** Seconds, as in ArangoDB; 0 means no limit but the engine's. */
  readonly maxRuntime?: number | undefined;
  /** Milliseconds; wins over `maxRuntime`. */
  readonly maxRuntimeMs?: number | undefined;
  /** Bytes; 0 means no limit but the engine's. */
  readonly memoryLimit?: number | undefined;
  readonly maxRows?: number | undefined;
  /** The first warning becomes the error AQL_WARNING. */
  readonly failOnWarning?: boolean | undefined;
  /** Warnings kept; the rest are dropped. Default 10. */
  readonly maxWarningCount?: number | undefined;
  /** Rows of one delivered batch. Default 1000. */
  readonly batchSize?: number | undefined;
  /** Measure every operator; as the prefix PROFILE does. */
  readonly profile?: boolean | undefined;
  /** Keep the result, and use a kept one while nothing that it was computed from has changed. */
  readonly cache?: boolean | undefined;
  /** Read the state of this moment; not together with `transaction`. */
  readonly asOf?: Timestamp | undefined;
  /** Isolation of the query's own transaction. Default `serializable`. */
  readonly isolation?: Isolation | undefined;
  readonly optimizer?: OptimizerOptions | undefined;
}

export interface OptimizerOptions {
  /** `-name` switches a rule off, `+name` on, `-all` and `+all` every one; later entries win. */
  readonly rules?: readonly string[] | undefined;
}

/** One execution. Stop early with `close`; a run that is neither read nor closed holds its snapshot. */
export interface QueryRun {
  readonly id: string;
  /** Whether the query modifies data. */
  readonly modifies: boolean;
  /**
   * The results, in batches of at most `batchSize`, none empty. May be called once. `EXPLAIN …`
   * delivers one value, the explanation.
   */
  batches(): AsyncIterableIterator<Value[]>;
  /** Reads all that is left. */
  all(): Promise<Value[]>;
  readonly state: 'running' | 'finished' | 'failed';
  /** Counted so far; final once the state is no longer `running`. */
  readonly stats: QueryStats;
  readonly warnings: readonly QueryWarning[];
  /** Set when the run is finished and `fullCount` was asked for. */
  readonly fullCount: number | undefined;
  /** Set when the run is finished and was profiled. */
  readonly profile: QueryProfile | undefined;
  /** The commit of the query's own transaction, when it modified data. */
  readonly commitTimestamp: Timestamp | undefined;
  /**
   * The run fails with QUERY_KILLED at its next step. No effect once it ended, nor on one that modifies
   * from the beginning of its commit on, unless that conflicts: QUERY_KILLED means nothing was written.
   */
  kill(): void;
  /** Ends the run and gives its snapshot back. */
  close(): Promise<void>;
}

/** Names as in ArangoDB where it has them. Milliseconds in `executionTimeMs`, bytes in memory. */
export interface QueryStats {
  readonly scannedFull: number;
  readonly scannedIndex: number;
  readonly filtered: number;
  /** Records fetched by key after an index gave the key, or by DOCUMENT(). */
  readonly documentLookups: number;
  readonly writesExecuted: number;
  readonly writesIgnored: number;
  /** Times the query began again after a write conflict. */
  readonly conflictRetries: number;
  readonly rowsReturned: number;
  readonly executionTimeMs: number;
  readonly peakMemoryUsage: number;
  readonly planCached: boolean;
  /** Only where the option `cache` was given. */
  readonly resultCache?: ResultCacheUse;
}

export interface QueryWarning {
  readonly code: string;
  /** ArangoDB's number, where one fits. */
  readonly arangoErrorNum?: number | undefined;
  readonly message: string;
}

export interface RunningQuery {
  readonly id: string;
  readonly namespace: string;
  readonly text: string;
  /** Wall clock, milliseconds since 1970. */
  readonly startedMs: number;
  readonly runtimeMs: number;
  readonly memoryBytes: number;
  /** Rows delivered so far. */
  readonly rows: number;
  readonly modifies: boolean;
  readonly state: 'running' | 'killed';
  /** How far a long step has come, such as "iteration 7"; most queries say nothing. */
  readonly progress?: string | undefined;
}

export interface ParsedQuery {
  readonly ast: Query;
  /** Names used as collections, bind parameters left out; sorted. */
  readonly collections: readonly string[];
  /** Keys of the bind parameters: `name` for `@name`, `@name` for `@@name`; sorted. */
  readonly bindParameters: readonly string[];
}

/** What a query touches, as far as its text and parameters tell. */
export interface QueryAccess {
  /** Whether it has a clause that writes. */
  readonly modifies: boolean;
  /** Collections it reads from or announces in WITH, by name; sorted. */
  readonly reads: readonly string[];
  /** Collections it writes to, by name; sorted. */
  readonly writes: readonly string[];
  /**
   * The one entity it reads or writes, when it is sure to touch no other: the shard that holds it can
   * run the query alone. Queries that name their entity in an unusual way have none.
   */
  readonly entity: { readonly collection: string; readonly key: string } | undefined;
}

/** The physical plan as data (JSON) and as text. */
export interface Explanation {
  readonly nodes: readonly ExplainedNode[];
  readonly planText: string;
  readonly estimatedCost: number;
  readonly estimatedRows: number;
  readonly rules: readonly string[];
  readonly collections: readonly { readonly name: string; readonly access: 'read' | 'write' }[];
  readonly warnings: readonly QueryWarning[];
  readonly modifies: boolean;
  /** How much of the cluster is needed; only where the data is on several shards. */
  readonly strategy?: Strategy;
}

export interface ExplainedNode {
  readonly id: number;
  /** Depth in subqueries: 0 at the top. */
  readonly depth: number;
  readonly type: string;
  readonly text: string;
  readonly estimatedRows: number;
  readonly estimatedCost: number;
  readonly details: ValueObject;
}

export interface QueryProfile {
  readonly planText: string;
  readonly nodes: readonly ProfiledNode[];
  readonly phases: { readonly planMs: number; readonly executeMs: number };
}

export interface ProfiledNode {
  readonly id: number;
  readonly depth: number;
  readonly type: string;
  readonly text: string;
  readonly calls: number;
  readonly batches: number;
  readonly rows: number;
  /** Time in this operator and the ones before it. */
  readonly runtimeMs: number;
  readonly estimatedRows: number;
  /** What a traversal or a search for paths read of its graph. */
  readonly graph?: Readonly<GraphReads>;
  /** What each shard did of a part that runs on all of them. */
  readonly shards?: readonly ShardWork[];
}

export interface ShardWork {
  readonly shard: string;
  readonly rows: number;
  readonly runtimeMs: number;
}

/** What a walk or a search for paths read of its graph. */
export interface GraphReads {
  /** Vertices whose edges were asked for, each time they were. */
  vertices: number;
  edges: number;
  /** How often edges were asked for, for any number of vertices at once. */
  rounds: number;
  /** The most edges read of one vertex. */
  largestDegree: number;
}

export type { TextPosition };
