import type { Env, Value } from '@themisdb/base';
import type { KvEngine, KvRange, ScanOptions, KvEntry, KvSnapshot } from '@themisdb/kv';
import type { IndexInfo, CollectionInfo, Catalog } from '@themisdb/catalog';
import type { ScanRequest, TransactionOptions, NodeRows } from '../contract/transaction.ts';
import type { KeySpace } from '../format/keys.ts';
import type { StoreLimits } from '../format/limits.ts';
import type { RecordPlaces } from '../format/record-place.ts';
import type { HybridClock } from '../format/timestamp.ts';
import type { RetryPriority } from './retry-priority.ts';
import type { TransactionView } from '../mvcc/read-views.ts';
import type { KeyMaker } from './key-maker.ts';
import type { BodyArena } from './document.ts';
import type { KeyFilters } from '../mvcc/key-filter.ts';
import type { IndexReader } from '../index/segments/index-reader.ts';
import type { EntryEncoder } from '../index/entries.ts';
import type { CollectionRules } from '../contract/rules.ts';
import type { KeyRange } from '../index/range.ts';
import type { ColumnSource } from '../mvcc/columns/decode-columns.ts';
import type { ColumnRows } from '../mvcc/columns/column-rows.ts';
import type { Sequences } from '../contract/sequences.ts';
import type { StoredCodeHost } from '../contract/stored-code.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import type { Effects } from './validation.ts';
import type { Sealer } from '../series/sealer.ts';
import type { IndexStatisticsCache } from '../index/statistics.ts';
import type { CollectionVersions } from '../mvcc/collection-versions.ts';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import type { SearchIndexes } from '../index/segments/search-indexes.ts';

/** The services that one shard and the coordinator of all shards both provide. */
export interface StorageContext {
  readonly env: Env;
  readonly engine: Pick<KvEngine, 'get' | 'multiGet' | 'cursor'> & {
    scan(
      range: KvRange,
      options: ScanOptions & Pick<ScanRequest, 'ringRanges'>,
    ): AsyncIterableIterator<KvEntry[]>;
  };
  readonly keys: KeySpace;
  readonly places: RecordPlaces;
  readonly limits: StoreLimits;
  readonly clock: HybridClock;

  readonly retryPriority: RetryPriority;
  readonly views: {
    hold(options: TransactionOptions): TransactionView;
    release(view: TransactionView): void;
  };
  readonly keyMaker: KeyMaker;
  readonly arena: BodyArena;
  readonly indexReader: IndexReader;
  /** @throws NOT_IMPLEMENTED if this build does not know the index's kind. */
  encoderOf(index: IndexInfo): EntryEncoder;
  /** Returns the rules that `catalog` implies, by default the current one. */
  rulesOf(collection: CollectionInfo, catalog?: Catalog): CollectionRules | undefined;
  /**
   * The local replica whose shard number prefixes this transaction's keys. For a distributed transaction,
   * that is shard 1.
   */
  readonly catalogShard: ShardContext;
  /** See `TableReader.runOnShards`. Only the coordinator provides it. */
  readonly runOnShards?: (
    snapshot: KvSnapshot,
    collectionIds: readonly number[],
    fragment: Value,
    hasFixedOrder: boolean,
  ) => Promise<readonly NodeRows[] | undefined>;
  collectionVersion(view: TransactionView, collectionId: number): Promise<string | undefined>;
  /** Scans the records of a whole collection through the column cache, if all their states are on this node. */
  scanColumns(
    view: TransactionView,
    range: KeyRange,
    sources: readonly ColumnSource[],
  ): Promise<AsyncIterable<ColumnRows> | 'remote' | undefined>;
  /** @throws STORE_FAILED */
  mustBeAlive(): void;
  /** Only the coordinator provides them. */
  readonly sequences?: Sequences;
  readonly storedCode?: StoredCodeHost;
}

/** The parts of one open shard that validate and write a transaction. */
export interface ShardContext extends Omit<StorageContext, keyof ShardState>, ShardState {
  readonly keyFilters: KeyFilters;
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
