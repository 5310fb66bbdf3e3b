import { hasCode, type Env, type TimerHandle, type Value, type ValueObject } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { loadTokenHash, sizeOf, tokensEnd, type ShardMap } from '@themisdb/sharding';
import { catalogNumber } from '../catalog/catalog-number.ts';
import type { CatalogView } from '../catalog/catalog.ts';
import { answerPlace, decodeAnswer } from '../changes/answers.ts';
import type { TransactionContext } from '../context.ts';
import type {
  Catalog,
  AlterableSpec,
  CollectionInfo,
  CollectionSpec,
  AnalyzerInfo,
  GraphInfo,
  GraphSpec,
  IndexInfo,
  IndexSpec,
  IndexStatistics,
} from '../contract/catalog.ts';
import type { OpenState, Shard } from '../contract/shard.ts';
import type {
  ChangesPage,
  RefreshOptions,
  ChangesRequest,
  ChangeToken,
  RulesFactory,
  Store,
  StoreStats,
} from '../contract/store.ts';
import type {
  RememberedAnswer,
  Timestamp,
  Transaction,
  TransactionOptions,
  Turn,
} from '../contract/transaction.ts';
import { buildIndex } from '../index/build.ts';
import type { ShardStore } from '../store.ts';
import { claimOf } from '../transfer/transfer.ts';
import { RangeMover, type MovedPart, type RangeMove } from '../transfer/range-mover.ts';
import { waitUntil, type Holder } from '../transaction/right-of-way.ts';
import { isFarAhead } from '../timestamp.ts';
import { StoreTransaction } from '../transaction/transaction.ts';
import { View, Views } from '../transaction/views.ts';
import { CatalogCopies } from './catalog-copies.ts';
import { ChangeWatch } from './change-watch.ts';
import { Committer } from './committer.ts';
import { Fragments } from './fragments.ts';
import { renewMoments } from './moment-renewal.ts';
import { Moments } from './moments.ts';
import { MapOfStates } from './map-of-states.ts';
import { NearShard } from './near-shard.ts';
import { Resolver } from './resolver.ts';
import { readSpanningChanges } from './spanning-changes.ts';
import { spanningContext } from './spanning-context.ts';
import { splitByShard } from './split.ts';
import type { SpanningSnapshot } from './spanning-engine.ts';
import { statisticsOver } from './statistics.ts';
import { tokenOfVersion, versionOfToken } from './version-place.ts';

export interface SpanningStoreOptions {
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
export class SpanningStore implements Store {
  readonly #options: SpanningStoreOptions;
  readonly #shards: Map<number, Shard>;
  readonly #replicas: Map<number, ShardStore>;
  readonly #copies: CatalogCopies;
  readonly #first: ShardStore;
  readonly #views: Views;
  readonly #moments: Moments;
  readonly #maps: MapOfStates;
  readonly #committer: Committer;
  readonly #resolver: Resolver;
  readonly #renewal: TimerHandle;
  readonly #changes: ChangeWatch;
  readonly #context: TransactionContext;
  readonly fragments: Fragments;
  #lastCommit: Timestamp = 0n;

  private constructor(
    options: SpanningStoreOptions,
    parts: { readonly tokenOf: (uuid: string) => bigint },
  ) {
    const { env, map, isMapKnown = true } = options;
    this.#options = options;
    const shards = (this.#shards = new Map(options.shards));
    const stores = (this.#replicas = new Map(options.stores as ReadonlyMap<number, ShardStore>));
    this.#first = stores.get(1)!;
    const { catalog } = this.#first.context.views.current;
    this.#maps = new MapOfStates(isMapKnown ? map : undefined);
    const first = new View({ snapshot: notRefreshed }, { index: 0, timestamp: 0n, catalog });
    this.#views = new Views(first);
    this.#moments = new Moments({
      env,
      shards,
      views: this.#views,
      maps: this.#maps,
      catalogOf: (states) => this.#catalogAt(states.get(1)!),
    });
    this.#committer = new Committer({ env, shards });
    this.#changes = new ChangeWatch(shards);
    this.#resolver = new Resolver({ env, shards, stores });
    this.#resolver.start();
    this.#renewal = renewMoments({ env, moments: this.#moments, views: this.#views, stores });
    this.#context = spanningContext({
      ...options,
      ...parts,
      views: this.#views,
      local: this.#first.context,
      commit: async (state) => {
        const parts = splitByShard(state.snapshot() as SpanningSnapshot, state);
        // The transaction removed again all that it had inserted.
        if (parts.size === 0) return { index: 0, timestamp: state.view.timestamp };
        const timestamp = await this.#committer.commit(parts);
        this.#moments.observe(timestamp);
        if (timestamp > this.#lastCommit) this.#lastCommit = timestamp;
        return { index: 0, timestamp };
      },
    });
    this.fragments = new Fragments(this.#context, shards.size);
    for (const store of this.#stores) store.participant.fragments = this.fragments;
    this.#copies = new CatalogCopies({ env, shards, first: this.#first, look: () => this.#look() });
    this.#first.schema.commit = (step) => this.#copies.commitStep(step);
    this.#first.fillIndex = (index, onProgress) => {
      const count = (id: number): number => this.#countOf(id);
      const filler = { context: this.#context, count, refresh: async () => this.refresh() };
      return buildIndex(filler, index, onProgress);
    };
    this.#first.indexLoaded = async (index) => {
      await Promise.all(this.#stores.map(({ context }) => context.residents.loaded(index)));
    };
  }

  static async open(options: SpanningStoreOptions): Promise<SpanningStore> {
    return new SpanningStore(options, { tokenOf: await loadTokenHash() });
  }

  refresh({ asOf, sinceMs }: RefreshOptions = {}): Promise<void> | undefined {
    return this.#moments.refresh(asOf, sinceMs);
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
    return this.#moments.map ?? this.#options.map;
  }

  /**
   * Moves a range of tokens between two shards while everything is served, and tells of each step. To be left or
   * repeated at any time: what is moved stays moved. `stepBytes` is asked before each step for the size to aim at.
   * The first move to a shard that was added later needs the leader of shard 1, and every node must know that shard.
   */
  async *moveRange(
    move: RangeMove,
    { stepBytes }: { readonly stepBytes?: () => number } = {},
  ): AsyncGenerator<MovedPart, void> {
    const { env } = this.#options;
    const shards = this.#shards;
    if (!this.shardMap.shards.includes(move.to)) await this.#copies.takeIntoUse(move.to);
    const mover = new RangeMover({
      env,
      shards,
      context: this.#context,
      ownedBy: (shard, state) => this.#maps.ownedBy(shard, state),
      catalogOf: (number) => this.#catalogWith(number),
      commit: async (parts, decider) => {
        const timestamp = await this.#committer.commit(parts, decider);
        this.#moments.observe(timestamp);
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

  /** See `RightOfWay`. Each step of a move makes such a transaction begin again. */
  get repeatedScanMs(): number | undefined {
    return this.#context.rightOfWay.repeatedScanMs;
  }

  /** The catalogue of the current moment. */
  catalog(): Catalog {
    return this.#views.current.catalog;
  }

  begin(options: TransactionOptions = {}): Transaction {
    const { asOf } = options;
    if (asOf !== undefined) for (const store of this.#stores) store.checkMoment(asOf);
    return new StoreTransaction(this.#context, options);
  }

  async awaitTurn(
    conflicted: Transaction,
    before?: Turn,
    signal?: () => AbortSignal | undefined,
  ): Promise<Turn> {
    if (before !== undefined) {
      // Others run on other nodes and know nothing of turns: two that meet again and again must get apart.
      const { timers, random } = this.#options.env;
      await timers.sleep(random.float() * backOffMsMax);
    }
    const { footprint } = conflicted as StoreTransaction;
    const holder = before as Holder | undefined;
    return this.#context.rightOfWay.take(footprint, holder, waitUntil(signal));
  }

  createCollection(namespace: string, spec: CollectionSpec): Promise<CollectionInfo> {
    return this.#change((first) => first.createCollection(namespace, spec));
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.#change((first) => first.alterCollection(collection, change));
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.#change((first) => first.dropCollection(collection));
  }

  truncateCollection(collection: CollectionInfo): Promise<void> {
    return this.#change((first) => first.truncateCollection(collection));
  }

  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: (done: number, total: number) => void,
  ): Promise<IndexInfo> {
    return this.#change((first) => first.createIndex(collection, spec, onProgress));
  }

  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    return this.#change((first) => first.dropIndex(collection, index));
  }

  createGraph(namespace: string, spec: GraphSpec): Promise<GraphInfo> {
    return this.#change((first) => first.createGraph(namespace, spec));
  }

  dropGraph(namespace: string, name: string): Promise<void> {
    return this.#change((first) => first.dropGraph(namespace, name));
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.#first.createAnalyzer(namespace, name, definition);
  }

  dropAnalyzer(namespace: string, name: string): Promise<void> {
    return this.#first.dropAnalyzer(namespace, name);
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

  async findAnswer(key: string): Promise<RememberedAnswer | undefined> {
    await this.refresh();
    const { engine, keys, clock } = this.#context;
    const view = this.#views.hold();
    try {
      const stored = await engine.get(keys.answer(answerPlace(key)), { snapshot: view.snapshot() });
      if (stored === undefined) return undefined;
      const { fingerprint, body, timestamp, expires } = decodeAnswer(stored);
      return expires > clock.now() ? { fingerprint, body, timestamp } : undefined;
    } finally {
      this.#views.release(view);
    }
  }

  async readChanges(request: ChangesRequest): Promise<ChangesPage> {
    await this.refresh();
    const view = this.#views.hold();
    try {
      return await readSpanningChanges(this.#context, view, request);
    } finally {
      this.#views.release(view);
    }
  }

  async waitForChange(token: ChangeToken, signal: AbortSignal): Promise<void> {
    const { version, n } = versionOfToken(token);
    // Within a transaction there is more to read already.
    if (n === Infinity) await this.#changes.wait(version, signal);
  }

  changesEnd(): ChangeToken {
    return tokenOfVersion({ version: this.#views.current.timestamp, n: Infinity });
  }

  /** Reading asks all shards, so only what is still to come is unknown. */
  hasReached(token: ChangeToken): boolean {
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

  async #catalogAt({ index, timestamp }: OpenState): Promise<CatalogView> {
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
    if (parts.length > 0) await this.#committer.commit(new Map(parts));
  }

  async #look(): Promise<SpanningSnapshot> {
    await this.refresh();
    return this.#views.current.snapshot() as SpanningSnapshot;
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
  async #change<Result>(change: (first: ShardStore) => Promise<Result>): Promise<Result> {
    this.#first.context.pipeline.mustLead();
    const result = await change(this.#first).catch(async (error: unknown) => {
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

/** The side of a shard's store that takes part in transactions over several. */
export function participantOf(
  store: Store,
): Shard & Pick<ShardStore['participant'], 'checkTransfer'> {
  return (store as ShardStore).participant;
}

/** The ids of the transactions that hold locks on a replica. */
export function preparedOn(store: Store): readonly string[] {
  return (store as ShardStore).context.prepared.all.map(({ id }) => id);
}

function notRefreshed(): never {
  throw new Error('refresh() comes before begin()');
}
