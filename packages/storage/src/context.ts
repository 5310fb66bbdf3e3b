import type { Env, Value } from '@themisdb/base';
import type { KvEngine, KvSnapshot } from '@themisdb/kv';
import type { TokenHash } from '@themisdb/sharding';
import type { Editions } from './cache/editions.ts';
import type { PageCache } from './cache/page-cache.ts';
import type { CatalogHistory } from './catalog/catalog-history.ts';
import type { NextIds } from './catalog/stored-ids.ts';
import type { CollectionInfo, IndexInfo } from './contract/catalog.ts';
import type { CollectionRules } from './contract/store.ts';
import type { ShardRows, StoredRecord, Timestamp } from './contract/transaction.ts';
import type { EntryEncoder } from './index/entries.ts';
import type { IndexKinds } from './index/kinds.ts';
import type { IndexStatisticsBook } from './index/statistics.ts';
import type { KeySpace } from './keys.ts';
import type { IndexReader } from './resident/index-reader.ts';
import type { ResidentIndexes } from './resident/resident-indexes.ts';
import type { Sealer } from './series/sealer.ts';
import type { StoreLimits } from './limits.ts';
import type { Counters } from './log/counters.ts';
import type { Retained } from './log/retained.ts';
import type { CommitPipeline, CommitPlace } from './log/pipeline.ts';
import type { PreparedBook } from './participant/prepared-book.ts';
import type { HybridClock } from './timestamp.ts';
import type { BodyArena } from './transaction/document.ts';
import type { PresenceBook } from './transaction/key-filter.ts';
import type { KeyMaker } from './transaction/key-maker.ts';
import type { RecentWrites } from './transaction/recent-writes.ts';
import type { RightOfWay } from './transaction/right-of-way.ts';
import type { TransactionState } from './transaction/state.ts';
import type { View, Views } from './transaction/views.ts';

/** What a transaction works with, whether it is on one shard or spans several. */
export interface TransactionContext {
  readonly env: Env;
  readonly engine: Pick<KvEngine, 'get' | 'multiGet' | 'scan'>;
  readonly keys: KeySpace;
  readonly limits: StoreLimits;
  readonly clock: HybridClock;
  readonly tokenOf: TokenHash;
  readonly rightOfWay: RightOfWay;
  readonly views: { hold(): View; release(view: View): void };
  readonly keyMaker: KeyMaker;
  readonly arena: BodyArena;
  readonly presence: PresenceBook;
  readonly indexReader: IndexReader;
  /** NOT_IMPLEMENTED for an index of a kind this program does not know. */
  encoderOf(index: IndexInfo): EntryEncoder;
  rulesOf(collection: CollectionInfo): CollectionRules | undefined;
  /** The one shard that the transaction is on; undefined where it may span several. */
  readonly shard: StoreContext | undefined;
  /** Only where there are several shards: see `Transaction`. */
  readonly runOnShards?: (snapshot: KvSnapshot, fragment: Value) => readonly ShardRows[];
  readonly editionOnShards?: (
    snapshot: KvSnapshot,
    collectionId: number,
  ) => Promise<string | undefined>;
  /** Only in fragments, which just read: a whole scan from the page cache of their shard, if that shows their moment. */
  readonly scanCached?: (
    collection: CollectionInfo,
  ) => AsyncIterable<{ readonly rows: StoredRecord[] }> | undefined;
  /** STORE_FAILED. */
  mustBeAlive(): void;
  /** See `CommitPipeline.visibleUpTo`. */
  visibleUpTo(moment: Timestamp): Promise<void> | undefined;
  commit(state: TransactionState): Promise<CommitPlace>;
}

/** What the parts of one open shard share. */
export interface StoreContext extends TransactionContext {
  readonly engine: KvEngine;
  readonly recent: RecentWrites;
  readonly views: Views;
  readonly pipeline: CommitPipeline;
  readonly sealer: Sealer;
  readonly counters: Counters;
  readonly statistics: IndexStatisticsBook;
  readonly retention: Retention;
  readonly pages: PageCache;
  readonly editions: Editions;
  readonly memory: ForeignMemory;
  /** Conflicts refused so far, for `stats()`. */
  conflicts: number;
  readonly indexKinds: IndexKinds;
  readonly residents: ResidentIndexes;
  /** Transactions over several shards that are prepared here. */
  readonly prepared: PreparedBook;
  readonly catalogs: CatalogHistory;
  readonly shard: StoreContext;
}

/** Parts of the store that keep something in memory and must hear when another replica's command changes it. */
export interface ForeignMemory {
  /** Replaced once those parts are made. */
  setIds(ids: NextIds): void;
  setRetained(retained: Retained): void;
}

/** How long what is not current is kept. */
export interface Retention {
  readonly historyMs: number;
  readonly changesMs: number;
  /** Commands with changes. */
  readonly changesMax: number;
  readonly answersMs: number;
}

export const defaultRetention: Retention = {
  historyMs: 24 * 60 * 60 * 1000,
  changesMs: 24 * 60 * 60 * 1000,
  changesMax: 10_000_000,
  answersMs: 24 * 60 * 60 * 1000,
};
