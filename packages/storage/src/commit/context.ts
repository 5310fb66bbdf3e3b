import type { IndexInfo, CollectionInfo, Catalog } from '@themisdb/catalog';
import type { IndexKinds } from '../catalog/index-kinds.ts';
import type { CollectionRules } from '../contract/rules.ts';
import type { StoreLimits } from '../format/limits.ts';
import type { EntryEncoder } from '../index/entries.ts';
import type { SearchIndexes } from '../index/segments/search-indexes.ts';
import type { ShardIndexReader } from '../index/segments/shard-index-reader.ts';
import type { IndexStatisticsCache } from '../index/statistics.ts';
import type { CollectionVersions } from '../mvcc/collection-versions.ts';
import type { KeyFilters } from '../mvcc/key-filter.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import type { Sealer } from '../series/sealer.ts';
import type { Effects } from './validation.ts';

/** The parts of one open shard that validate and write a transaction. */
export interface ShardContext extends ShardState {
  /** See `OpenMachineOptions.owner`. */
  readonly isMirror: boolean;
  readonly limits: StoreLimits;
  readonly keyFilters: KeyFilters;
  readonly sealer: Sealer;
  readonly statistics: IndexStatisticsCache;
  readonly collectionVersions: CollectionVersions;
  /** The number of conflicts detected so far, for `stats()`. */
  conflicts: number;
  readonly indexKinds: IndexKinds;
  readonly searchIndexes: SearchIndexes;
  readonly indexReader: ShardIndexReader;
  /** @throws NOT_IMPLEMENTED if this build does not know the index's kind. */
  readonly encoderOf: (index: IndexInfo) => EntryEncoder;
  /** Returns the rules that `catalog` implies, by default the current one. */
  readonly rulesOf: (collection: CollectionInfo, catalog?: Catalog) => CollectionRules | undefined;
  /** The locks of pessimistic transactions. See `LockTable.mustAllow`. */
  readonly locks: { mustAllow(effects: Effects): void };
  /** The locks held by transactions that are prepared on this shard. */
  readonly prepared: {
    readonly isEmpty: boolean;
    locksOut(effects: Effects): boolean;
  };
}
