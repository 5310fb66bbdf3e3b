import type { TokenRange } from '@themisdb/sharding';
import type { Env, Value } from '@themisdb/base';
import type {
  KvBlock,
  PackedRun,
  KvEngine,
  KvEntry,
  KvRange,
  KvSnapshot,
  ScanOptions,
} from '@themisdb/kv';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import type { Catalog, CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { CollectionRules } from '../contract/store.ts';
import type { StoredCodeHost } from '../contract/stored-code.ts';
import type {
  ScanRequest,
  NodeRows,
  Timestamp,
  TransactionOptions,
} from '../contract/transaction.ts';
import type { KeySpace, KeyText } from '../format/keys.ts';
import type { StoreLimits } from '../format/limits.ts';
import type { HybridClock } from '../format/timestamp.ts';
import type { EntryEncoder } from '../index/entries.ts';
import type { SearchIndexes } from '../index/segments/search-indexes.ts';
import type { IndexReader } from '../index/segments/index-reader.ts';
import type { IndexStatisticsCache } from '../index/statistics.ts';
import type { CollectionVersions } from '../mvcc/collection-versions.ts';
import type { KeyFilters } from '../mvcc/key-filter.ts';
import type { TransactionView } from '../mvcc/read-views.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import type { Sealer } from '../series/sealer.ts';
import type { BodyArena } from './document.ts';
import type { KeyMaker } from './key-maker.ts';
import type { RetryPriority } from './retry-priority.ts';
import type { TransactionState } from './state.ts';
import type { Effects } from './validation.ts';
import type { Stager } from '../contract/staging.ts';
import type { WriteBufferMark } from './write-buffer.ts';
import type { ColumnRows } from '../mvcc/columns/column-rows.ts';
import type { ColumnSource } from '../mvcc/columns/decode-columns.ts';
import type { KeyRange } from '../index/range.ts';
import type { Sequences } from '../contract/sequences.ts';

/** The dependencies of a transaction, whether it runs on one shard or across several. */
export interface TransactionContext {
  readonly env: Env;
  readonly engine: Pick<KvEngine, 'get' | 'multiGet'> & {
    scan(
      range: KvRange,
      options: ScanOptions & Pick<ScanRequest, 'ringRanges'>,
    ): AsyncIterableIterator<KvEntry[]>;
  };
  readonly keys: KeySpace;
  readonly limits: StoreLimits;
  readonly clock: HybridClock;

  readonly retryPriority: RetryPriority;
  readonly views: {
    hold(options: TransactionOptions): TransactionView;
    release(view: TransactionView): void;
  };
  readonly keyMaker: KeyMaker;
  readonly arena: BodyArena;
  readonly keyFilters: KeyFilters;
  readonly indexReader: IndexReader;
  /** @throws NOT_IMPLEMENTED if this build does not know the index's kind. */
  encoderOf(index: IndexInfo): EntryEncoder;
  /** Returns the rules that `catalog` implies, by default the current one. */
  rulesOf(collection: CollectionInfo, catalog?: Catalog): CollectionRules | undefined;
  /**
   * The local replica whose shard number prefixes this transaction's keys. For a distributed transaction,
   * that is shard 1.
   */
  readonly home: ShardContext;
  /** See `Transaction.runOnShards`. Only the coordinator provides it. */
  readonly runOnShards?: (
    snapshot: KvSnapshot,
    collectionIds: readonly number[],
    fragment: Value,
  ) => Promise<readonly NodeRows[]>;
  collectionVersion(view: TransactionView, collectionId: number): Promise<string | undefined>;
  /** Scans the records of a whole collection through the column cache, if all their states are on this node. */
  scanColumns(
    view: TransactionView,
    range: KeyRange,
    sources: readonly ColumnSource[],
  ): Promise<AsyncIterable<ColumnRows> | 'remote' | undefined>;
  /** @throws STORE_FAILED */
  mustBeAlive(): void;
  /** See `CommitPipeline.visibleUpTo`. */
  visibleUpTo(readTimestamp: Timestamp): Promise<void> | undefined;
  /** See `Transaction.noteObstacle`. @throws WRITE_CONFLICT after a wait. */
  awaitRemovals?(state: TransactionState, keys: readonly KeyText[]): Promise<void>;
  /** Returns the version of the writes. */
  commit(state: TransactionState): Promise<Timestamp>;
  /** Only the coordinator provides them. */
  readonly sequences?: Sequences;
  readonly storedCode?: StoredCodeHost;
  /** The services for bulk work. Only the coordinator provides them. */
  readonly bulk?: {
    readonly shards: ReadonlyMap<number, Stager>;
    /** Returns the locks of a transaction that has no others. */
    tableLocks(state: TransactionState): TableLocks;
    /** Scans a region of a collection, with one source for each shard. */
    scanRegion(
      view: TransactionView,
      collectionId: number,
      region: Uint8Array,
      ringRanges?: readonly TokenRange[],
    ): Promise<readonly AsyncIterable<KvBlock | PackedRun>[]>;
  };
}

/** The locks that take the place of row locks and validation for staged writes. The commit checks that they are held. */
export interface TableLocks {
  /** Excludes the other writers of a table until the transaction ends. @throws 55P03 after `timeoutMs`. */
  lock(collectionId: number, timeoutMs?: number): Promise<void>;
  /** @throws WRITE_CONFLICT if a record of a locked table was written after the snapshot. */
  mustBeUnchanged(collectionId: number): Promise<void>;
  /** Called when writes have left the buffer, which invalidates its positions after `mark`. */
  onEvicted?(mark: WriteBufferMark): void;
  close?(): void;
}

/** The parts of one open shard that validate and write a transaction. */
export interface ShardContext extends Omit<TransactionContext, keyof ShardState>, ShardState {
  readonly sealer: Sealer;
  readonly statistics: IndexStatisticsCache;
  readonly collectionVersions: CollectionVersions;
  /** The number of conflicts detected so far, for `stats()`. */
  conflicts: number;
  readonly indexKinds: IndexKinds;
  readonly searchIndexes: SearchIndexes;
  /** The locks of pessimistic transactions. See `LockTable.mustAllow`. */
  readonly locks: { mustAllow(effects: Effects): void };
  /** The locks held by transactions that are prepared on this shard. */
  readonly prepared: {
    readonly isEmpty: boolean;
    locksOut(effects: Effects): boolean;
  };
}
