import type {
  Awaitable,
  ByteWriter,
  Value,
  ValueObject,
  Turns,
  Account,
  AccountKind,
} from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { type TokenRange } from '@themisdb/sharding';
import type {
  AttributePath,
  Catalog,
  CollectionInfo,
  IndexInfo,
  RowLayout,
} from '@themisdb/catalog';
import type {
  EdgeLists,
  EdgeRequest,
  LinkValueOf,
  CountedReach,
  ReachRequest,
} from './adjacency.ts';
import type {
  AdvisoryLocks,
  LockMode,
  LockWaitListener,
  TransactionLocks,
  TransactionSchema,
  WaitPolicy,
  LockIntent,
} from './locks.ts';
import type {
  LocalIndex,
  MeasureScope,
  PlainFilter,
  SearchHit,
  SearchRequest,
} from './search-index.ts';
import type {
  PointBlock,
  PointRange,
  Points,
  PointsOrTotals,
  PointTotals,
  SeriesWrite,
  SeriesWritten,
} from './series.ts';
import type { TransactionConstraints } from './constraints.ts';
import type {
  Changer,
  ChangerOptions,
  Upserter,
  UpserterOptions,
  Loader,
  LoadOptions,
  RunContent,
} from './loader.ts';
import type { ColumnPath, ScannedColumns } from './columns.ts';
import type { FragmentOutput } from './shard.ts';
import type { TransactionCode, CodeCaller, WriteEvent } from './stored-code.ts';

/** `read committed` requires `TransactionOptions.lockSession`. */
export type Isolation = 'serializable' | 'snapshot' | 'read committed';

/** The options of one mode exclude those of the others. */
export type TransactionOptions = CommonOptions &
  (Only<SnapshotOptions> | Only<OptimisticOptions> | Only<LockingOptions>);

/** The options of a transaction that can be retried after a conflict. */
export type OptimisticTransactionOptions = CommonOptions & Only<OptimisticOptions>;

type Only<Mode> = Mode & {
  readonly [
    Name in Exclude<keyof (SnapshotOptions & OptimisticOptions & LockingOptions), keyof Mode>
  ]?: undefined;
};

interface CommonOptions extends Consistency {
  /** Default `serializable`. */
  readonly isolation?: Isolation | undefined;
  readonly readOnly?: boolean | undefined;
  /** Set for the writes of a standby, which are stored as they are given: no default, check, trigger or encryption applies. */
  readonly isReplay?: boolean | undefined;
  /** The only namespace that the transaction reads. If it is co-located, a snapshot needs only its shard. */
  readonly namespace?: string | undefined;
  /** The ring range to which a snapshot is limited. Reads outside it are validated, and can conflict. */
  readonly ringRange?: TokenRange | undefined;
  /**
   * Returns a signal that aborts a commit, without effect, while it waits for transactions with retry
   * priority. Called only if the commit has to wait. Default: no limit.
   */
  readonly signal?: (() => AbortSignal | undefined) | undefined;
  /** The number of this attempt, from 1. Later attempts use read methods that conflict less. */
  readonly attempt?: number | undefined;
  /**
   * For `beginSnapshot`: a client keeps the transaction open, so it reads from this node's replicas where there are any.
   * It then survives the restart of other nodes, but they take no share of its queries.
   */
  readonly isLongLived?: boolean | undefined;
  /**
   * For an untrusted caller. A statement fails where it would lock a whole table because of its size, and a retry has no
   * priority over the writers of what it has only read.
   */
  readonly locksOnlyWrittenRows?: boolean | undefined;
}

/** The tables that a statement or a transaction is going to use. If all are whole, it reads shard 1 as if that were the only shard. */
export interface TableScope {
  readonly namespace: string;
  /** Whether a statement's plan has only whole tables. It is cleared if a run uses another one, as a trigger may. */
  isWhole: boolean;
}

/** The consistency that a request demands. */
export interface Consistency {
  /**
   * The staleness in milliseconds that a read-only transaction tolerates: 0 for `strong`, which is the default, and
   * Infinity for `eventual`.
   */
  readonly maxLagMs?: number | undefined;
  /**
   * The timestamp of an earlier commit (a commit token). The transaction sees all commits up to it, and
   * commits with a higher timestamp.
   */
  readonly after?: Timestamp | undefined;
  /**
   * Whether reads from a snapshot of several shards are also validated. This prevents the "causal
   * reverse" anomaly, in which a reader sees a commit but misses an earlier one.
   */
  readonly isStrict?: boolean | undefined;
  /**
   * The monotonic time at which the request arrived. A snapshot taken after that time is fresh enough to be
   * reused.
   */
  readonly arrivedMs?: number | undefined;
  /** Set if `Store.catchUp` has succeeded since the request arrived. The transaction then reads as on a lone node. */
  readonly isCaughtUp?: boolean | undefined;
  readonly scope?: TableScope | undefined;
  /** The shards whose leadership this node has confirmed since the request arrived, and since it last used another shard. The transaction updates them. */
  readonly confirmedShards?: Set<number> | undefined;
  /** Whether a read-only transaction records its reads for `Store.watches`. Its queries must be deterministic. */
  readonly isWatched?: boolean | undefined;
  /** Lets the queries of a watched transaction read the clock, because they also run again at an interval. */
  readonly mayReadClock?: boolean | undefined;
  /** See `Transaction.onHiddenClock`. */
  readonly onHiddenClock?: (() => void) | undefined;
  /**
   * Called before the first read if the transaction is likely to use only one shard, and this node has no
   * replica of that shard. The callback may throw, so that the whole request is forwarded instead of
   * costing one RPC per read.
   */
  readonly beforeRemoteRead?: ((shard: number) => void) | undefined;
  /** Like `beforeRemoteRead`, but called for whichever single shard is read first. `isOfTenant` tells whether it is likely to be the only one. */
  readonly beforeFirstRead?: ((shard: number, isOfTenant: boolean) => void) | undefined;
}

/** For a transaction that only reads, from a snapshot that is chosen for it. */
interface SnapshotOptions {
  /**
   * Reads the state as of this timestamp, which must be within the retention period. Implies `readOnly`.
   * Such reads are repeatable on the leader, because they wait for in-flight commits with an earlier
   * timestamp. They fail with NOT_LEADER if leadership is lost while waiting.
   */
  readonly asOf?: Timestamp | undefined;
  /**
   * For `beginSnapshot`: the read timestamp of a snapshot that another node has taken within the last seconds. This one is
   * then equal to it, including its indexes, or fails with SNAPSHOT_TOO_OLD.
   */
  readonly sameAs?: Timestamp | undefined;
  /**
   * For a read-only `beginSnapshot`: an open transaction of this store, whose snapshot is shared however old it is. The
   * writes of that transaction stay invisible, and it may end first.
   */
  readonly snapshotOf?: Transaction | undefined;
  /**
   * For the part of a query that runs on one shard, and sees only that shard. It reads the shard's own index entries,
   * because a claim or a global entry can lie on another shard than its row.
   */
  readonly isShardLocal?: boolean | undefined;
}

/** For a transaction that takes no locks, and is validated at its commit. */
interface OptimisticOptions {
  /** The retry priority from `Store.acquirePriority`. */
  readonly priorityLock?: PriorityLock | undefined;
  /** Observes its waits for the locks of pessimistic transactions. Those have a `LockWait` for each statement instead. */
  readonly onLockWait?: LockWaitListener | undefined;
  /** The limit for each of those waits. Default: none. */
  readonly lockTimeoutMs?: number | undefined;
  /** Whether the transaction commits after one statement, so that no client can prolong its locks. */
  readonly isAutocommit?: boolean | undefined;
  /**
   * Promises that the transaction writes one entity, and is run again without this option after a conflict. Other
   * nodes then check its unique values during the commit, which saves reading them.
   */
  readonly assumesUnique?: boolean | undefined;
  /**
   * Lets the first attempt read this node's follower as it is, because the commit validates those reads. If the attempt ends
   * without a commit, the leader validates them then.
   */
  readonly isSpeculative?: boolean | undefined;
}

/** For a transaction that locks its rows. */
interface LockingOptions {
  /**
   * Makes the transaction pessimistic; see `Transaction.locks`. The value identifies the session for the detection
   * of deadlocks.
   */
  readonly lockSession?: string | undefined;
  /** The advisory locks of that session. The commit fails if they are lost. */
  readonly advisoryLocks?: Pick<AdvisoryLocks, 'grant'> | undefined;
  /** At READ COMMITTED: whether the writes to a table may still commit after a REVOKE on it. Default: no. */
  readonly keepsPrivileges?:
    ((before: CollectionInfo, after: CollectionInfo) => boolean) | undefined;
}

/**
 * The retry priority of a transaction that had a conflict. Until `end` is called, other commits that
 * would change what it read or wrote must wait.
 */
export interface PriorityLock {
  /** The monotonic time of the transaction's first conflict. */
  readonly sinceMs: number;
  end(): void;
}

/**
 * A hybrid logical timestamp, with 48 bits of milliseconds and a 16-bit counter. Its text form, used in
 * `_rev` and ETags, has 16 lower-case hexadecimal digits and sorts in the same order as the number.
 */
export type Timestamp = bigint;

/**
 * An entity as stored. `body` is the encoded document with its user attributes and `_key` (and
 * `_from`, `_to`), without `_id`, `_rev`, `_urn`, which are derived.
 */
export interface StoredRecord {
  /** Absent for a point of a time series. */
  readonly collection?: CollectionInfo;
  readonly uuid: Uuid;
  readonly version: Timestamp;
  /** The size of the encoded document. */
  readonly byteLength: number;
  /** The document with all system attributes, decoded on first use and kept unless it is very large. */
  document(): ValueObject;
  /** If present, a faster way to serialize `document()`. */
  writeJson?(out: ByteWriter): void;
  /**
   * Reads one attribute without decoding the rest of the document, or returns null if it is absent.
   * Derived attributes such as `_id` can be read too.
   */
  read(path: AttributePath): Value;
  /**
   * Several attributes in one pass: sets `target[offset + i]` to the value of `reader.paths[i]`.
   * Make the reader once per scan: `new PathReader(paths)`.
   */
  readPaths(reader: AttributeReader, target: Value[], offset?: number): void;
}

export interface ScanRequest {
  readonly reverse?: boolean | undefined;
  readonly limit?: number | undefined;
  /**
   * The ring ranges that hold all wanted entities, in ascending order. Only their shards are read. An index
   * scan may still return other entities of those shards. Default: the whole ring.
   */
  readonly ringRanges?: readonly TokenRange[] | undefined;
  /** Rows per batch; a hint. A small number applies only to the first batch. */
  readonly batchRows?: number | undefined;
  /** Receives each change in the number of rows that shards have read, but that the scan has not returned. */
  readonly onReadAhead?: ((change: number) => void) | undefined;
}

/**
 * A contiguous range of an index: equality on the first `equal.length` fields, then at most one
 * bounded field. Bounds are values in AQL's order, so `{ after: null, inclusive: false }` means "not null".
 */
export interface IndexRange {
  readonly equal: readonly Value[];
  readonly lower?: IndexBound | undefined;
  readonly upper?: IndexBound | undefined;
}
export interface IndexBound {
  readonly value: Value;
  readonly inclusive: boolean;
}

export interface ReadFilters {
  /** Makes all reads of the transaction count as unfiltered, because a filter may have become outdated without a commit. */
  discard(): void;
}

/** The data that a query fragment reads, besides the collection that it scans first. */
export interface FragmentReads {
  /** Opened by the same transaction, which has checked their privileges. */
  readonly joined?: readonly TableReader[] | undefined;
  /** Whether the fragment reads every entity of the scanned collection, and not only an index range. */
  readonly isFullScan?: boolean | undefined;
  /** Whether every run on the same snapshot yields the same rows in the same order, on whichever node. */
  readonly hasFixedOrder?: boolean | undefined;
}

/**
 * The rows of a query fragment on one node. The fragment runs as the generator is consumed, and stops
 * when it is closed.
 */
export interface NodeRows {
  /** The shards that the node scans, in ring order. `name` is like `shard-001`; see `FragmentSources`. */
  readonly shards: readonly { readonly name: string; readonly position: number }[];
  readonly rows: AsyncGenerator<FragmentOutput, void>;
}

/** One entry of an index: indexed values in field order, then the stored ones. */
export interface IndexEntry {
  readonly uuid: Uuid;
  readonly values: readonly Value[];
  readonly stored: readonly Value[];
  readonly byteLength: number;
  /** Set if the scan has had to read it. */
  readonly record?: StoredRecord;
}

/** Inspects the current record, if any, before a write. Throws to reject the write. */
export type WriteCheck = (current: StoredRecord | undefined) => void;

export interface WriteOptions extends InsertOptions {
  /** Whether the action of a foreign key makes the write. */
  readonly isCascaded?: boolean | undefined;
  /** update: the attributes that count as set, for `UPDATE OF` triggers. Default: those of the patch. */
  readonly columns?: readonly string[] | undefined;
  /** update: whether a generated column of SQL keeps its value unless the patch sets one of its inputs. */
  readonly keepsGenerated?: boolean | undefined;
  /** The `_key` by which the caller addressed the entity, for error messages. */
  readonly key?: string | undefined;
  /** If set, the write fails with PRECONDITION_FAILED unless the entity currently has this version. */
  readonly ifVersion?: Timestamp | undefined;
  /** update: remove attributes that are null in the patch. Default false (null is kept). */
  readonly removeNulls?: boolean | undefined;
  /** update: merge nested objects rather than replace them. Default true. */
  readonly mergeObjects?: boolean | undefined;
  /** update: ignore the patch, and store the same content again without validating it. */
  readonly isUnchanged?: boolean | undefined;
  /**
   * The record, if this transaction has just read it, for example in a scan. Passing it saves another
   * read.
   */
  readonly current?: StoredRecord | undefined;
}

export interface PutOptions extends WriteOptions {
  /** How to treat an existing entity: `update` applies the document as a patch. Default `replace`. */
  readonly existing?: 'replace' | 'update' | undefined;
}

export interface InsertOptions {
  /**
   * For ON CONFLICT. `propose` applies the rules that precede a write, and returns the row without writing it. `accept`
   * writes such a row, and does not repeat its stored code.
   */
  readonly step?: 'propose' | 'accept' | undefined;
  /** The partitioned table that the writer has named. Its statement triggers fire, and a typed update can move the row within it. */
  readonly root?: CollectionInfo | undefined;
  /** Runs before all other checks of the write. */
  readonly check?: WriteCheck | undefined;
  /**
   * Inspects the new document in its stored form, before the transaction can see it. Rejects to refuse the write.
   * `partition` is set if the row is routed to one.
   */
  readonly admit?:
    ((document: ValueObject, partition?: CollectionInfo) => Promise<void>) | undefined;
}

export interface WriteResult {
  readonly uuid: Uuid;
  readonly key: string;
  /** The document before and after, with system attributes; absent where there is none. */
  readonly before?: StoredRecord | undefined;
  readonly after?: StoredRecord | undefined;
  /** Set for a point that replaced another one, as in `SeriesWritten.merged`. */
  readonly isMerged?: boolean;
  /** Set if a BEFORE trigger has suppressed the write. `after` is then the unchanged entity, or an empty one. */
  readonly isSkipped?: boolean;
}

/**
 * A unit of reading and writing on one store.
 *
 * - All reads see one snapshot (the state at `readTimestamp`) plus this transaction's own writes.
 * - Writes are buffered; nothing is visible to others or durable before `commit` resolved.
 * - `commit` validates: every key and range read (serializable) or every key written (snapshot) must
 *   be unchanged since `readTimestamp`, else WRITE_CONFLICT and nothing happens. Unique indexes are
 *   checked at write time and again at commit.
 * - A write that fails (UNIQUE_VIOLATION, SCHEMA_VIOLATION, KEY_EXISTS, ENTITY_NOT_FOUND, …) leaves
 *   the transaction as it was before that write, and usable.
 * - `_rev` of buffered writes is provisional until commit: `commit` returns the final timestamp, and
 *   records handed out by this transaction show it from then on.
 * - Writes must not overlap, so await each one. Reads may run in parallel.
 * - Every transaction must end in `commit` or `rollback`; `rollback` after an end is a no-op.
 *
 * Methods with an `Awaitable` result return a promise only if they have to wait, or if they fail.
 */
export interface Transaction extends TransactionControl {
  /**
   * Opens a collection for reading. The privileges are checked here, as `CollectionInfo.use` names them, so a reader must not
   * outlast its statement.
   *
   * @throws PERMISSION_DENIED
   */
  reader(table: CollectionInfo): TableReader;
  /** Opens a collection for writing. The first write of each kind checks its privileges. */
  writer(table: CollectionInfo): TableWriter;
  /**
   * Makes the writes of `work` one statement, at whose end foreign keys are checked, and cascades and AFTER triggers run.
   * Otherwise each call of the transaction is one. With a `session`, it is a statement of SQL: its values have their
   * columns' types, it may change primary keys, and after a failure the caller must roll back, at least to a savepoint.
   */
  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result>;

  /** Present if a principal's permissions restrict the transaction. */
  readonly guard?: AccessGuard;
  /** The catalog as of the snapshot. Plan queries with it, not with a newer one. */
  readonly catalog: Catalog;
  /** Present in a pessimistic transaction. Wrappers of a transaction omit this property and the next. */
  readonly locks?: TransactionLocks | undefined;
  /** The schema changes of a pessimistic transaction, which commit together with its writes. */
  readonly schema?: TransactionSchema | undefined;
  /**
   * Makes an optimistic transaction pessimistic from its next statement on, so that it can change the schema. Its earlier
   * reads and writes are still validated at the commit. A read-only transaction stays as it is. Wrappers omit this method.
   */
  escalate?(lockSession: string): void;
  /** Returns `WriteOrigin.startMs`, and sets it if this is its first use. */
  fixStartMs?(): number;
  /** Returns this transaction with reads that see a snapshot, or else the newest writes. Writes always see the newest. */
  at(snapshot: CommandSnapshot | undefined): Transaction;
  /**
   * Charges the memory of buffered writes and of the read set to `memory`, which is closed when the
   * transaction ends. Writes that do not fit throw TRANSACTION_TOO_LARGE, or TOO_MANY_REQUESTS if they would
   * fit on an idle server. Only the first call has an effect. Wrappers of a transaction omit this method.
   */
  chargeTo?(memory: Account): void;
  /**
   * For an untrusted caller: a write of a larger row throws LIMIT_EXCEEDED. Only the first call has an effect, so the limit also holds for stored code that runs as another role.
   * Wrappers of a transaction omit this method.
   */
  limitRows?(bytesMax: number): void;
  /** Names the user whom defaults and checks see as the writer, and who pays for its time and its large reads. Wrappers of a transaction omit this method. */
  writeAs?(writer: Writer, payer?: Payer, sight?: WriterSight): void;
}

/** A table or another collection, as a transaction has opened it. */
interface OpenTable {
  /** Returns the uuid of the entity with a `_key`, like `uuidOfKey`. A key that was used recently is not hashed again. */
  uuidOf(key: string): Uuid;
}

/** The reads of one collection in a transaction. Wrappers filter or decrypt them. */
export interface TableReader extends OpenTable {
  /**
   * Returns a reader for a caller that ignores all rows which fail `filter`. It reads the same rows as this one, but a
   * watch on its reads need not report a change to a row that fails the filter both before and after that change.
   */
  filteredBy(filter: PlainFilter): TableReader;
  /** Set if `filteredBy` has an effect even outside a watched transaction. */
  readonly wantsFilter?: boolean;
  /**
   * Present if each entry of an index scan has to be tested. Returns a reader whose index scans leave out all but these rows,
   * without testing the others. @param wanted The number of entries that the caller expects to read.
   */
  among?(rows: ReadonlyMap<Uuid, IndexEntry>, wanted: number): TableReader;
  get(uuid: Uuid): Awaitable<StoredRecord | undefined>;
  /**
   * Returns the records in the same order. An entry of one of the collection's indexes is cheaper than its uuid.
   *
   * @param mayStop Lets the result end early if the records are large, but not before the first.
   * @throws QUERY_MEMORY, TOO_MANY_REQUESTS if the records do not fit into the caller's memory.
   */
  getMany(
    names: readonly (Uuid | IndexEntry)[],
    mayStop?: boolean,
  ): Awaitable<(StoredRecord | undefined)[]>;
  /** Returns the record to which an entry of one of the collection's indexes belongs. */
  fetch(entry: IndexEntry): Awaitable<StoredRecord | undefined>;
  /** Returns the entry that has these values in all fields of a unique index. They must pass `isUniqueLookup`. */
  findUnique(index: IndexInfo, values: readonly Value[]): Awaitable<IndexEntry | undefined>;
  /**
   * Like `scanIndex`, as far as the entries are in this node's memory. It never waits. `visit` returns true to end the scan.
   *
   * @returns False if it has had to stop early, perhaps before the first entry.
   */
  tryVisitIndex(
    index: IndexInfo,
    range: IndexRange,
    reverse: boolean,
    visit: (entry: IndexEntry) => boolean,
  ): boolean;
  /** Like `tryVisitIndex`, for `scan`. */
  tryVisitRecords(visit: (record: StoredRecord) => boolean): boolean;
  /**
   * Reads all entities of a collection in storage order, which is the order of their hashes (ring tokens).
   */
  scan(request?: ScanRequest): AsyncIterableIterator<StoredRecord[]>;
  /**
   * Like `scan` of the whole collection, through the column cache. Resolves with undefined if the caller has to use
   * `scan`: for an earlier time, staged writes, or attributes that the server decrypts. With `remote`, some shards are on
   * other nodes, whose caches `runOnShards` can reach.
   */
  scanColumns(
    paths: readonly ColumnPath[],
    /** Whether the caller is going to use `records`. */
    readsRecords?: boolean,
  ): Promise<AsyncIterable<ScannedColumns<StoredRecord>> | 'remote' | undefined>;
  /** Entries of an index in index order. Not for `asOf` transactions (use `scan`). */
  scanIndex(
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]>;
  /**
   * Reads the edges of many vertices from in-memory adjacency lists, with one request per shard. A list is
   * missing from the result if the transaction has changed the vertex's edges, if it has very many, or if the
   * lists are not loaded yet. They are loaded once traversals have requested enough vertices.
   *
   * @param valueOf With `request.link`, a transaction that may write needs this to find the range of a vertex in the index.
   */
  edges(request: EdgeRequest, valueOf?: LinkValueOf): Promise<EdgeLists>;
  /**
   * Finds the vertices near a start in one call. Returns undefined if the caller has to read their `edges`: unless the only
   * shard is on this node and has its lists loaded, if the transaction has written or validates its reads, or if there are too many.
   */
  tryReach(request: ReachRequest): CountedReach | undefined;
  /** Like `edges`, without a wait. It has no lists where `tryReach` is not possible. */
  tryEdges(request: EdgeRequest): EdgeLists;
  /**
   * Searches a search index, best hits first, including the transaction's own writes. Yields empty
   * batches while the search or index load is in progress, so that the caller can check deadlines. Not
   * for `asOf` transactions.
   */
  search(index: IndexInfo, request: SearchRequest): AsyncIterableIterator<readonly SearchHit[]>;
  /**
   * Computes `SegmentIndex.measure` over the snapshot and the transaction's own writes. Yields
   * periodically, like `search`.
   */
  measure(
    index: IndexInfo,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void>;
  /**
   * Returns a cheaper way to `search` and `measure`, if the only shard is on this node, its index is loaded, and the
   * transaction has not written to the collection.
   */
  tryLocalIndex(index: IndexInfo): LocalIndex | undefined;
  /**
   * Runs a query fragment once on every node that leads a shard; see `Store.fragments`. Returns undefined if the
   * caller must read the data itself. That is the case if the shards cannot see the transaction's data (its own
   * writes, or the state as of an earlier time), or if its read set would become larger than necessary.
   */
  runOnShards(fragment: Value, reads?: FragmentReads): Promise<readonly NodeRows[] | undefined>;
  /** Returns the exact number of entities that the transaction sees in a collection. */
  count(): Promise<number>;
  /**
   * Returns a cache key for the collection's contents: transactions that get equal versions see equal
   * data. Undefined if that cannot be guaranteed, as for read-write and `asOf` transactions.
   */
  collectionVersion(): Promise<string | undefined>;
  /** Yields the stored form of a part of a collection in the snapshot, as run files for `Loader.addRun`. */
  scanRuns(content: RunContent, ringRanges?: readonly TokenRange[]): AsyncIterable<Uint8Array>;
  /** Yields the stored blocks of a series in the snapshot, which needs no key. */
  scanPoints(series: Uuid): AsyncIterable<PointBlock>;
  /** Reads the points of a series in batches. Not for `asOf` transactions. */
  readPoints(series: Uuid, range?: PointRange): AsyncIterableIterator<Points>;
  /**
   * Like `readPoints` in ascending order, but returns precomputed aggregates instead of points wherever
   * `suffices` accepts them. The aggregates are never stale.
   */
  readTotals(
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals>;
}

/** The writes to one collection in a transaction, and the locks on its rows. Wrappers check them. */
export interface TableWriter extends OpenTable {
  /**
   * Reads up to 1,000 entities that are about to be modified, so that their writes do not wait for one read each.
   * @returns The total size of the entities.
   */
  prefetch(uuids: readonly Uuid[]): Promise<number>;
  /**
   * Inserts a document, generating `_key` if it is absent.
   * @throws KEY_EXISTS, UNIQUE_VIOLATION, INVALID_KEY
   */
  insert(document: ValueObject, options?: InsertOptions): Awaitable<WriteResult>;
  /**
   * Inserts many documents with a single round of reads. Returns a result or an error for each, in input
   * order.
   */
  insertMany(
    documents: readonly ValueObject[],
    options?: BatchOptions,
  ): Promise<(WriteResult | { readonly error: unknown })[]>;
  /** Whether the rules of a collection permit `beginLoad`. See `allowsLoads`. */
  canLoad(hasDefaults?: boolean): boolean;
  /** Begins a bulk insert into a collection that passes `canLoad`. */
  beginLoad(options?: LoadOptions): RowLoader;
  /**
   * Begins to update or remove many rows as a set. Other writers of the table then wait until the transaction ends, and after a
   * removal also those of the tables that refer to it. Returns undefined if the rows have to be written one by one.
   * @throws WRITE_CONFLICT if one of these tables has changed since the snapshot.
   */
  tryBeginChange(options: ChangerOptions): Promise<Changer | undefined>;
  /** Like `tryBeginChange`, for INSERT … ON CONFLICT. */
  tryBeginUpsert(options: UpserterOptions): Promise<Upserter | undefined>;
  /**
   * Stages the writes to a collection on its shards if the transaction is about to outgrow its memory. Other writers of
   * the collection then wait until it ends. Call it between writes, while no read is in flight.
   * @throws WRITE_CONFLICT if the collection has changed since the snapshot.
   */
  makeRoom(): Promise<void> | undefined;
  /**
   * Upserts a document by its `_key`. The result has `before` if the entity existed. If two transactions
   * create the same entity, the second gets WRITE_CONFLICT and updates it on retry.
   * @throws ENTITY_NOT_FOUND if `ifVersion` is given and the entity does not exist.
   */
  put(document: ValueObject, options?: PutOptions): Awaitable<WriteResult>;
  /** Replaces a document. @throws ENTITY_NOT_FOUND, PRECONDITION_FAILED, UNIQUE_VIOLATION */
  replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Awaitable<WriteResult>;
  /** Merges a patch into a document. @throws ENTITY_NOT_FOUND, PRECONDITION_FAILED, UNIQUE_VIOLATION */
  update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Awaitable<WriteResult>;
  /** Removes an entity. @throws ENTITY_NOT_FOUND, PRECONDITION_FAILED */
  remove(uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult>;
  /**
   * Adds points to a `timeseries` collection, whose entities are series identified by their tags.
   * Missing series are created, and a point replaces any existing point at the same time. `insert` and
   * `insertMany` also accept points, as `{time, value, …tags}`.
   * @throws INVALID_POINT
   */
  putPoints(series: readonly SeriesWrite[]): Promise<SeriesWritten>;
  /**
   * Removes points, each identified by an object with its time and the tags of its series. Returns a result
   * or an error for each, in input order. To remove a whole series with its points, use `remove`.
   */
  removePoints(points: readonly Value[]): Promise<(WriteResult | { readonly error: unknown })[]>;
  /**
   * Keeps other transactions from changing a row that this one has read. A pessimistic transaction locks it at the
   * end of the statement, and any other one validates it at the commit.
   *
   * @throws NOT_IMPLEMENTED if an optimistic transaction must not wait.
   */
  lockRow(uuid: Uuid, mode: LockMode, policy: WaitPolicy): void;
  /** Whether the running statement is known to get no lock on a row with the policy `skip locked`. */
  isSkipped(uuid: Uuid, mode: LockMode): boolean;
  /**
   * Locks a row that the statement is going to write or lock, and fetches its newest version in the same call. `get` then
   * returns that version, so the statement need not be repeated after a wait. It has an effect only at READ COMMITTED.
   */
  lockAndFetch(uuid: Uuid, intent: LockIntent): Awaitable<void>;
  /**
   * Notes a row that an SQL statement is about to update. It is locked like a written one, also if the statement then skips it
   * or fails. An optimistic transaction waits for its holders where possible, and validates it at the commit.
   *
   * @param assigned The attributes that the update sets.
   */
  chooseRow(uuid: Uuid, assigned: readonly string[] | undefined): void;
  /**
   * Notes a row because of which an SQL statement fails or skips a write. If an open transaction has removed it, or one of
   * the unique values of `document`, validation waits for that transaction and has the statement repeated, where possible.
   * In a table with an exclusion constraint, it also waits for an update of the row.
   */
  noteConflictingRow(uuid: Uuid, document?: ValueObject): void;
}

/** The members of a transaction that give no access to rows. `TransactionWrapper` passes them on unchanged. */
export interface TransactionControl {
  readonly readTimestamp: Timestamp;
  /**
   * The placeholder `_rev` of this transaction's writes until it commits. The value is unique, so it can be
   * found in a response and replaced by the real version afterwards.
   */
  readonly provisionalVersion: Timestamp;
  readonly readOnly: boolean;
  /** Set as long as `TableReader.filteredBy` has an effect, which it has only in a watched transaction. */
  readonly readFilters: ReadFilters | undefined;
  /** Set in a watched transaction. Call it if a read depends on the clock although its query does not say so, as under a policy. */
  readonly onHiddenClock: (() => void) | undefined;
  /** Whether the transaction may have written a row more than once. */
  mayHaveRewritten(table: CollectionInfo, uuid: Uuid): boolean;
  /** False for `asOf` transactions, because indexes have no history. Use `scan` instead. */
  readonly indexesReadable: boolean;
  readonly state: 'open' | 'committed' | 'rolled-back';
  /** Writes buffered so far. */
  readonly writes: number;
  readonly constraints: TransactionConstraints;
  readonly code: TransactionCode;
  /** Whether the transaction reads a snapshot of several shards, where a read may cost a round of RPCs. */
  readonly isDistributed: boolean;
  /** The argument of `at`. */
  readonly snapshot: CommandSnapshot | undefined;
  /** Returns the record stored under an idempotency key, as of the snapshot. */
  findIdempotencyRecord(key: string): Awaitable<IdempotencyRecord | undefined>;
  /**
   * Stores an idempotency record atomically with the transaction's writes. Its `fingerprint` identifies
   * the request, so that a different request with the same key is rejected. An earlier
   * `findIdempotencyRecord` for the key saves a read at commit.
   */
  putIdempotencyRecord(key: string, idempotencyRecord: IdempotencyRecord): void;
  /**
   * Checks that all values read so far were current at one instant. No row and no error that depends on
   * them may reach the client before this or `commit` has succeeded. Returns undefined if nothing needs a
   * check.
   * @throws WRITE_CONFLICT, NO_LEADER
   */
  validate(): Promise<void> | undefined;
  /** Like `validate`, in the middle of a statement, before something that it has read leaves or has a lasting effect. */
  confirmReads(): Promise<void> | undefined;
  /**
   * Fixes the state that later reads see, so that they neither conflict nor need validation. Call it before
   * streaming results. It takes a snapshot of all shards, unless one shard owns all of `ringRanges`.
   * @throws WRITE_CONFLICT if an earlier read has changed.
   */
  pin(ringRanges?: readonly TokenRange[]): Promise<void> | undefined;
  /** Switches to this node's newest catalog, provided that no collection used so far has changed in it. */
  refreshCatalog(): void;
  /**
   * Notes the definitions with which a statement was planned. Every shard that the transaction uses checks them.
   * @param mustCheck Whether `validate` asks the catalog shard if the transaction has used no shard.
   */
  useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void;
  /** Takes a snapshot of the writes so far. */
  openSnapshot(): CommandSnapshot;
  /**
   * Call this before a query that may reveal what it reads. If an earlier statement has used a version that was only
   * proposed, `runStatement` waits for its commit, and repeats the running statement.
   */
  mustSeeCommitted(): void;
  /** Marks the writes so far. Savepoints nest: use one only after all later ones have been released. */
  savepoint(): Savepoint;
  /** Resolves when the writes are durable and visible. Without writes, it validates the reads. */
  commit(): Promise<Timestamp>;
  rollback(): void;
}

/** The settings of an SQL session, and the start of its transaction. */
export interface StatementClock {
  readonly timeZone: string;
  /** The `OutputFormats` of the package `sql`. */
  readonly formats?: object | undefined;
  readonly nowMs: number;
}

/** The `Caller` of the package `database` who uses a transaction. Triggers have its permissions. */
export interface Writer {
  /** Whether it belongs to an SQL session. */
  readonly hasSession?: boolean;
  readonly principal: { readonly type: string; readonly name?: string };
}

/** The caller for whom a transaction works. */
export interface Payer extends Turns {
  openAccount(kind: AccountKind): Account;
}

/** What the writer may know and do, beyond its writes. */
export interface WriterSight extends Pick<AccessGuard, 'mayLock'> {
  /** Limits the names that a rule resolves. */
  visibleCatalog(catalog: Catalog): Catalog;
}

/** The circumstances of a write on which a default or a check may depend. */
export interface WriteOrigin {
  /** Default: the server itself. */
  writer?: Writer | undefined;
  /** Default: the whole catalog. */
  sight?: WriterSight | undefined;
  /** Default: UTC and `startMs`. */
  clock?: StatementClock | undefined;
  /** The value of `now()` outside SQL. Its first use sets it, so that all rows and triggers of a transaction agree. */
  startMs?: number;
}

export interface StatementOptions extends CodeCaller {
  /** The writes whose statement triggers fire even without a row. */
  readonly writes?: readonly WriteEvent[] | undefined;
  /** Set if the writer goes on after a refused row. Each row then has its checks, cascades and AFTER triggers at once. */
  readonly reportsRows?: boolean | undefined;
  /** Set if the statement works for a caller whose rights are checked. */
  readonly guard?: Pick<AccessGuard, 'mayLock'> | undefined;
  /** For a writer that numbers its input: the number of the row that it is writing. */
  readonly line?: (() => number) | undefined;
  /** Returns the error to throw for a failure at the end of the statement, given that number. */
  readonly refusal?: ((error: unknown, line: number) => unknown) | undefined;
}

/**
 * The writes of a transaction up to a command number. As in PostgreSQL, each statement gives its writes a new number, and
 * reads through a snapshot that it has taken before.
 */
export interface CommandSnapshot {
  /** Tells who has written a row since: the snapshot's `own` statement, or one that is `nested` in it. The row must have existed. */
  writerOf(collection: CollectionInfo, uuid: Uuid): Awaitable<'own' | 'nested' | undefined>;
  /** Frees the row versions that only this snapshot sees. It must be called. */
  close(): void;
}

export interface RefusedRow {
  readonly error: unknown;
}

/**
 * Collects documents for a load in their stored encoding. `tryAddJson` encodes JSON text
 * directly. If it returns false, parse the text and call `addDocument`.
 */
export interface RowEncoder {
  readonly count: number;
  /** The encoded size of the rows so far. */
  readonly bytes: number;
  tryAddJson(text: Uint8Array, start: number, end: number): boolean;
  /** @throws INVALID_KEY, LIMIT_EXCEEDED, BAD_UTF8, NUMBER_OUT_OF_RANGE */
  addDocument(document: ValueObject): void;
  /** Returns the rows added since the previous call. */
  take(): EncodedRows;
}

export interface RowEncoderOptions {
  /** The JSON parser's limits. The encoder enforces them itself, because it does not use the parser. */
  readonly depthMax?: number | undefined;
  readonly attributesMax?: number | undefined;
}

/** A batch of encoded rows, for `RowLoader.addRows`. */
export interface EncodedRows {
  documents(): ValueObject[];
}

/** Documents to insert, either parsed or encoded. */
export type Rows = readonly ValueObject[] | EncodedRows;

/** The rows of a batch that belong to one shard. */
export interface RowPart {
  /** A ring token of that shard. */
  readonly token: bigint;
  /** The number of each row in the batch, in ascending order. */
  readonly positions: readonly number[];
  readonly rows: readonly ValueObject[];
}

export interface IdempotencyRecord {
  readonly fingerprint: string;
  readonly body: Value;
  /** Stored instead of `body` if the transaction has used data that a placement policy keeps off the record's shard. */
  readonly redactedBody?: Value | undefined;
  /** Whether `body` can also contain data from shards that the transaction has not used. */
  readonly mayQuoteAnyShard?: boolean | undefined;
  /**
   * Set by `findIdempotencyRecord`: the timestamp of the commit that stored the record, which is also
   * the `_rev` of its writes.
   */
  readonly timestamp?: Timestamp | undefined;
}

/** Reads a fixed list of attributes from encoded documents. `PathReader` implements it. */
export interface AttributeReader {
  readonly paths: readonly AttributePath[];
  /** The paths that name a derived attribute, which the encoded document does not contain. */
  readonly derived: readonly {
    readonly position: number;
    readonly name: '_id' | '_rev' | '_urn';
  }[];
  read(
    bytes: Uint8Array,
    start: number,
    target: Value[],
    offset?: number,
    layout?: RowLayout,
  ): void;
}

/** A state of the write buffer to which a transaction can return. Its reads are validated in any case. */
export interface Savepoint {
  /** Undoes the writes since the savepoint, which stays valid. */
  rollback(): void;
  release(): void;
}

export interface RowLoader extends Loader {
  addRows(rows: EncodedRows, lines: readonly number[]): Promise<void>;
}

/** The checks of permissions that a query needs besides those of its reads and writes. */
export interface AccessGuard {
  /** For a read that may never be made. @throws PERMISSION_DENIED unless the collection may be used as the plan says. */
  mustUse(collection: CollectionInfo): void;
  /** For a plan that is shown: the condition that policies impose on the rows of a collection, if any. */
  policyOn(collection: CollectionInfo): string | undefined;
  /** Returns the transaction for one query that writes nothing. It remembers the results of policies. */
  forReadingQuery(): Transaction;
  /** Lets such a query read a collection without waiting for its policies, if they are simple enough. */
  preparePolicies(collection: CollectionInfo): Promise<void> | undefined;
  /** For a query that continues. @throws PERMISSION_DENIED if the access to an object has been narrowed since it began. */
  mustStillRead(objects: readonly CollectionInfo[]): void;
  /** Whether the principal may hold off the writers of a table, as LOCK TABLE does. */
  mayLock(table: CollectionInfo): boolean;
  /** Removes the values that the principal may not read from an error. */
  redact(error: unknown): unknown;
}

export interface BatchOptions extends Pick<InsertOptions, 'admit'> {
  /** For a time series: what becomes of a point whose series has one of the same time. Default: `replace`. */
  readonly existingPoints?: 'refuse' | 'skip' | 'replace' | undefined;
  /** Whether `admit` would accept all these documents. It saves the single calls where no row can affect the next. */
  readonly admitsAll?: ((documents: readonly ValueObject[]) => Promise<boolean>) | undefined;
}
