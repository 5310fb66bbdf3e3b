import type { Env, Value } from '@themisdb/base';
import type { KvEngine, KvSnapshot } from '@themisdb/kv';
import type { TokenHash } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import type { CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { CollectionRules } from '../contract/store.ts';
import type { ShardRows, StoredRecord, Timestamp } from '../contract/transaction.ts';
import type { KeySpace } from '../format/keys.ts';
import type { StoreLimits } from '../format/limits.ts';
import type { HybridClock } from '../format/timestamp.ts';
import type { EntryEncoder } from '../index/entries.ts';
import type { InMemoryIndexes } from '../index/memory/in-memory-indexes.ts';
import type { IndexReader } from '../index/memory/index-reader.ts';
import type { IndexStatisticsCache } from '../index/statistics.ts';
import type { CollectionVersions } from '../mvcc/collection-versions.ts';
import type { KeyFilters } from '../mvcc/key-filter.ts';
import type { ReadView } from '../mvcc/read-views.ts';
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
  readonly engine: Pick<KvEngine, 'get' | 'multiGet' | 'scan'>;
  readonly keys: KeySpace;
  readonly limits: StoreLimits;
  readonly clock: HybridClock;
  readonly tokenOf: TokenHash;
  readonly retryPriority: RetryPriority;
  readonly views: { hold(): ReadView; release(view: ReadView): void };
  readonly keyMaker: KeyMaker;
  readonly arena: BodyArena;
  readonly keyFilters: KeyFilters;
  readonly indexReader: IndexReader;
  /** @throws NOT_IMPLEMENTED if this build does not know the index's kind. */
  encoderOf(index: IndexInfo): EntryEncoder;
  rulesOf(collection: CollectionInfo): CollectionRules | undefined;
  /** The shard of a single-shard transaction; undefined for a distributed one. */
  readonly shard: ShardContext | undefined;
  /** Only where there are several shards: see `Transaction`. */
  readonly runOnShards?: (snapshot: KvSnapshot, fragment: Value) => readonly ShardRows[];
  readonly collectionVersionOnShards?: (
    snapshot: KvSnapshot,
    collectionId: number,
  ) => Promise<string | undefined>;
  /**
   * Set only for query fragments: scans a collection through the shard's page cache, if that matches the
   * read timestamp.
   */
  readonly scanCached?: (
    collection: CollectionInfo,
  ) => AsyncIterable<{ readonly rows: StoredRecord[] }> | undefined;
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
  readonly inMemoryIndexes: InMemoryIndexes;
  /** The locks held by transactions that are prepared on this shard. */
  readonly prepared: {
    readonly isEmpty: boolean;
    locksOut(effects: Effects, keys: KeySpace, catalog: CatalogView): boolean;
  };
  readonly shard: ShardContext;
}
