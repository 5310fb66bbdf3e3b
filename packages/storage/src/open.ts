import { MemoryBudget, type Env } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { loadTokenHash } from '@themisdb/sharding';
import type { Wal } from '@themisdb/wal';
import { Editions } from './cache/editions.ts';
import { PageCache } from './cache/page-cache.ts';
import { CatalogHistory } from './catalog/catalog-history.ts';
import { cachedRules } from './catalog/rules.ts';
import { SchemaChanges } from './catalog/schema-changes.ts';
import { ChangeLog, lastChange } from './changes/change-log.ts';
import { defaultRetention, type Retention, type StoreContext } from './context.ts';
import type { IndexInfo } from './contract/catalog.ts';
import type { StateMachine } from './contract/command-log.ts';
import type { IdSource } from './contract/id-source.ts';
import type { IndexKind } from './contract/index-kind.ts';
import type { RulesFactory, Store } from './contract/store.ts';
import { EntryEncoder } from './index/entries.ts';
import { IndexKinds } from './index/kinds.ts';
import { KeySpace, space } from './keys.ts';
import { defaultLimits, type StoreLimits } from './limits.ts';
import { Checkpointer } from './log/checkpoint.ts';
import { LocalLog } from './log/local-log.ts';
import { CommitPipeline } from './log/pipeline.ts';
import { readPrepared, recover, type Recovered } from './log/recovery.ts';
import { ShardMachine } from './machine.ts';
import type { IndexReader } from './resident/index-reader.ts';
import { ResidentReader } from './resident/resident-reader.ts';
import { ResidentIndexes } from './resident/resident-indexes.ts';
import { Participant } from './participant/participant.ts';
import { locksOfChange } from './participant/proposals.ts';
import { PreparedBook } from './participant/prepared-book.ts';
import { Sealer } from './series/sealer.ts';
import { ShardStore } from './store.ts';
import { HybridClock } from './timestamp.ts';
import { BodyArena } from './transaction/document.ts';
import { PresenceBook } from './transaction/key-filter.ts';
import { KeyMaker } from './transaction/key-maker.ts';
import { TransactionProposal } from './transaction/commit.ts';
import { RecentWrites } from './transaction/recent-writes.ts';
import { RightOfWay } from './transaction/right-of-way.ts';
import { View, Views } from './transaction/views.ts';

export interface OpenMachineOptions {
  readonly env: Env;
  /** Opened by the caller and closed by him, after the store. */
  readonly engine: KvEngine;
  /** u32; first part of every key, and the group in the log. Default 1. */
  readonly shard?: number | undefined;
  readonly rules?: RulesFactory | undefined;
  /** Kinds of index beside `persistent`. */
  readonly indexKinds?: readonly IndexKind[] | undefined;
  /** For ids that several shards share. Default: the store counts for itself. */
  readonly ids?: IdSource | undefined;
  /**
   * Whether this is one of several shards: the states of the last few seconds are kept then, so that all can be read at
   * one moment. Default false.
   */
  readonly spans?: boolean | undefined;
  readonly limits?: Partial<StoreLimits> | undefined;
  readonly retention?: Partial<Retention> | undefined;
  /** Bytes logged between automatic checkpoints. Default 64 MiB. */
  readonly checkpointBytes?: number | undefined;
  /**
   * Memory for records that scans have read, or a budget shared with other stores. Default 512 MiB; 0 for
   * none.
   */
  readonly pageCacheBytes?: number | MemoryBudget | undefined;
  /**
   * Memory for indexes that live in it, or a budget shared with other stores. What does not fit is given up: searches end
   * with INDEX_OVER_MEMORY. Default 4 GiB.
   */
  readonly indexMemoryBytes?: number | MemoryBudget | undefined;
  /** Time between automatic checkpoints, if anything was logged. Default ten minutes. */
  readonly checkpointMs?: number | undefined;
  /**
   * A command of more bytes goes into the log as parts, each an entry of its own. Default 32 MiB; the
   * replicas of a group need not agree.
   */
  readonly partBytesMax?: number | undefined;
}

export interface OpenStoreOptions extends OpenMachineOptions {
  /** Opened by the caller and closed by him, after the store. */
  readonly wal: Wal;
}

/**
 * Opens the data of one shard on a log of its own, without replicas: checks the format, replays the log
 * from the applied index, cleans up what a crash interrupted. FORMAT_UNKNOWN, LOG_CORRUPT, DATA_CORRUPT
 * and errors of engine and log.
 */
export async function openStore(options: OpenStoreOptions): Promise<Store> {
  const { env, wal, shard = 1 } = options;
  const { store, machine } = await openMachine(options);
  await LocalLog.start(env, wal, shard, machine);
  return store;
}

/**
 * Opens the data of one shard as far as the engine holds it. The store takes commits once a log is
 * attached to the machine and has told it to lead. FORMAT_UNKNOWN, DATA_CORRUPT.
 */
export async function openMachine(
  options: OpenMachineOptions,
): Promise<{ readonly store: Store; readonly machine: StateMachine }> {
  const { engine, shard = 1 } = options;
  const keys = new KeySpace(shard);
  const tokenOf = await loadTokenHash();
  const recovered = await recover(engine, keys, options.env.log);
  const context = makeContext(options, { keys, tokenOf, recovered });
  const { memory, prepared, pipeline } = context;
  await readPrepared(engine, keys, prepared);
  const schema = new SchemaChanges(context, recovered.ids, options.ids);
  const every = {
    everyBytes: options.checkpointBytes ?? 64 * 1024 * 1024,
    everyMs: options.checkpointMs ?? 10 * 60 * 1000,
  };
  const checkpointer = new Checkpointer(context, every, recovered.retained);
  prepared.changeLocks = (part) => locksOfChange(context, schema, part);
  memory.setIds = (ids) => schema.setIds(ids);
  memory.setRetained = (retained) => checkpointer.setRetained(retained);
  const changes = new ChangeLog(context, checkpointer, await lastChange(engine, keys));
  const participant = new Participant(context, schema, changes);
  if (options.spans === true) pipeline.states = participant.states;
  pipeline.onApplied = (last) => {
    if (last !== undefined) changes.noteApplied(last);
    checkpointer.runWhenDue();
  };
  const parts = { schema, changes, checkpointer, participant };
  return { store: new ShardStore(context, parts), machine: new ShardMachine(context, parts) };
}

function budgetOf(limit: number | MemoryBudget): MemoryBudget {
  return typeof limit === 'number' ? new MemoryBudget(limit) : limit;
}

function makeContext(
  options: OpenMachineOptions,
  parts: {
    readonly keys: KeySpace;
    readonly tokenOf: StoreContext['tokenOf'];
    readonly recovered: Recovered;
  },
): StoreContext {
  const { env, engine, spans = false } = options;
  const { keys, tokenOf, recovered } = parts;
  const { applied, catalog, counters, membership } = recovered;
  const clock = new HybridClock(env.clock, spans ? keys.shard : undefined);
  clock.observe(applied.timestamp);
  clock.observe(recovered.horizon);
  const { index, timestamp } = applied;
  const views = new Views(new View(engine, { index, timestamp, catalog }));
  const catalogs = new CatalogHistory();
  catalogs.restart(index, catalog);
  const limits = { ...defaultLimits, ...options.limits };
  const indexKinds = new IndexKinds(options.indexKinds);
  const encoders = new WeakMap<IndexInfo, EntryEncoder>();
  // Pipeline and sealer work on the context they are part of.
  const context: Omit<StoreContext, 'pipeline' | 'sealer' | 'shard' | 'indexReader'> & {
    pipeline?: CommitPipeline;
    sealer?: Sealer;
    shard?: StoreContext;
    indexReader?: IndexReader;
  } = {
    env,
    engine,
    keys,
    clock,
    views,
    recent: new RecentWrites(),
    rightOfWay: new RightOfWay(env),
    limits,
    arena: new BodyArena(limits),
    retention: { ...defaultRetention, ...options.retention },
    tokenOf,
    counters,
    statistics: recovered.statistics,
    keyMaker: new KeyMaker(env.random),
    presence: presenceOf(recovered),
    pages: new PageCache(options.pageCacheBytes ?? 512 * 1024 * 1024),
    editions: new Editions(),
    memory: { setIds() {}, setRetained() {} },
    conflicts: 0,
    prepared: new PreparedBook(),
    catalogs,
    mustBeAlive: () => whole.pipeline.mustBeAlive(),
    visibleUpTo: (moment) => whole.pipeline.visibleUpTo(moment),
    commit: (state) => whole.pipeline.submit(new TransactionProposal(whole, state)),
    indexKinds,
    residents: new ResidentIndexes({
      env,
      engine,
      keys,
      views,
      counters,
      indexKinds,
      memory: budgetOf(options.indexMemoryBytes ?? 4 * 1024 ** 3),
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
  context.shard = whole;
  context.indexReader = new ResidentReader(whole);
  context.pipeline = new CommitPipeline(whole, { applied, membership }, options.partBytesMax);
  context.sealer = new Sealer(whole);
  return whole;
}

function presenceOf({ catalog, counters }: Recovered): PresenceBook {
  const presence = new PresenceBook();
  for (const { id, indexes } of catalog.all()) {
    if (counters.get(id) > 0) continue;
    presence.start(space.record, id);
    for (const index of indexes) if (index.unique) presence.start(space.placed, index.claimsId);
  }
  return presence;
}
