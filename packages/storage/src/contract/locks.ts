import type { ValueObject, Abortable, Awaitable } from '@themisdb/base';
import type {
  AlterableSpec,
  Catalog,
  CollectionInfo,
  CollectionSpec,
  IndexInfo,
  IndexSpec,
  Migration,
  RowLayout,
} from '@themisdb/catalog';
import { type TableScope } from './transaction.ts';

/**
 * The first four are PostgreSQL's row-level lock modes. `remove` is `update` for a row that is being deleted, and
 * also excludes optimistic writers that have read the row. A writer holds `intent` on the table.
 * `barrier` on a table excludes pessimistic writers only. `probe` waits for `remove`, and excludes nothing.
 */
export type LockMode =
  'key share' | 'share' | 'no key update' | 'update' | 'remove' | 'intent' | 'barrier' | 'probe';

/** The reaction to a lock that another session holds. */
export type WaitPolicy = 'wait' | 'nowait' | 'skip locked';

/**
 * Called twice a second during a wait for a lock, and without blockers at its end. It can end the wait by throwing.
 * @param blockers The sessions that are in the way.
 * @param waitedMs The time since the last call of this wait.
 */
export type LockWaitListener = (blockers: readonly string[], waitedMs: number) => void;

/** The limits of waiting for a lock. */
export interface LockWait {
  readonly signal?: Abortable | undefined;
  /** The limit for each wait, in milliseconds. Default: none. */
  readonly timeoutMs?: number | undefined;
  readonly onWait?: LockWaitListener | undefined;
}

/** What is known of a statement before it runs. Hints save waits and round trips. */
export interface StatementHints {
  /** Set if the statement is sure to call `mustSeeCommitted`. It then waits before its first attempt. */
  readonly isRevealing?: boolean | undefined;
  /**
   * How a statement at READ COMMITTED uses this node's replica in a cluster. Default: a follower catches up at the first read.
   *
   * - `current`: the replica catches up before the statement.
   * - `speculative`: the statement reads the replica as it is, and its request for locks also validates those reads.
   */
  readonly reads?: 'current' | 'speculative' | undefined;
  /** Set for a statement of stored code. */
  readonly isNested?: boolean | undefined;
  /** Shared by a statement of the client and all that are nested in it, so that a leader confirms its leadership once. */
  readonly client?: ClientStatement | undefined;
}

export interface ClientStatement {
  isCaughtUp: boolean;
  readonly scope?: TableScope | undefined;
  /** Takes the place of `isCaughtUp` on several shards, from the first nested statement on. See `TransactionOptions`. */
  confirmedShards?: Set<number>;
  /** See `TransactionOptions.beforeFirstRead`. It is also called before a row is locked and read in one step. */
  readonly beforeFirstRead?: ((shard: number, isOfTenant: boolean) => void) | undefined;
}

/** The buffered writes and the locks of a transaction, in a form that can be sent to another node. */
export type TransactionImage = string;

/**
 * The pessimistic side of a transaction that was begun with `TransactionOptions.lockSession`. All its writes must
 * be made inside `runStatement`. Locks are released when the transaction ends, or returns to an earlier savepoint.
 *
 * A wait fails with SQL_INVALID_STATE, whose `details.sqlstate` is 40P01 after a deadlock, and 55P03 after a
 * timeout or with `nowait`.
 */
export interface TransactionLocks {
  /**
   * Runs a statement, validates its reads, and locks the rows that it has written, chosen or passed to `lockRow`, also
   * if it fails. If one of them has changed since the statement's snapshot, `read committed` undoes the statement and
   * runs it again on a new snapshot, and the other levels throw WRITE_CONFLICT. After an error, the statement has no effect.
   * `work` can run further statements, each of which has its own snapshot and its locks when it returns.
   */
  runStatement<Result>(
    work: () => Awaitable<Result>,
    wait: LockWait,
    hints?: StatementHints,
  ): Awaitable<Result>;
  /** Locks the work of the running statement so far. Call it before taking a savepoint within a statement. */
  settle(): Awaitable<void>;
  /** Locks a table on all shards, within a statement. The lock excludes writers, but never readers. */
  lockTable(collection: CollectionInfo, mode: LockMode, policy?: WaitPolicy): Promise<void>;
  /** Returns the locks that are held or awaited on a table as a whole. */
  onTable(
    collectionId: number,
  ): readonly { readonly mode: LockMode; readonly isGranted: boolean }[];
  /** Whether the running statement is known to wait for a row. A wait becomes known within half a second. */
  readonly awaitsRow: boolean;
  /** The number of locks that the transaction has requested. */
  readonly lockCount: number;
  /** Whether an image would hold all of the transaction: it is small, at READ COMMITTED, and has only written rows. */
  readonly fitsImage: boolean;
  /**
   * Lets a transaction of another node go on with this one's work, between two statements. This transaction must not be used
   * until it has adopted the other's image in turn.
   * @param isLast Set to give up the locks for good, without releasing them.
   */
  exportImage(isLast?: boolean): Promise<TransactionImage>;
  /** Takes over the work of an image. A rollback to an earlier savepoint undoes it. @throws WRITE_CONFLICT if a table is gone. */
  adoptImage(image: TransactionImage): Promise<void>;
}

/** The advisory locks of one session. The leader of shard 1 keeps them. */
export interface AdvisoryLocks {
  /** Identifies the locks to their leader, while there are any. */
  readonly grant: number | undefined;
  /** Acquiring a lock twice has no further effect. Without `wait`, returns false if the lock is not free. */
  acquire(name: string, mode: 'share' | 'update', wait: LockWait | undefined): Promise<boolean>;
  release(name: string, mode: 'share' | 'update'): void;
  /** Releases all locks. The object cannot be used afterwards. */
  close(): void;
}

/** The schema changes that can be part of a transaction. See `Store` for their meaning. */
export interface SchemaEditor {
  catalog(): Catalog;
  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo>;
  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo>;
  dropCollection(collection: CollectionInfo): Promise<void>;
  truncateCollection(collection: CollectionInfo): Promise<CollectionInfo>;
  /** An error of `onProgress` that is not retryable abandons an online build, and removes its index. */
  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: () => void,
  ): Promise<IndexInfo>;
  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void>;
}

/**
 * The private catalog of a pessimistic transaction. Changes must be made inside `runStatement`. Other transactions
 * see them after the commit, and their writes to a changed table wait until then.
 */
export interface TransactionSchema extends SchemaEditor {
  readonly hasChanges: boolean;
  /** Whether the transaction has begun to validate, index or copy existing rows. */
  readonly hasStaged: boolean;
  /** The collections that the transaction has dropped or truncated. */
  readonly erasures: readonly Erasure[];
  /**
   * Changes a definition together with its rows and indexes.
   * @throws WRITE_CONFLICT if the definition is no longer `collection`, or another change is running.
   */
  migrateCollection(collection: CollectionInfo, migration: Migration): Promise<CollectionInfo>;
  /**
   * Runs the transaction's only statement. Its rewrites let writers continue, and lock their tables only to switch.
   * @param isJoint Whether it consists of several changes, which share that switch.
   */
  online<Result>(statement: () => Promise<Result>, isJoint?: boolean): Promise<Result>;
  /** Whether a rewrite of a collection that begins now can let writers continue. */
  mayFollow(collectionId: number): boolean;
  /** See `online`. */
  readonly isJoint: boolean;
  /** Runs a check that needs the locks of the online rewrites once they have switched, or without any at once. */
  afterSwitch(check: () => Promise<void>): Promise<void>;
  /** Lets the pending online rewrites switch now. Until then, a query that reads their tables would find the incomplete copies. */
  switchNow(): Promise<void>;
  /** The committed definition that the transaction's changes of a collection replace. */
  originalOf(collectionId: number): CollectionInfo | undefined;
  /** Whether an online rewrite has begun, and nobody has cancelled it. After an interruption, it should start again. */
  readonly mayStartAgain: boolean;
  /** Allocates consecutive oids for a definition that has to contain them, and resolves with the first. */
  takeOids(owner: Pick<CollectionInfo, 'namespace' | 'name'>, count: number): Promise<number>;
  /** Whether the transaction has created or changed the collection. */
  hasChanged(collectionId: number): boolean;
  /** Whether its changes keep other transactions from writing the collection. */
  excludesWriters(collectionId: number): boolean;
  /** Keeps other transactions from changing or dropping collections to which this one's definitions refer. */
  dependOn(collections: readonly CollectionInfo[]): Promise<void>;
  /** Locks a name until the commit. The statement runs again if an object that `concerns` it has changed meanwhile. */
  lockName(
    name: `${'role' | 'erasures'} ${string}`,
    mode: LockMode,
    concerns?: (changed: CollectionInfo) => boolean,
  ): Promise<void>;
  /**
   * Creates collections that other transactions can fill, finding them by their ids. Until the commit they are hidden, and
   * apply no defaults or checks.
   * @throws COLLECTION_EXISTS
   */
  stageCollections(collections: readonly StagedCollection[]): Promise<CollectionInfo[]>;
  /** Gives a collection the definition that it has on the primary, without any check, and drops its other indexes. */
  replayDefinition(
    id: number,
    spec: CollectionSpec,
    layout: RowLayout | undefined,
    keptIndexes: readonly IndexInfo[],
  ): Promise<CollectionInfo>;
  /** Makes the rows visible that `Migration.prepare` has written to its target in other transactions. Online rewrites switch first. */
  refresh(): Promise<void>;
  /** Moves to the newest snapshot. @throws WRITE_CONFLICT above READ COMMITTED, if a table that was used has changed. */
  advance(): Promise<void>;
  /** Whether the transaction has created the collection. */
  isPrivate(collectionId: number): boolean;
}

export interface StagedCollection {
  readonly namespace: string;
  readonly spec: CollectionSpec;
  /** Replaces the indexes that `spec` implies. */
  readonly indexes: readonly IndexSpec[];
  /** The layout of rows that are already encoded. */
  readonly layout?: RowLayout | undefined;
}

export interface Erasure {
  readonly collection: CollectionInfo;
  readonly operation: 'drop' | 'truncate';
}

/** The lock that a row gets before it is read. */
export interface LockIntent {
  readonly mode: LockMode;
  /** Whether the client learns nothing of the row's values, unless the statement fails. */
  readonly isBlind: boolean;
}
