import type { Env, Value } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange, KvSnapshot, ScanOptions } from '@themisdb/kv';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import type { Catalog, CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { CollectionRules } from '../contract/store.ts';
import type {
  ScanRequest,
  NodeRows,
  Timestamp,
  TransactionOptions,
} from '../contract/transaction.ts';
import type { KeySpace } from '../format/keys.ts';
import type { StoreLimits } from '../format/limits.ts';
import type { HybridClock } from '../format/timestamp.ts';
import type { EntryEncoder } from '../index/entries.ts';
import type { SearchIndexes } from '../index/segments/search-indexes.ts';
import type { IndexReader } from '../index/segments/index-reader.ts';
import type { IndexStatisticsCache } from '../index/statistics.ts';
import type { CollectionVersions } from '../mvcc/collection-versions.ts';
import type { KeyFilters } from '../mvcc/key-filter.ts';
import type { PagedBatch } from '../mvcc/paged-scan.ts';
import type { TransactionView } from '../mvcc/read-views.ts';
import type { CommitPosition, ShardState } from '../mvcc/shard-state.ts';
import type { Sealer } from '../series/sealer.ts';
import type { BodyArena } from './document.ts';
import type { KeyMaker } from './key-maker.ts';
import type { RetryPriority } from './retry-priority.ts';
import type { TransactionState } from './state.ts';
import type { Effects } from './validation.ts';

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
  /** The shard of a single-shard transaction; undefined for a distributed one. */
  readonly shard: ShardContext | undefined;
  /**
   * The local replica whose shard number prefixes this transaction's keys. For a distributed transaction,
   * that is shard 1.
   */
  readonly home: ShardContext;
  /** The coordinator provides the next three functions. See `Transaction`. */
  readonly runOnShards?: (
    snapshot: KvSnapshot,
    collectionIds: readonly number[],
    fragment: Value,
  ) => Promise<readonly NodeRows[]>;
  readonly collectionVersionOnShards?: (
    snapshot: KvSnapshot,
    collectionId: number,
  ) => Promise<string | undefined>;
  /** Scans a whole collection through the page cache, if one local state holds all of it. */
  readonly scanCached?: (
    snapshot: KvSnapshot,
    collection: CollectionInfo,
  ) => Promise<AsyncIterable<PagedBatch> | undefined>;
  /** @throws STORE_FAILED */
  mustBeAlive(): void;
  /** See `CommitPipeline.visibleUpTo`. */
  visibleUpTo(readTimestamp: Timestamp): Promise<void> | undefined;
  commit(state: TransactionState): Promise<CommitPosition>;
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
  /** The locks held by transactions that are prepared on this shard. */
  readonly prepared: {
    readonly isEmpty: boolean;
    locksOut(effects: Effects): boolean;
  };
  readonly shard: ShardContext;
}
