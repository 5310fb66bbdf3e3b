import { hasCode, type Env, type TimerHandle, type Value, type ValueObject } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { loadTokenHash, sizeOf, tokensEnd, type ShardMap } from '@themisdb/sharding';
import {
  waitUntil,
  type AlterableSpec,
  type AnalyzerInfo,
  type Catalog,
  type ChangesPage,
  type ChangesRequest,
  type ResumeToken,
  type CollectionInfo,
  type CollectionSpec,
  type GraphInfo,
  type GraphSpec,
  type IndexInfo,
  type IndexSpec,
  type IndexStatistics,
  type RefreshOptions,
  type IdempotencyRecord,
  type RulesFactory,
  type Shard,
  type ShardSnapshot,
  type Store,
  type StoreStats,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
  type PriorityLock,
} from '@themisdb/storage';
import {
  idempotencySuffix,
  buildIndex,
  catalogNumber,
  claimOf,
  decodeIdempotencyRecord,
  isFarAhead,
  ReadView,
  ReadViews,
  SchemaChanges,
  StoreTransaction,
  type CatalogView,
  type PriorityHolder,
  type ShardStore,
  type TransactionContext,
} from '@themisdb/storage/internal';
import { readDistributedChanges } from './changes/change-feed.ts';
import { ChangeWatch } from './changes/change-watch.ts';
import { tokenOfVersion, versionOfToken } from './changes/version-position.ts';
import { Resolver } from './commit/resolver.ts';
import { splitByShard } from './commit/split.ts';
import { TwoPhaseCommit } from './commit/two-phase-commit.ts';
import { distributedContext } from './context.ts';
import { RangeMover, type MoveStep, type RangeMove } from './moves/range-mover.ts';
import type { DistributedSnapshot } from './read/engine.ts';
import { Fragments } from './read/fragments.ts';
import { MapOfStates } from './read/map-of-states.ts';
import { renewSnapshots } from './read/moment-renewal.ts';
import { NearShard } from './read/near-shard.ts';
import { SnapshotProvider } from './read/snapshot-provider.ts';
import { statisticsOver } from './read/statistics.ts';
import { CatalogCopies } from './schema/catalog-copies.ts';

export interface CoordinatorOptions {
  readonly env: Env;
  /** Which shard has which tokens when the database is created. */
  readonly map: ShardMap;
  /** False on a node that came later: `map` is only a guess then. Default: true. */
  readonly isMapKnown?: boolean | undefined;
  /** Ways to the leaders of all shards. */
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas of them. */
  readonly stores: ReadonlyMap<number, Store>;
  readonly rules?: RulesFactory | undefined;
  /**
   * Waits until this node's replica of shard 1 has applied the commit with this timestamp. Default: it leads, and has.
   */
  readonly catchUp?: ((timestamp: Timestamp) => Promise<void>) | undefined;
}

const schemaRetryMs = 20;
const backOffMsMax = 20;
const catalogAttemptsMax = 50;

/**
 * All data of a database with several shards: reads them at one moment, and commits transactions over them. It does
 * what `ShardStore` does on one shard by the same code, over an engine that spans them.
 *
 * The catalogue is the same on every shard. Shard 1 is asked first: its leader makes the changes, one at a time.
 */
export class Coordinator implements Store {
  readonly #options: CoordinatorOptions;
  readonly #shards: Map<number, Shard>;
  readonly #replicas: Map<number, ShardStore>;
  readonly #copies: CatalogCopies;
  readonly #schema: SchemaChanges;
  readonly #first: ShardStore;
  readonly #views: ReadViews;
  readonly #snapshots: SnapshotProvider;
  readonly #maps: MapOfStates;
  readonly #twoPhaseCommit: TwoPhaseCommit;
  readonly #resolver: Resolver;
  readonly #renewal: TimerHandle;
  readonly #changes: ChangeWatch;
  readonly #context: TransactionContext;
  readonly fragments: Fragments;
  #lastCommit: Timestamp = 0n;

  private constructor(
    options: CoordinatorOptions,
    parts: { readonly tokenOf: (uuid: string) => bigint },
  ) {
    const { env, map, isMapKnown = true } = options;
    this.#options = options;
    const shards = (this.#shards = new Map(options.shards));
    const stores = (this.#replicas = new Map(options.stores as ReadonlyMap<number, ShardStore>));
    this.#first = stores.get(1)!;
    const { catalog } = this.#first.context.views.current;
    this.#maps = new MapOfStates(isMapKnown ? map : undefined);
    const first = new ReadView({ snapshot: notRefreshed }, { index: 0, timestamp: 0n, catalog });
    this.#views = new ReadViews(first);
    this.#snapshots = new SnapshotProvider({
      env,
      shards,
      views: this.#views,
      maps: this.#maps,
      catalogOf: (states) => this.#catalogAt(states.get(1)!),
    });
    this.#twoPhaseCommit = new TwoPhaseCommit({ env, shards });
    this.#changes = new ChangeWatch(shards);
    this.#resolver = new Resolver({ env, shards, stores });
    this.#resolver.start();
    this.#renewal = renewSnapshots({ env, snapshots: this.#snapshots, views: this.#views, stores });
    this.#context = distributedContext({
      ...options,
      ...parts,
      views: this.#views,
      local: this.#first.context,
      commit: async (state) => {
        const parts = splitByShard(state.snapshot() as DistributedSnapshot, state);
        // The transaction removed again all that it had inserted.
        if (parts.size === 0) return { index: 0, timestamp: state.view.timestamp };
        const timestamp = await this.#twoPhaseCommit.commit(parts);
        this.#snapshots.observe(timestamp);
        if (timestamp > this.#lastCommit) this.#lastCommit = timestamp;
        return { index: 0, timestamp };
      },
    });
    this.fragments = new Fragments(this.#context, shards.size);
    for (const store of this.#stores) store.participant.fragments = this.fragments;
    const { context } = this.#first;
    const count = (id: number): number => this.#countOf(id);
    const refresh = async (): Promise<void> => this.refresh();
    this.#copies = new CatalogCopies({ env, shards, first: this.#first, look: () => this.#look() });
    this.#schema = new SchemaChanges({
      indexKinds: context.indexKinds,
      ids: context.ids,
      catalog: () => context.views.current.catalog,
      isLeading: () => context.pipeline.isLeading,
      commit: (step) => this.#copies.commitStep(step),
      fillIndex: (index, onProgress) =>
        buildIndex({ context: this.#context, count, refresh }, index, onProgress),
      indexLoaded: async (index) => {
        await Promise.all(this.#stores.map((store) => store.context.inMemoryIndexes.loaded(index)));
      },
    });
  }

  static async open(options: CoordinatorOptions): Promise<Coordinator> {
    return new Coordinator(options, { tokenOf: await loadTokenHash() });
  }

  refresh({ asOf, sinceMs }: RefreshOptions = {}): Promise<void> | undefined {
    return this.#snapshots.refresh(asOf, sinceMs);
  }

  /** The number of shards that are read, whether they own tokens or not. */
  get shardCount(): number {
    return this.#shards.size;
  }

  /** Reads one more shard from now on. `store` is this node's replica of it. */
  addShard(shard: Shard, store: Store): void {
    const replica = store as ShardStore;
    this.#shards.set(shard.id, shard);
    this.#replicas.set(shard.id, replica);
    replica.participant.fragments = this.fragments;
    this.fragments.shards = this.#shards.size;
    this.#changes.wakeAll();
  }

  near(uuids: Iterable<Uuid>): NearShard | undefined {
    const shards = this.#shards;
    const map = this.shardMap;
    let owner: number | undefined;
    const tokens: bigint[] = [];
    for (const uuid of uuids) {
      tokens.push(this.#context.tokenOf(uuid));
      const shard = map.shardOf(tokens.at(-1)!);
      if (shard !== (owner ??= shard)) return undefined;
    }
    if (owner === undefined) return undefined;
    return new NearShard({
      shard: shards.get(owner)!,
      tokens,
      map,
      maps: this.#maps,
      context: this.#context,
      all: this,
      // After a change all shards are read once, so that `catalog()` is never older than what a transaction sees.
      catalogOf: (number) =>
        catalogNumber(this.#views.current.catalog) === number
          ? this.#first.context.catalogs.withNumber(number)
          : undefined,
    });
  }

  /** Which shard has which tokens, as of the last moment that was found. */
  get shardMap(): ShardMap {
    return this.#snapshots.map ?? this.#options.map;
  }

  /**
   * Moves a range of tokens between two shards while everything is served, and tells of each step. To be left or
   * repeated at any time: what is moved stays moved. `stepBytes` is asked before each step for the size to aim at.
   * The first move to a shard that was added later needs the leader of shard 1, and every node must know that shard.
   */
  async *moveRange(
    move: RangeMove,
    { stepBytes }: { readonly stepBytes?: () => number } = {},
  ): AsyncGenerator<MoveStep, void> {
    const { env } = this.#options;
    const shards = this.#shards;
    if (!this.shardMap.shards.includes(move.to))
      await this.#schema.hold(() => this.#copies.takeIntoUse(move.to));
    const mover = new RangeMover({
      env,
      shards,
      context: this.#context,
      ownedBy: (shard, state) => this.#maps.ownedBy(shard, state),
      catalogOf: (number) => this.#catalogWith(number),
      commit: async (parts, primaryShard) => {
        const timestamp = await this.#twoPhaseCommit.commit(parts, primaryShard);
        this.#snapshots.observe(timestamp);
        return timestamp;
      },
    });
    for (;;) {
      const moved = await mover.step(move, stepBytes?.());
      if (moved === undefined) return;
      yield moved;
      await env.timers.sleep(0);
    }
  }

  /** See `RetryPriority`. Each step of a move makes such a transaction begin again. */
  get repeatedScanMs(): number | undefined {
    return this.#context.retryPriority.repeatedScanMs;
  }

  /** The catalogue of the current moment. */
  catalog(): Catalog {
    return this.#views.current.catalog;
  }

  begin(options: TransactionOptions = {}): Transaction {
    const { asOf } = options;
    if (asOf !== undefined) for (const store of this.#stores) store.checkReadTimestamp(asOf);
    return new StoreTransaction(this.#context, options);
  }

  async acquirePriority(
    conflicted: Transaction,
    before?: PriorityLock,
    signal?: () => AbortSignal | undefined,
  ): Promise<PriorityLock> {
    if (before !== undefined) {
      // Others run on other nodes and know nothing of turns: two that meet again and again must get apart.
      const { timers, random } = this.#options.env;
      await timers.sleep(random.float() * backOffMsMax);
    }
    const { footprint } = conflicted as StoreTransaction;
    const holder = before as PriorityHolder | undefined;
    return this.#context.retryPriority.take(footprint, holder, waitUntil(signal));
  }

  createCollection(namespace: string, spec: CollectionSpec): Promise<CollectionInfo> {
    return this.#change((schema) => schema.createCollection(namespace, spec));
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.#change((schema) => schema.alterCollection(collection, change));
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.#change((schema) => schema.dropCollection(collection));
  }

  truncateCollection(collection: CollectionInfo): Promise<void> {
    return this.#change((schema) => schema.truncateCollection(collection));
  }

  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: (done: number, total: number) => void,
  ): Promise<IndexInfo> {
    return this.#change((schema) => schema.createIndex(collection, spec, onProgress));
  }

  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    return this.#change((schema) => schema.dropIndex(collection, index));
  }

  createGraph(namespace: string, spec: GraphSpec): Promise<GraphInfo> {
    return this.#change((schema) => schema.createGraph(namespace, spec));
  }

  dropGraph(namespace: string, name: string): Promise<void> {
    return this.#change((schema) => schema.dropGraph(namespace, name));
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.#schema.createAnalyzer(namespace, name, definition);
  }

  dropAnalyzer(namespace: string, name: string): Promise<void> {
    return this.#schema.dropAnalyzer(namespace, name);
  }

  /** Rows are sorted by shard as documents. */
  rowEncoder(): undefined {
    return undefined;
  }

  approximateCount(collection: CollectionInfo): number {
    return this.#countOf(collection.id);
  }

  indexStatistics(index: IndexInfo): IndexStatistics {
    const parts = this.#held.map((store) => store.indexStatistics(index));
    return statisticsOver(parts, (here) => this.#estimate(here));
  }

  estimateSearch(index: IndexInfo, query: Value): number | undefined {
    const parts = this.#held.map((store) => store.estimateSearch(index, query));
    const known = parts.filter((part) => part !== undefined);
    if (known.length < parts.length || known.length === 0) return undefined;
    return this.#estimate(known.reduce((sum, part) => sum + part));
  }

  async findIdempotencyRecord(key: string): Promise<IdempotencyRecord | undefined> {
    await this.refresh();
    const { engine, keys, clock } = this.#context;
    const view = this.#views.hold();
    try {
      const stored = await engine.get(keys.idempotencyRecord(idempotencySuffix(key)), {
        snapshot: view.snapshot(),
      });
      if (stored === undefined) return undefined;
      const { fingerprint, body, timestamp, expires } = decodeIdempotencyRecord(stored);
      return expires > clock.now() ? { fingerprint, body, timestamp } : undefined;
    } finally {
      this.#views.release(view);
    }
  }

  async readChanges(request: ChangesRequest): Promise<ChangesPage> {
    await this.refresh();
    const view = this.#views.hold();
    try {
      return await readDistributedChanges(this.#context, view, request);
    } finally {
      this.#views.release(view);
    }
  }

  async waitForChange(token: ResumeToken, signal: AbortSignal): Promise<void> {
    const { version, n } = versionOfToken(token);
    // Within a transaction there is more to read already.
    if (n === Infinity) await this.#changes.wait(version, signal);
  }

  changesEnd(): ResumeToken {
    return tokenOfVersion({ version: this.#views.current.timestamp, n: Infinity });
  }

  /** Reading asks all shards, so only what is still to come is unknown. */
  hasReached(token: ResumeToken): boolean {
    const { version } = versionOfToken(token);
    return version <= this.lastCommit || !isFarAhead(version, this.#options.env.clock);
  }

  get lastCommit(): Timestamp {
    const { timestamp } = this.#views.current;
    return timestamp > this.#lastCommit ? timestamp : this.#lastCommit;
  }

  stats(): StoreStats {
    const all = this.#stores.map((store) => store.stats());
    const sum = (of: keyof StoreStats): number => all.reduce((total, each) => total + each[of], 0);
    return {
      commits: sum('commits'),
      conflicts: sum('conflicts'),
      transactionsOpen: this.#views.openCount,
      appliedIndex: sum('appliedIndex'),
      flushedIndex: sum('flushedIndex'),
    };
  }

  async checkpoint(): Promise<void> {
    await Promise.all(this.#stores.map((store) => store.checkpoint()));
  }

  /** The shards stay open. */
  close(): Promise<void> {
    this.#resolver.stop();
    this.#renewal.cancel();
    this.#changes.wakeAll();
    this.#views.close();
    return Promise.resolve();
  }

  async #catalogAt({ index, timestamp }: ShardSnapshot): Promise<CatalogView> {
    await this.#options.catchUp?.(timestamp);
    const catalog = this.#first.context.catalogs.at(index);
    if (catalog !== undefined) return catalog;
    throw themisError('SNAPSHOT_TOO_OLD', {
      message: 'the catalogue of that moment is not known any more: ask for a newer one',
    });
  }

  /**
   * Has every shard remember which tokens it owns. Until then that follows from the number of shards at the beginning,
   * which a node that comes later does not know.
   */
  async rememberOwners(): Promise<void> {
    const { states, map } = await this.#look();
    const parts = map.shards
      .filter((shard) => states.get(shard)!.owned === undefined)
      .map((shard) => [shard, claimOf(map.rangesOf(shard))] as const);
    if (parts.length > 0) await this.#twoPhaseCommit.commit(new Map(parts));
  }

  async #look(): Promise<DistributedSnapshot> {
    await this.refresh();
    return this.#views.current.snapshot() as DistributedSnapshot;
  }

  async #catalogWith(number: number): Promise<CatalogView> {
    for (let attempt = 1; ; attempt++) {
      const catalog = this.#first.context.catalogs.withNumber(number);
      if (catalog !== undefined) return catalog;
      // This node has not heard of the last change yet.
      if (attempt === catalogAttemptsMax)
        throw themisError('WRITE_CONFLICT', { message: 'the catalogue is being changed' });
      await this.#options.env.timers.sleep(schemaRetryMs);
    }
  }

  /** Its leader changes the catalogue for all. */
  async #change<Result>(change: (schema: SchemaChanges) => Promise<Result>): Promise<Result> {
    this.#first.context.pipeline.mustLead();
    const result = await change(this.#schema).catch(async (error: unknown) => {
      // The caller may want to look at what is there already.
      if (hasCode(error, 'COLLECTION_EXISTS')) await this.refresh();
      throw error;
    });
    await this.refresh();
    return result;
  }

  #countOf(collectionId: number): number {
    return this.#estimate(
      this.#held.reduce((sum, { context }) => sum + context.counters.get(collectionId), 0),
    );
  }

  get #stores(): readonly ShardStore[] {
    return [...this.#replicas.values()];
  }

  /** The shards that own tokens, and of which this node holds something. */
  get #held(): readonly ShardStore[] {
    const { shards } = this.shardMap;
    return this.#stores.filter(
      ({ context }) => context.pipeline.applied.index > 0 && shards.includes(context.keys.shard),
    );
  }

  /** What is known of the shards here, taken for all: hashes spread entities evenly over the tokens. */
  #estimate(here: number): number {
    const held = this.#held.flatMap(({ context }) => this.shardMap.rangesOf(context.keys.shard));
    return here === 0 ? 0 : Math.round(here * (Number(tokensEnd) / Number(sizeOf(held))));
  }
}

function notRefreshed(): never {
  throw new Error('refresh() comes before begin()');
}
