import type {
  Abortable,
  Awaitable,
  Cipher,
  Disk,
  Env,
  HeapConsumer,
  Holder,
  Log,
  Quota,
  TextPosition,
  Value,
  QueryIdentity,
  Scheduler,
  AccountOwner,
} from '@themisdb/base';
import type { Query } from '@themisdb/aql';
import type { PlannedIndexKind } from '@themisdb/models';
import type { QueryAdvice } from '@themisdb/protocol';
import type { SqlContext, SqlParser } from '@themisdb/sql';
import type { Catalog } from '@themisdb/catalog';
import type {
  Consistency,
  Isolation,
  LockWaitListener,
  ScannedColumns,
  Store,
  Timestamp,
  Transaction,
} from '@themisdb/storage';
import type {
  BatchStep,
  RoutingParameter,
  Explanation,
  QueryWarning,
  BoundPlan,
} from '@themisdb/planner';

/**
 * Executes AQL queries against one store and returns their results in batches.
 *
 * - Errors in the query text, its names or its parameters reject `execute`. Runtime errors reject the `next()` of
 *   `batches()`. All are `ThemisError`s, and the engine remains usable.
 * - Without `transaction`, a query must only read. It holds a snapshot of its own until its batches are exhausted or
 *   `close` is called, and starts again after a conflict, up to `limits.conflictRetriesMax` times.
 * - The engine never commits or rolls back the caller's `transaction`. A modifying query has made all its writes when
 *   `execute` resolves, and its results are buffered in memory. If it fails, the caller must roll back.
 * - A write with `commitEvery` needs many transactions, so its caller runs it in steps. See `batchesOf`.
 * - Queries are interleaved in time slices and are independent of each other.
 */
export interface QueryEngine {
  /**
   * The shared memory pool, whose size is `memoryBytesTotalMax`. A database also charges transactions
   * and requests to it.
   */
  readonly memory: Quota;
  /**
   * Plans and starts a query. The caller must read the returned run to its end or close it.
   *
   * @throws ThemisError for an invalid query, parameter or option, and for any runtime error of a modifying query.
   */
  execute(request: QueryRequest): Promise<QueryRun>;
  /** Like `execute`, but returns a promise only if it has to wait, and so can throw as well as reject. */
  start(request: QueryRequest): Awaitable<QueryRun>;
  /** The engine takes its turns here, as all other work for a caller must. */
  readonly scheduler: Scheduler;
  /** Begins a write that is going to commit on its own. Pass the result as `QueryRequest.write` to each attempt. */
  beginWrite(observer: WriteObserver): QueryWrite;
  /** Plans a modifying query, and returns how it is divided if it has `commitEvery`. */
  batchesOf(request: QueryRequest): Awaitable<WriteBatches | undefined>;
  /**
   * Parses a long query in time slices and caches its syntax tree, so that the synchronous methods below do not block
   * the event loop. Returns `undefined` if the text is short or already cached. Rejects with the errors of `parse`.
   */
  preparse(request: Pick<QueryRequest, 'text' | 'namespace' | 'holder'>): Promise<void> | undefined;
  /** Plans a query as `execute` would, in time slices, without executing it. The result is serializable as JSON. */
  plan(request: QueryRequest): Promise<Explanation>;
  /** Like `plan`, but at once, and so only with the statistics that earlier queries have read. */
  explain(request: QueryRequest): Explanation;
  /**
   * Parses a query without resolving names.
   *
   * @throws AQL_PARSE, AQL_EMPTY, AQL_NUMBER_OUT_OF_RANGE or AQL_TOO_DEEP.
   */
  parse(text: string): ParsedQuery;
  /**
   * Determines which collections a query reads and writes, for routing. It does not consult the catalog. The syntax
   * tree is cached and reused by `execute`, so calling this before every execution is cheap.
   *
   * @throws The errors of `parse`. A caller that only routes can ignore them, because `execute` reports them again.
   */
  access(request: Pick<QueryRequest, 'text' | 'params'>): QueryAccess;
  /** Equivalent to `access(…).modifies`, but cached per query text. */
  modifies(text: string): boolean;
  /** Discards the optimizer's samples and plans, so that the next queries see the current distribution of the data. */
  forgetStatistics(): void;
  /** Lists the running queries, oldest first. */
  running(): readonly RunningQuery[];
  /**
   * Cancels a running query.
   *
   * @throws QUERY_NOT_FOUND if no running query has this id.
   */
  kill(id: string): void;
  /** The number of times that a query was planned. */
  readonly plansMade: number;
  /** The executions that have run as programs. */
  readonly programRuns: number;
  /** The executions that the operators have run, by what kept them from being programs. */
  readonly operatorRuns: ReadonlyMap<string, number>;
  readonly resultCache: ResultCacheStats;
  /** Undefined if the engine does not spill to disk. */
  readonly spill: SpillFiles | undefined;
  /** Returns an empty list, whose memory and files are charged to `holder`. */
  makeList(holder: Holder | undefined): ValueList;
}

/**
 * A modifying query whose caller commits it, and runs it again in a new transaction after a conflict. Its attempts are
 * one query in `QueryEngine.running` and for `onFinish`, and share one time limit. It must end with `committed` or `failed`.
 */
export interface QueryWrite {
  /** The most attempts that the engine's limits allow. */
  readonly attemptsMax: number;
  /** Aborts a wait for other transactions when the query is killed or times out. */
  readonly signal: AbortSignal;
  /** Call it before each attempt and before the commit. A later kill comes too late. @throws QUERY_KILLED */
  mustNotBeKilled(): void;
  onLockWait(...wait: Parameters<LockWaitListener>): void;
  /** @param finalize Corrects the results that have not been read yet, whose revisions are provisional. */
  committed(timestamp: Timestamp, finalize: (rows: readonly Value[]) => readonly Value[]): void;
  /** Returns the error to report, without the values that the caller may not read. */
  failed(error: unknown): unknown;
}

export interface WriteObserver {
  /** Aborting this signal kills the write. */
  readonly signal: Abortable | undefined;
  readonly onLockWait?: LockWaitListener | undefined;
}

/** The division of a write with `commitEvery`. See `BatchStep`. */
export interface WriteBatches {
  readonly commitEvery: number;
  readonly collectionId: number;
}

/** A list that outlives a query, and moves to a temporary file when it grows. Add all values before reading any. */
export interface ValueList {
  readonly length: number;
  /** @throws QUERY_MEMORY, TOO_MANY_REQUESTS, DISK_FULL */
  add(value: Value): Awaitable<void>;
  at(position: number): Awaitable<Value>;
  /** Returns an array or `{ spool, length }`, with which a statement on this node reads the list as a transition table. */
  asParameter(): Awaitable<Value>;
  /** Empties the list, and frees its memory and its file. Every list must be cleared in the end. */
  clear(): void;
}

/** The temporary files of an engine's queries. */
export interface SpillFiles {
  /** The size of the files that exist now. */
  readonly usedBytes: number;
  /** The bytes written since the engine was created. */
  readonly writtenBytes: number;
  /** Removes all files. A query that still needs its files fails with QUERY_KILLED. */
  close(): Promise<void>;
}

/** The services for temporary files, which are kept in the folder `spill` of `disk`. */
export interface SpillOptions {
  readonly disk: Disk;
  readonly log: Log;
  /** Rows may hold decrypted attributes. */
  readonly cipher: Cipher;
}

/** `hit`: served from the cache. `miss`: computed and cached. `bypass`: computed, but not cacheable. */
export type ResultCacheUse = 'hit' | 'miss' | 'bypass';

/** Counters for the queries that opted in to the result cache. */
export interface ResultCacheStats {
  readonly hits: number;
  readonly misses: number;
  readonly bypasses: number;
  readonly evictions: number;
  /**
   * The number of queries that waited for the result of an identical running query instead of executing.
   * `coalescedMs` is the total time that they waited.
   */
  readonly coalesced: number;
  readonly coalescedMs: number;
  readonly bytes: number;
}

export interface QueryEngineOptions {
  /** Keeps the ids of queries apart from those of the node's other processes. Default: none. */
  readonly idPrefix?: string | undefined;
  /** For the views that AQL reads. Default: `loadSqlParser`. */
  readonly loadSqlParser?: () => Promise<SqlParser>;
  readonly store: Store;
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'heap' | 'foreground'>;
  /** The index kinds that the store was opened with. Defaults to those of `@themisdb/models`. */
  readonly indexKinds?: readonly PlannedIndexKind[] | undefined;
  readonly limits?: Partial<QueryLimits> | undefined;
  /** Lets operators spill to disk. Without it, a query whose rows exceed its memory fails with QUERY_MEMORY. */
  readonly spill?: SpillOptions | undefined;
  /**
   * Called when a different query gets the CPU, and with `undefined` when no query is executing. It is on the hot path,
   * so it must be fast and must not throw.
   */
  readonly onTimeSlice?: ((query: QueryIdentity | undefined) => void) | undefined;
  /** Called once for each query that was planned and has ended, except EXPLAIN. It must be fast and must not throw. */
  readonly onFinish?: ((query: FinishedQuery) => void) | undefined;
}

/** A query that has ended. It refers to the plan and the parameters, so it must not be retained. */
export interface FinishedQuery {
  readonly request: Pick<QueryRequest, 'namespace' | 'text' | 'user' | 'sql'>;
  /** The syntax tree. Queries with the same text share it while it is cached. It has no clauses for SQL. */
  readonly ast: Query;
  /** The version of the catalog for which the query was planned. */
  readonly catalogVersion: number;
  /** The run time, without the time that a cursor waited for its client. */
  readonly durationMs: number;
  /** The part of that time for which a `QueryWrite` has waited for locks. */
  readonly lockWaitMs?: number;
  /** The code of the error that ended the query. Undefined if it succeeded. */
  readonly errorCode: string | undefined;
  readonly stats: QueryStats;
  /** Returns the plan without any values, and the changes that could make it cheaper. */
  summarize(): { readonly plan: string; readonly advice: readonly QueryAdvice[] };
}

/** Hard limits that query options cannot exceed. They are also the defaults of those options. */
export interface QueryLimits {
  /** Estimated bytes that one query may hold in rows, groups, hash tables and results. */
  readonly memoryBytesMax: number;
  /** Estimated bytes for all queries and open cursors. A query that exceeds its share fails with TOO_MANY_REQUESTS. */
  readonly memoryBytesTotalMax: number;
  /** The size of the temporary files of all queries, shared like the memory. With 0, nothing is spilled. */
  readonly spillBytesMax: number;
  /** Replaces `Thresholds.spillThresholdBytes` for this engine. */
  readonly spillThresholdBytes?: number;
  readonly runtimeMsMax: number;
  /** The maximum number of result rows. */
  readonly rowsMax: number;
  /** Length of the query text, in UTF-16 units. */
  readonly textLengthMax: number;
  readonly conflictRetriesMax: number;
  /** The capacity of the plan cache, in distinct queries. */
  readonly cachedPlansMax: number;
  /** The capacity of the result cache, in estimated bytes. One result may use at most a sixteenth. */
  readonly resultCacheBytes: number;
}

export interface QueryRequest {
  readonly text: string;
  /** Bind parameters. The key of `@name` is `name`, and the key of the collection parameter `@@name` is `@name`. */
  readonly params?: Readonly<Record<string, Value>> | undefined;
  readonly namespace: string;
  /** The caller's user name, if authentication is enabled. */
  readonly user?: string | null | undefined;
  /** The quota holder, usually a user, to which the query's use of `QueryEngine.memory` is charged. */
  readonly holder?: Holder | undefined;
  /** The request or session under whose account the query's memory is counted. */
  readonly owner?: AccountOwner | undefined;
  /** Lowers the engine's limit for this caller. */
  readonly runtimeMsMax?: number | undefined;
  /** See `EvaluationContext.hasTokenLimits`. */
  readonly hasTokenLimits?: boolean | undefined;
  readonly options?: QueryOptions | undefined;
  /** An open transaction to run in. A query that only reads gets a snapshot of its own by default. */
  readonly transaction?: Transaction | undefined;
  /** Set if the query is an attempt of this write, and `transaction` commits right after it. */
  readonly write?: QueryWrite | undefined;
  /** Set for a step of a write with `commitEvery`. */
  readonly step?: BatchStep | undefined;
  /** The consistency of the query's own transaction. Default: a strong read on the leaders. */
  readonly consistency?: Consistency | undefined;
  /** Aborting this signal kills the query. */
  readonly signal?: Abortable | undefined;
  /** Wraps each transaction that the engine begins, to enforce the caller's permissions. */
  readonly authorize?: ((transaction: Transaction) => Transaction) | undefined;
  /** Filters the catalog down to the collections that the caller may see. */
  readonly visibleCatalog?: ((catalog: Catalog) => Catalog) | undefined;
  /** Whether `text` was generated, and may contain the calls that `bindSqlComparison` binds. */
  readonly hasSqlComparisons?: boolean | undefined;
  /** Set if `text` is an SQL statement, which the caller has parsed. */
  readonly sql?: SqlSource | undefined;
  /** Called if the query is killed while it works, to end the waits of its session's functions. */
  readonly onKill?: ((reason: Error) => void) | undefined;
  /** Receives each new value of `RunningQuery.progress`. */
  readonly onProgress?: ((progress: string) => void) | undefined;
  /** The session that answers for the measured memory, because it can keep values after the query has ended. */
  readonly heapConsumer?: HeapConsumer | undefined;
  /** Whether the caller may stop early, so that no row must have its effects before it is asked for. */
  readonly isLazy?: boolean | undefined;
  /** Whether even the first row is asked for by a later statement, which may have other settings. The snapshot is taken at once. */
  readonly isDeferred?: boolean | undefined;
}

/** An SQL statement, as the planner sees it. Its results are arrays of column values. */
export interface SqlSource {
  /** Replaces the text in the key of the plan, if statements with other literals share it. */
  readonly template?: string | undefined;
  /** Identifies everything besides the text, the namespace, the catalog and the parameters that `bind` depends on. */
  readonly variant: string;
  /** The place in which the planner keeps the last plan of a prepared statement, to find it without a lookup. */
  readonly kept: { plan?: unknown };
  /** Called unless a plan is cached. See `bindStatement`. */
  bind(catalog: Catalog, joinsSubqueries: boolean): BoundPlan;
  readonly context: SqlContext;
  /** The statement is not restarted with another plan once this count has changed. */
  readonly session?: {
    readonly volatileCalls: number;
    /** `values` is replaced whenever a setting changes. */
    readonly parameters: { readonly values: object };
    markStatement(): SessionMark;
  };
  /** Whether the query evaluates a policy for another one. Its statistics count hidden rows, so they are not reported. */
  readonly isPolicy?: true;
}

export interface QueryOptions {
  /** Also counts the rows that the last top-level LIMIT discards. */
  readonly fullCount?: boolean | undefined;
  /** Timeout in seconds, as in ArangoDB. With 0, only the engine's limit applies. */
  readonly maxRuntime?: number | undefined;
  /** Timeout in milliseconds. Takes precedence over `maxRuntime`. */
  readonly maxRuntimeMs?: number | undefined;
  /** Memory limit in bytes. With 0, only the engine's limit applies. */
  readonly memoryLimit?: number | undefined;
  readonly maxRows?: number | undefined;
  /** The first warning becomes the error AQL_WARNING. */
  readonly failOnWarning?: boolean | undefined;
  readonly signedZeros?: boolean | undefined;
  /** The maximum number of warnings to return. Defaults to 10. */
  readonly maxWarningCount?: number | undefined;
  /** The maximum number of rows per result batch. Defaults to 1000. */
  readonly batchSize?: number | undefined;
  /** Measures every operator, like the PROFILE prefix. */
  readonly profile?: boolean | undefined;
  /** Enables the result cache. A cached result is used only while its source collections are unchanged. */
  readonly cache?: boolean | undefined;
  /** Reads the snapshot at this past timestamp. Cannot be combined with `transaction`. */
  readonly asOf?: Timestamp | undefined;
  /** Isolation of the query's own transaction. Default `serializable`. */
  readonly isolation?: Isolation | undefined;
  readonly optimizer?: OptimizerOptions | undefined;
}

export interface OptimizerOptions {
  /**
   * `-name` disables a rule and `+name` enables it. `-all` and `+all` apply to every rule. Later entries
   * win.
   */
  readonly rules?: readonly string[] | undefined;
}

/** One execution of a query. It holds its snapshot until it is read to the end or closed. */
export interface QueryRun {
  readonly id: string;
  /** Whether it calls a volatile stored function, which sees the earlier writes of a statement. */
  readonly callsVolatileCode?: boolean;
  /** For a query over the rows in its first parameter: the attributes that decide its result within a statement, if only they do. */
  readonly decisiveAttributes?: readonly string[] | undefined;
  /** What the optimizer expects of the whole query. A unit of cost is a record that a full scan reads. */
  readonly estimate?: { readonly rows: number; readonly cost: number } | undefined;
  /** Instead of `next`, for a read in the caller's transaction whose results are arrays: yields a vector for each element. */
  columns?(): AsyncIterable<Pick<ScannedColumns<never>, 'length' | 'vectors'>>;
  /** Whether the query modifies data. */
  readonly modifies: boolean;
  /** Lets a client send the next execution of a read-only query directly to the node that has its data. */
  readonly routingParameter?: RoutingParameter | undefined;
  /**
   * Streams the results in non-empty batches of at most `batchSize` rows. May be called only once. An EXPLAIN query
   * returns a single value, the explanation.
   */
  batches(): AsyncIterableIterator<Value[]>;
  /** Returns the next batch, or undefined at the end. Use it instead of `batches`. A lookup by key rarely waits. */
  next(): Awaitable<Value[] | undefined>;
  /** Reads all remaining results into an array. */
  all(): Promise<Value[]>;
  readonly state: 'running' | 'finished' | 'failed';
  /** Current statistics. They are final once the state is no longer `running`. */
  readonly stats: QueryStats;
  readonly warnings: readonly QueryWarning[];
  /** Set after the run has finished, if `fullCount` was requested. */
  readonly fullCount: number | undefined;
  /** Whether the JSON of the results must keep the sign of −0. */
  readonly signedZeros?: boolean | undefined;
  /** Set when the run is finished and was profiled. */
  readonly profile: QueryProfile | undefined;
  /** The timestamp of the commit, if the query is the successful attempt of a `QueryWrite`. */
  readonly commitTimestamp: Timestamp | undefined;
  /**
   * Cancels the run, which fails with QUERY_KILLED shortly afterwards. A run that has ended or is
   * committing is not cancelled, although a commit that conflicts is then not retried. QUERY_KILLED
   * therefore always means that nothing was committed.
   */
  kill(): void;
  /** Ends the run and releases its snapshot. */
  close(): Promise<void>;
}

/** Execution statistics, with ArangoDB's names where they exist. `peakMemoryUsage` is in bytes. */
export interface QueryStats {
  readonly scannedFull: number;
  readonly scannedIndex: number;
  readonly filtered: number;
  /** Records fetched by key, after an index scan or by DOCUMENT(). */
  readonly documentLookups: number;
  readonly writesExecuted: number;
  readonly writesIgnored: number;
  /** The number of restarts after a write conflict. */
  readonly conflictRetries: number;
  readonly rowsReturned: number;
  readonly executionTimeMs: number;
  readonly peakMemoryUsage: number;
  /** The bytes written to temporary files on all nodes. Present only if the query spilled. */
  readonly spilledBytes?: number;
  readonly planCached: boolean;
  /** Present only if the `cache` option was set. */
  readonly resultCache?: ResultCacheUse;
}

export interface RunningQuery {
  readonly id: string;
  readonly namespace: string;
  readonly text: string;
  readonly isSql: boolean;
  /** Wall clock, milliseconds since 1970. */
  readonly startedMs: number;
  readonly runtimeMs: number;
  readonly memoryBytes: number;
  /** Rows delivered so far. */
  readonly rows: number;
  readonly modifies: boolean;
  readonly state: 'running' | 'waiting' | 'killed';
  /** The sessions whose locks it is waiting for. */
  readonly blockers: readonly string[];
  /** Progress of a long-running operator, such as "iteration 7". Most queries report none. */
  readonly progress?: string | undefined;
}

export interface ParsedQuery {
  readonly ast: Query;
  /** Sorted collection names, excluding those given by bind parameters. */
  readonly collections: readonly string[];
  /** Keys of the bind parameters: `name` for `@name`, `@name` for `@@name`; sorted. */
  readonly bindParameters: readonly string[];
}

/** The data that a query accesses, as far as its text and parameters reveal. */
export interface QueryAccess {
  /** Whether it has a clause that writes. */
  readonly modifies: boolean;
  /** Sorted names of the collections that it reads or declares in WITH. */
  readonly reads: readonly string[];
  /** Sorted names of the collections that it writes. */
  readonly writes: readonly string[];
  /**
   * Set if the query provably accesses only this one entity, so that the entity's shard can run it alone. Only common
   * ways of addressing an entity are recognized.
   */
  readonly entity: { readonly collection: string; readonly key: string } | undefined;
}

export interface QueryProfile extends Pick<Explanation, 'tree' | 'strategy' | 'placements'> {
  readonly planText: string;
  readonly nodes: readonly ProfiledNode[];
  readonly phases: { readonly planMs: number; readonly executeMs: number };
  /** Present only if there is some. `planText` ends with the same advice. */
  readonly advice?: readonly QueryAdvice[];
}

export interface ProfiledNode {
  readonly id: number;
  readonly depth: number;
  readonly type: string;
  readonly text: string;
  readonly calls: number;
  readonly batches: number;
  readonly rows: number;
  /** The records and index entries that this operator has read. */
  readonly rowsRead: number;
  /** Cumulative time of this operator and its inputs. Below a `gather`, that of the slowest node. */
  readonly runtimeMs: number;
  readonly estimatedRows: number;
  /** Read statistics of a traversal or path search. */
  readonly graph?: Readonly<GraphReads>;
  /** Statistics per shard, if this part of the query was sent to all shards for execution. */
  readonly shards?: readonly ShardWork[];
  /** The values that were computed row by row within batches of columns, for lack of a kernel. */
  readonly rowWise?: number;
  /** The bytes that the operator, or its fragments, wrote to temporary files. Present only if it spilled. */
  readonly spilledBytes?: number;
}

export interface ShardWork {
  readonly shard: string;
  readonly rows: number;
  readonly runtimeMs: number;
}

/** Read statistics of a traversal or path search. */
export interface GraphReads {
  /** The number of vertex expansions. A vertex that is expanded twice counts twice. */
  vertices: number;
  edges: number;
  /** The number of batched edge reads, each for any number of vertices. */
  rounds: number;
  /** The largest number of edges read for one vertex. */
  largestDegree: number;
}

export type { TextPosition };

/** The state of an SQL session before a statement that may be repeated. */
export interface SessionMark {
  /** Call this before each attempt. From the second on, it undoes what the earlier ones have done to the session. */
  beginAttempt(): void;
  /** Call this when the statement has ended. It releases the advisory locks that only abandoned attempts have taken. */
  end(): void;
}
