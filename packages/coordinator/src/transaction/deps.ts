import type { Env } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/catalog';
import type { ShardMap } from '@themisdb/sharding';
import type {
  CatalogView,
  LockCounts,
  Placement,
  Sequences,
  Shard,
  ShardStore,
  StoredCodeHost,
  StoreLimits,
} from '@themisdb/storage';
import type { BodyArena, ShardContext } from '@themisdb/storage/commit';
import type { KeySpace, RecordPlaces } from '@themisdb/storage/format';
import type { TransactionCommitter } from './commit/transaction-committer.ts';
import type { RetryWaits } from './locks/retry-waits.ts';
import type { PendingReleases } from '../locks/pending-releases.ts';
import type { Fragments } from '../read/fragments.ts';
import type { OpenViews } from '../read/open-views.ts';
import type { DistributedReader } from '../read/reader.ts';
import type { IndexBuilder } from './schema/index-builder.ts';
import type { SchemaCommitter } from '../schema/schema-committer.ts';
import type { KeyMaker } from './write/key-maker.ts';

/** What the coordinator gives to each of its transactions. */
export interface TransactionDeps extends Pick<ShardContext, 'encoderOf' | 'rulesOf' | 'cipher'> {
  readonly env: Env;
  readonly limits: StoreLimits;

  // The shards, and what this node knows about them.

  /** The routes to their leaders. */
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas. */
  readonly replicas: ReadonlyMap<number, ShardStore>;
  /** This node's replica of the shard that has the catalog. */
  readonly catalogShard: ShardContext;
  map(): ShardMap;
  placement(): Placement | undefined;
  /** Returns this node's newest catalog. */
  catalog(): CatalogView;
  /** See `syncAtHome`. */
  syncCatalog(): Promise<void> | undefined;

  // Reading.

  /** Makes the keys of a transaction, which carry the prefix `virtualShard` wherever they are stored. */
  readonly keys: KeySpace;
  readonly places: RecordPlaces;
  readonly views: OpenViews;
  readonly indexReader: DistributedReader;
  readonly fragments: Fragments;

  // Writing.

  readonly keyMaker: KeyMaker;
  readonly arena: BodyArena;
  readonly sequences: Sequences;
  readonly storedCode: StoredCodeHost;

  // Locking and committing.

  readonly counts: LockCounts;
  readonly releases: PendingReleases;
  readonly retries: RetryWaits;
  readonly committer: TransactionCommitter;

  // Changing the schema.

  readonly schemaCommitter: SchemaCommitter;
  readonly indexBuilder: IndexBuilder;
  /** Waits until this node's replicas can search a new index. */
  indexLoaded(index: IndexInfo): Promise<void>;
}
