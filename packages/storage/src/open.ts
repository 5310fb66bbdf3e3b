import { MemoryBudget, thresholds, type Env } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { loadTokenHash } from '@themisdb/sharding';
import type { IndexInfo } from '@themisdb/catalog';
import { CatalogHistory } from './catalog/catalog-history.ts';
import { IndexKinds } from './catalog/index-kinds.ts';
import { cachedRules } from './catalog/rules.ts';
import { StoredIds } from './catalog/stored-ids.ts';
import { ChangeLog, lastChange } from './changes/change-log.ts';
import { withoutKeys, type StoreCipher } from './contract/cipher.ts';
import type { StateMachine } from './contract/command-log.ts';
import type { IndexKind } from './contract/index-kind.ts';
import type { IndexOwner } from './contract/index-owner.ts';
import type { OwnedRanges } from './contract/shard.ts';
import type { RulesFactory } from './contract/rules.ts';
import { KeySpace, space } from './format/keys.ts';
import { defaultLimits, type StoreLimits } from './format/limits.ts';
import { isWholeRing, wholeRing } from './format/owned-ranges.ts';
import { HybridClock } from './format/timestamp.ts';
import { EntryEncoder } from './index/entries.ts';
import { SearchIndexes } from './index/segments/search-indexes.ts';
import { defaultSegmentLimits, type SegmentLimits } from './index/segments/limits.ts';
import { ShardIndexReader } from './index/segments/shard-index-reader.ts';
import { Checkpointer } from './log/checkpoint.ts';
import type { StoreContext } from './log/context.ts';
import { CommitPipeline } from './log/pipeline.ts';
import { readPrepared, recover, type Recovered } from './log/recovery.ts';
import { ShardMachine } from './machine.ts';
import { CollectionVersions } from './mvcc/collection-versions.ts';
import { KeyFilters } from './mvcc/key-filter.ts';
import { ColumnCache } from './mvcc/columns/column-cache.ts';
import { ReadView, ReadViews } from './mvcc/read-views.ts';
import { RecentWrites } from './mvcc/recent-writes.ts';
import { defaultRetention, type Retention } from './mvcc/shard-state.ts';
import type { DiskAdmission } from './contract/disk-admission.ts';
import { announceTableLocks } from './participant/table-lock-notices.ts';
import { LockTable } from './participant/lock-table.ts';
import { Participant } from './participant/participant.ts';
import { ownedIn } from './participant/preconditions.ts';
import { PreparedTransactions } from './participant/prepared-transactions.ts';
import { metadataLocks } from './participant/proposals.ts';
import { RecentStates } from './participant/recent-states.ts';
import { Sealer } from './series/sealer.ts';
import { ShardStore } from './store.ts';
import { ShardSplits } from './participant/splits.ts';
import { StagingAreas } from './participant/staging-areas.ts';

export interface OpenMachineOptions {
  readonly env: Env;
  /** The caller opens the engine, and closes it after the store. */
  readonly engine: KvEngine;
  /** The shard's number (u32), which prefixes every key and identifies its group in the log. Default 1. */
  readonly shard?: number | undefined;
  readonly rules?: RulesFactory | undefined;
  /** Default: encrypted series and search indexes can be stored, but not read. */
  readonly cipher?: StoreCipher | undefined;
  /** The index kinds available in addition to `persistent`. */
  readonly indexKinds?: readonly IndexKind[] | undefined;
  /** The ring ranges that the shard owned when the database was created. Default: the whole ring. */
  readonly initialRanges?: OwnedRanges | undefined;
  readonly limits?: Partial<StoreLimits> | undefined;
  readonly retention?: Partial<Retention> | undefined;
  /** Default: commits are admitted until the disk is full. */
  readonly diskAdmission?: DiskAdmission | undefined;
  /** Bytes logged between automatic checkpoints. Default 64 MiB. */
  readonly checkpointBytes?: number | undefined;
  /**
   * Memory for records that scans have read, or a budget shared with other stores. Default 512 MiB; 0 for
   * none.
   */
  readonly columnCacheBytes?: number | MemoryBudget | undefined;
  /** Replaces `Thresholds.segmentRows` for this store. */
  readonly segmentRows?: number | undefined;
  /** Given if the engine is a mirror. The store then writes only what follows from the log entries of its owner. */
  readonly owner?: IndexOwner | undefined;
  /** Whether the disk is memory, so that writing evicted columns to it would free nothing. */
  readonly isInMemory?: boolean;
  /**
   * The memory for search indexes and adjacency lists, or a budget shared with other stores. Default 4 GiB.
   */
  readonly indexMemoryBytes?: number | MemoryBudget | undefined;
  readonly segmentLimits?: Partial<SegmentLimits> | undefined;
  /**
   * The memory for the keys against which open transactions are validated. A transaction that is older than the
   * retained keys fails with WRITE_CONFLICT. Default 400 MB.
   */
  readonly recentWritesBytes?: MemoryBudget | undefined;
  /** Time between automatic checkpoints, if anything was logged. Default ten minutes. */
  readonly checkpointMs?: number | undefined;
  /**
   * A command larger than this is split into several log entries. Replicas may use different values. Default 32 MiB.
   */
  readonly partBytesMax?: number | undefined;
}

/**
 * Opens one shard in the state that the engine holds. The store accepts commits once a log has called
 * `attach` and `lead` on the machine.
 * @throws FORMAT_UNKNOWN, DATA_CORRUPT
 */
export async function openMachine(
  options: OpenMachineOptions,
): Promise<{ readonly store: ShardStore; readonly machine: StateMachine }> {
  const { engine, shard = 1 } = options;
  const keys = new KeySpace(shard);
  await loadTokenHash();
  const recovered = await recover(engine, keys);
  const context = makeContext(options, { keys, recovered });
  const { prepared, pipeline } = context;
  await readPrepared(engine, keys, prepared);
  await context.searchIndexes.open();
  const every = {
    everyBytes: options.checkpointBytes ?? 64 * 1024 * 1024,
    everyMs: options.checkpointMs ?? 10 * 60 * 1000,
  };
  const checkpointer = new Checkpointer(context, every);
  const changes = new ChangeLog(await lastChange(engine, keys, recovered.applied.timestamp));
  const participant = new Participant(context, changes);

  pipeline.onApplied((last) => {
    if (last !== undefined) changes.noteApplied(last);
    if (!context.isMirror) checkpointer.runWhenDue();
  });
  const parts = { changes, checkpointer, participant, format: recovered.format };
  return { store: new ShardStore(context, parts), machine: new ShardMachine(context, parts) };
}

function budgetOf(limit: number | MemoryBudget): MemoryBudget {
  return typeof limit === 'number' ? new MemoryBudget(limit) : limit;
}

function makeContext(
  options: OpenMachineOptions,
  parts: {
    readonly keys: KeySpace;

    readonly recovered: Recovered;
  },
): StoreContext {
  const { env, engine, initialRanges = wholeRing, owner, cipher = withoutKeys } = options;
  const { keys, recovered } = parts;
  const { applied, catalog, counters, membership } = recovered;
  const clock = new HybridClock(env.clock, () =>
    isWholeRing(ownedIn(whole, views.current.catalog)) ? undefined : keys.shard,
  );
  clock.observe(applied.timestamp);
  clock.observe(recovered.readLimit);
  const { index, timestamp } = applied;
  const views = new ReadViews(new ReadView(engine, { index, timestamp, catalog }));
  const catalogs = new CatalogHistory();
  catalogs.restart(index, catalog);
  const { bulkBytesMin, sortBytes } = thresholds;
  const limits = { ...defaultLimits, bulkBytesMin, sortBytes, ...options.limits };
  const indexKinds = new IndexKinds(options.indexKinds);
  const encoders = new WeakMap<IndexInfo, EntryEncoder>();
  // The pipeline and the sealer need the context themselves, so they are added to it afterwards.
  const context: Omit<
    StoreContext,
    'pipeline' | 'sealer' | 'splits' | 'staging' | 'indexReader'
  > & {
    pipeline?: CommitPipeline;
    sealer?: Sealer;
    staging?: StagingAreas;
    splits?: ShardSplits;
    indexReader?: ShardIndexReader;
  } = {
    env,
    engine,
    cipher,
    isMirror: owner !== undefined,
    keys,
    clock,
    views,
    recent: new RecentWrites(options.recentWritesBytes),
    limits,
    retention: { ...defaultRetention, ...options.retention },

    counters,
    statistics: recovered.statistics,
    keyFilters: keyFiltersOf(recovered),
    columns: new ColumnCache(
      options.columnCacheBytes ?? 512 * 1024 * 1024,
      options.segmentRows,
      options.isInMemory === true ? undefined : env,
    ),
    collectionVersions: new CollectionVersions(),
    ids: new StoredIds(recovered.ids),
    retained: { current: recovered.retained },
    conflicts: 0,
    diskAdmission: options.diskAdmission,
    prepared: new PreparedTransactions({
      keys,
      catalog: () => whole.pipeline.catalog,
      metadataLocks: (writeSet) => metadataLocks(whole, writeSet),
    }),
    locks: new LockTable(env, keys, engine.mirrors && announceTableLocks(engine.mirrors, keys)),
    recentStates: new RecentStates(views, env),
    initialRanges,
    catalogs,
    indexKinds,
    searchIndexes: new SearchIndexes({
      env,
      engine,
      owner,
      cipher,
      keys,
      views,
      counters,
      indexKinds,
      memory: budgetOf(options.indexMemoryBytes ?? 4 * 1024 ** 3),
      limits: { ...defaultSegmentLimits, ...options.segmentLimits },
    }),
    encoderOf: (of) => {
      let encoder = encoders.get(of);
      if (encoder === undefined)
        encoders.set(of, (encoder = new EntryEncoder(keys, of, indexKinds.of(of))));
      return encoder;
    },
    rulesOf: cachedRules(options.rules, views),
  };
  const whole = context as StoreContext;
  context.indexReader = new ShardIndexReader(whole);
  context.pipeline = new CommitPipeline(whole, { applied, membership }, options.partBytesMax);
  context.sealer = new Sealer(whole);
  context.staging = new StagingAreas(whole);
  context.splits = new ShardSplits(whole);
  context.splits.resume(recovered.hasDisowned);
  return whole;
}

function keyFiltersOf({ applied, catalog, counters }: Recovered): KeyFilters {
  // Unique indexes get no Bloom filter. A filter must start out empty, but even a shard without rows may hold
  // unique index entries for rows on other shards.
  const keyFilters = new KeyFilters();
  keyFilters.restartPeriods(applied.timestamp);
  for (const { id } of catalog.all()) {
    if (counters.get(id) > 0) continue;
    keyFilters.start(space.record, id);
  }
  return keyFilters;
}
