import type { Value, ValueObject, Awaitable } from '@themisdb/base';
import type { TablePlacement, Uuid } from '@themisdb/protocol';
import type {
  AlterableSpec,
  AnalyzerInfo,
  Catalog,
  CollectionInfo,
  CollectionSpec,
  GraphInfo,
  GraphOptions,
  GraphSpec,
  IndexBuildProgress,
  IndexInfo,
  IndexSpec,
  IndexStatistics,
} from '@themisdb/catalog';
import type { AdvisoryLocks } from './locks.ts';
import type { FragmentRunner } from './shard.ts';
import type { StoredCodeHost } from './stored-code.ts';
import {
  type TableScope,
  type IdempotencyRecord,
  type PriorityLock,
  type RowEncoder,
  type RowEncoderOptions,
  type RowPart,
  type StoredRecord,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
} from './transaction.ts';
import type { EncryptedPoints, Points } from './series.ts';
import type { Sequences } from './sequences.ts';
import type { Watches } from './watch.ts';
import type { ShardMap } from '@themisdb/sharding';
import type { Placement, TableMoveOptions } from './placement.ts';

/**
 * A transactional store: catalog, entities, indexes and change log. `Coordinator` implements it
 * for all shards of a database. Acknowledged commits are durable. Methods take
 * descriptions from `catalog()` rather than names.
 */
export interface Store {
  /** The current catalog; immutable. */
  catalog(): Catalog;
  /** Begins a transaction. It contacts a shard only when it first reads or writes there. */
  begin(options?: TransactionOptions): Transaction;
  /** Begins a transaction on a snapshot of all shards and of the catalog. Its reads never conflict. */
  beginSnapshot(options?: TransactionOptions): Promise<Transaction>;
  /**
   * Waits until `catalog()` includes all schema changes acknowledged before the call. Returns undefined
   * if this store's catalog is always current.
   * @throws NO_LEADER if shard 1 is unavailable.
   */
  syncCatalog(): Promise<void> | undefined;
  /**
   * If one shard has all data, or all that `scope` needs, waits until this node's replica has all commits that were acknowledged before the call. The
   * result is the option `isCaughtUp`. It is false at once where that option would not help, as on a lone node.
   */
  catchUp(scope?: TableScope): Awaitable<boolean>;
  /** Whether shard 1 has all data, or all that `scope` needs. */
  isOnFirstShard(scope: TableScope | undefined): boolean;
  /** The size that the whole tables may have together. If it is 0, SQL divides new tables. */
  readonly wholeBytesMax: number;
  /** Whether this node has no replica of the given shard. Default: of some shard. */
  lacksShard(shard?: number): boolean;
  /** Whether another node leads some shard. */
  readonly hasRemoteLeader: boolean;
  /** Returns the leader of a shard, or of the shard that has all data of a namespace, if that is another node. */
  remoteLeader(data: number | string): number | undefined;
  /**
   * Opens the advisory locks of a session.
   * @param onLost Called if the locks are gone, for example after a change of leader.
   */
  openAdvisoryLocks(session: string, onLost: (error: Error) => void): AdvisoryLocks;
  /**
   * Locks are released in the background. This returns a promise for the releases of a session that other nodes have not
   * confirmed yet, or undefined if there are none. It reports each release only once, and never rejects.
   */
  takeReleases(session: string): Promise<unknown> | undefined;
  readonly sequences: Sequences;
  readonly watches: Watches;
  readonly fragments: {
    /** The number of shards that own data. */
    readonly shards: number;
    /** Whether there are several, and another node leads one of them. */
    readonly areSpread: boolean;
    /** The query engine's function that runs fragments on them. */
    runner: FragmentRunner | undefined;
  };
  readonly storedCode: StoredCodeHost;
  readonly placement: Placement | undefined;
  /** Where the rows of a collection lie, as this node last saw it. */
  placementOf(collection: CollectionInfo): TablePlacement;
  /** For a transaction of `beginSnapshot` on all shards: the owners of the ring, and the error of each unavailable shard. */
  shardsOf(snapshot: Transaction): {
    readonly map: ShardMap;
    readonly outages: ReadonlyMap<number, Error>;
  };
  /**
   * For such a transaction: reads the versions of a collection that queries no longer see, the newest of each row first. If the
   * collection has been dropped, the records that it has left precede them.
   */
  scanPast(snapshot: Transaction, collection: CollectionInfo): AsyncIterable<StoredRecord[]>;
  /**
   * For such a transaction: finds an unavailable shard that may have given rows of a collection to an available one after a
   * position of the change feed. Their earlier changes have stayed in its log.
   */
  absentFormerOwners(
    snapshot: Transaction,
    after: ResumeToken,
  ): Promise<(collection: CollectionInfo) => number | undefined>;
  /**
   * Gives the retry of a conflicted transaction priority: other commits that would change what it read or
   * wrote must wait. Pass the returned lock to `begin`, and call the lock's `end` after the last attempt.
   * @param before The lock of the previous attempt, if that one conflicted too.
   * @param signal Aborts the wait for older transactions.
   */
  acquirePriority(
    conflicted: Transaction,
    before?: PriorityLock,
    signal?: () => AbortSignal | undefined,
  ): Promise<PriorityLock>;

  /**
   * @param firstDocument If the new collection would refuse this document, nothing is created. It is not written.
   * @throws COLLECTION_EXISTS, INVALID_NAME, INVALID_FIELD, or the error for `firstDocument`.
   */
  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo>;
  /** Replaces parts of a definition without looking at rows or indexes. See `TransactionSchema.migrateCollection`. */
  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo>;
  /**
   * Unlocks the collections, and drops the copies and unfinished indexes, that ended transactions have left behind. The
   * leader of shard 1 also does this periodically.
   * @param cancelled The ids of collections that are treated in this way although their transaction is open. It then fails.
   */
  recoverSchema(cancelled?: readonly number[]): Promise<void>;
  /** Removes `Keyring.needsPurge` from the dropped collections that have one of these keyrings. */
  endPurgeOfDropped(keyrings: readonly string[]): Promise<void>;
  /** @throws FOREIGN_KEY_VIOLATION if another collection has a foreign key to this one. */
  dropCollection(collection: CollectionInfo): Promise<void>;
  /**
   * Drops all collections, graphs and analyzers of a namespace, atomically.
   * @throws NAMESPACE_NOT_FOUND, or WRITE_CONFLICT while one of its collections is being migrated.
   */
  dropNamespace(namespace: string): Promise<void>;
  /**
   * Sets whether a namespace is co-located, and moves its collections to its range. Does nothing if it already has that setting.
   * @throws INVALID_NAME, MOVE_REFUSED, or COLLECTION_EXISTS if a namespace with collections should no longer be co-located.
   */
  setColocated(namespace: string, isColocated: boolean, how?: TableMoveOptions): Promise<void>;
  /** Whether a namespace may still have idempotency records from before it was co-located, which have not moved with its data. */
  isNewlyColocated(namespace: string): boolean;
  /**
   * Divides a table with its partitions, or makes it whole, while it is served. Resolves when the rows have arrived.
   * @throws MOVE_REFUSED
   */
  setWhole(table: CollectionInfo, isWhole: boolean, how?: TableMoveOptions): Promise<void>;
  /**
   * Replaces a collection by an empty one, which has another id.
   * @throws FOREIGN_KEY_VIOLATION if another collection has a foreign key to this one.
   */
  truncateCollection(collection: CollectionInfo): Promise<CollectionInfo>;
  /**
   * Builds an index online, or returns the existing index with an equal definition.
   * @throws INVALID_INDEX, INDEX_EXISTS, UNIQUE_VIOLATION
   * @throws UNKNOWN_OUTCOME if the build was interrupted, for example by a change of leader. It resumes later.
   */
  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: (done: number, total: number) => void,
  ): Promise<IndexInfo>;
  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void>;

  /**
   * Creates a named graph, or returns the existing one if it is equal.
   * @throws INVALID_GRAPH, GRAPH_EXISTS
   */
  createGraph(namespace: string, spec: GraphSpec, options?: GraphOptions): Promise<GraphInfo>;
  /** Drops a named graph, but not its collections. @throws GRAPH_NOT_FOUND */
  dropGraph(namespace: string, name: string): Promise<void>;
  /**
   * Creates a named analyzer, or returns the existing one if it is equal.
   * @throws INVALID_NAME, ANALYZER_EXISTS
   */
  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo>;
  /** Drops a named analyzer. Indexes that use it keep their own copy. @throws ANALYZER_NOT_FOUND */
  dropAnalyzer(namespace: string, name: string): Promise<void>;
  /** Makes the changes that are not part of a transaction, even in a read-only cluster. It must run on the leader of shard 1. */
  replaySchema<Result>(
    change: (
      schema: Pick<
        Store,
        'createIndex' | 'createGraph' | 'dropGraph' | 'createAnalyzer' | 'dropAnalyzer'
      >,
    ) => Promise<Result>,
  ): Promise<Result>;

  /**
   * Returns an encoder for `RowLoader.addRows`, or undefined if documents must be decoded for
   * validation, because the collection holds edges, has rules, or has an index that is unique or checks
   * documents. Use `insertMany` in that case.
   */
  rowEncoder(collection: CollectionInfo, options?: RowEncoderOptions): RowEncoder | undefined;
  /** The amounts of input, in bytes, for which a series of loads suits a collection. Undefined if it never does. */
  loadSizes(collection: CollectionInfo): { readonly min: number; readonly max: number } | undefined;
  /**
   * Divides rows by shard, so that each part can commit in one phase. Rows with equal keys are in the same
   * part. The division is only a hint: a transaction is correct wherever its rows belong.
   *
   * Returns undefined if one shard holds the whole collection, or if an insert involves other entities or
   * shards, as it does with a unique or global index, a foreign key, or a time series.
   */
  splitRows(
    collection: CollectionInfo,
    rows: readonly ValueObject[],
  ): readonly RowPart[] | undefined;

  readonly statistics: StoreStatistics;

  findIdempotencyRecord(key: string): Promise<IdempotencyRecord | undefined>;

  readonly lastCommit: Timestamp;
  /** The newest version in this node's replicas. Unlike `lastCommit`, it covers all of them after a restart. */
  lastStoredCommit(): Timestamp;
  /** Gives all further commits of this process a higher version, even if the clock is behind. */
  commitAfter(timestamp: Timestamp): void;
  stats(): StoreStats;
  readonly lockCounts: Readonly<LockCounts>;
  /** See `DiskAdmission.isThreatened`. */
  readonly isDiskThreatened?: boolean;
  /** Flushes the engine and truncates the log. */
  checkpoint(): Promise<void>;
  close(): Promise<void>;
}

/** An opaque position in the change feed, valid only for the store that issued it. */
export type ResumeToken = string;

/** The changes of all shards, in one order. */
export interface ChangeFeed {
  /**
   * Reads the next changes in version order. Changes of one transaction are adjacent. The page is empty
   * if there are no new changes.
   * @throws CHANGES_TRIMMED; INVALID_FIELD for a resume token from another store, or from a history that this one has lost.
   */
  readChanges(request: ChangesRequest): Promise<ChangesPage>;
  /** Resolves when there may be a change after `token`, or rejects with the signal's reason. A wait for one shard ends after two seconds. */
  waitForChange(token: ResumeToken, signal: AbortSignal, shard?: number): Promise<void>;
  /**
   * Returns the resume token for the current end of the feed. If `transaction` is given, returns the end as
   * of its snapshot. It is a bare version: only the tokens of `readChanges` name their history.
   */
  changesEnd(transaction?: Transaction): Promise<ResumeToken>;
  /**
   * Whether this node has caught up with a resume token, which may come from a node that is further
   * ahead.
   * @throws INVALID_FIELD
   */
  hasReached(token: ResumeToken): boolean;
}

export interface ChangesRequest {
  /**
   * Returns only changes after this resume token, or only future changes for `now`. By default, reading
   * starts at the oldest retained change.
   */
  readonly after?: ResumeToken | undefined;
  /**
   * Returns only changes up to and including this token, which must come from `changesEnd`. By default
   * there is no upper bound.
   */
  readonly upTo?: ResumeToken | undefined;
  readonly limit: number;
  readonly namespace?: string | undefined;
  readonly collection?: string | undefined;
  /** The caller ignores the collections for which this is false, so a shard that holds only those may be unavailable. */
  readonly needs?: ((collection: CollectionInfo) => boolean) | undefined;
  /** Shards that may be unavailable. The changes in their logs are left out, and so are those of the rows that they now own. */
  readonly omitsShards?: readonly number[] | undefined;
  /**
   * For a reader that wants only the entities at one ring token. If `shard` still owns it, no other log is read.
   * Pass a new `shard` only after a page without `hasMore`.
   */
  readonly near?: { readonly token: bigint; readonly shard: number | undefined };
  /** Whether to leave out the changed documents, which saves reading them. */
  readonly omitsDocuments?: boolean | undefined;
  /** Whether to report only the last change of each load, which is enough to know the written collections. */
  readonly abridgesLoads?: boolean | undefined;
  /** Whether updates and removals have the document as it was before. */
  readonly includesPrevious?: boolean | undefined;
  /**
   * Whether to read everything that a restore needs: also the changes of hidden collections, the points of time series,
   * and the schema changes of all namespaces. A later page may list a schema change again.
   */
  readonly isForBackup?: boolean | undefined;
  /** Whether to read the `events` of whole transactions. The `changes` are then only the rewrites. */
  readonly readsEvents?: boolean | undefined;
  /** Whether each change has the latest `definition` of its collection. */
  readonly includesDefinition?: boolean | undefined;
  /** Whether rows have the columns of that definition, instead of those with which they were written. */
  readonly usesLatestColumns?: boolean | undefined;
}

/** One committed change of the catalog. Its keyrings have no keys. */
export interface DefinitionChange {
  readonly timestamp: Timestamp;
  readonly dropped: readonly CollectionInfo[];
  /** The new and the changed collections. */
  readonly collections: readonly CollectionInfo[];
  /** Each of these is complete if it is present. */
  readonly graphs?: readonly GraphInfo[];
  readonly analyzers?: readonly AnalyzerInfo[];
  readonly colocated?: readonly string[];
}

export interface Change {
  readonly token: ResumeToken;
  readonly timestamp: Timestamp;
  /**
   * `rewrite`: a schema change has replaced all entities, or renamed the collection. `alter`: a column was dropped, renamed
   * or added with a default, which all rows show without having been written.
   */
  readonly operation: 'insert' | 'update' | 'remove' | 'truncate' | 'drop' | 'rewrite' | 'alter';
  readonly namespace: string;
  readonly collection: string;
  readonly uuid?: Uuid | undefined;
  readonly urn?: string | undefined;
  /** The `_key` of the entity. It is absent only if the entity has since been removed, and its history deleted. */
  readonly key?: string | undefined;
  /** Beside `key`: the values of the primary key, if SQL has declared one. */
  readonly primaryKey?: ValueObject | undefined;
  /** On request: the value before the change, unless history no longer holds it. */
  readonly previous?: ValueObject | undefined;
  /** The new value at that version; absent for removals, or when history no longer holds it. */
  readonly document?: ValueObject | undefined;
  readonly previousVersion?: Timestamp | undefined;
  /** Set if the collection has row-level security, or had it when it was dropped. */
  readonly isProtected?: boolean;
  readonly definition?: CollectionInfo | undefined;
  /** Comes with `definition`, and describes the columns of this change's rows. */
  readonly columns?: CollectionInfo['columns'];
  /** Set on a removal that stands for an erased version, or whose key is erased. */
  readonly isErased?: boolean;
  /** Only for a backup. */
  readonly collectionId?: number | undefined;
  /** Only for a backup: the points of an `update`, whose document is their series. NaN marks a removed point. */
  readonly points?: Points | EncryptedPoints | undefined;
}

/** Pages with some of the encoded events of a transaction, in order. See `EventReader`. */
export type EventSource = AsyncIterable<readonly Uint8Array[]> | Iterable<readonly Uint8Array[]>;

export interface ChangesPage {
  readonly changes: readonly Change[];
  readonly definitions?: readonly DefinitionChange[];
  /** With `readsEvents`: every transaction of the page, by version and in order, with its events. */
  readonly events?: ReadonlyMap<Timestamp, readonly EventSource[]>;
  /** With `readsEvents`: the ids of the collections whose rows each transaction has changed, published or not. */
  readonly written?: ReadonlyMap<Timestamp, ReadonlySet<number>>;
  /** The token from which to resume: the last change read, or the end of the scanned range. */
  readonly next: ResumeToken;
  /** The shard that owns the token of `near`. */
  readonly shard?: number;
  /** Whether more changes follow `next`. */
  readonly hasMore: boolean;
}

export interface LockCounts {
  /** The requests for locks that transactions have sent to shards. */
  requests: number;
  /** The attempts of statements that were undone and repeated. */
  repeats: number;
}

export interface StoreStats {
  readonly commits: number;
  readonly conflicts: number;
  readonly transactionsOpen: number;
  readonly appliedIndex: number;
  readonly flushedIndex: number;
}

/** Estimates for the query planner and for monitoring. */
export interface StoreStatistics {
  /** Returns a cheap, possibly stale count of a collection's entities, for the query planner. */
  approximateCount(collection: CollectionInfo): number;
  /** Returns a number that grows by about one for each entity that is updated or removed. */
  approximateWrites(collection: CollectionInfo): number;
  /** Reads a uniform random sample of about `rows` records from this node's replicas. It asks no other node. */
  sample(collection: CollectionInfo, rows: number): AsyncIterable<readonly StoredRecord[]>;
  /** Whether this node's replicas are not representative of a collection, because they lack some values of its shard key. */
  lacksShardsOf(collection: CollectionInfo): boolean;
  /** Counts and samples such a collection on all shards. It leaves out those that do not respond promptly. */
  sampleAllShards(
    collection: CollectionInfo,
    rows: number,
  ): Promise<{ readonly count: number; readonly records: readonly StoredRecord[] }>;
  indexStatistics(index: IndexInfo): IndexStatistics;
  /** The last saved progress of an index in state `building`. */
  indexBuildProgress(index: IndexInfo): Promise<IndexBuildProgress>;
  /** Estimates the number of hits in a search index. Returns undefined if there is no estimate. */
  estimateSearch(index: IndexInfo, query: Value): number | undefined;
}
