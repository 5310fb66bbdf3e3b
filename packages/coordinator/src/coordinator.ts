import { retry, type Env, type ValueObject, type Awaitable } from '@themisdb/base';

import { rangesOfHome, wholeHome, type Home, catalogShardId, ShardMap } from '@themisdb/sharding';
import {
  type TableMoveOptions,
  type TableScope,
  type AdvisoryLocks,
  afterConflict,
  type ChangeFeed,
  type ChangesPage,
  type ChangesRequest,
  type IdempotencyRecord,
  mustBeTruncatable,
  type Placement,
  type PriorityLock,
  type ResumeToken,
  type RowEncoder,
  type RowEncoderOptions,
  type RowPart,
  runSchemaChange,
  runTransaction,
  type SchemaEditor,
  type Sequences,
  type Shard,
  type Store,
  type StoredCodeHost,
  type LockCounts,
  type StoreStats,
  syncAtHome,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
  allowsLoads,
  isFarAhead,
  type CatalogView,
  type ShardSnapshot,
  type ShardStore,
} from '@themisdb/storage';
import {
  hasOnlyWholeTables,
  holdsData,
  mustBePrimary,
  placementOf,
  rangeOfNamespace,
  type AlterableSpec,
  type AnalyzerInfo,
  type CollectionInfo,
  type CollectionSpec,
  type GraphInfo,
  type GraphOptions,
  type GraphSpec,
  type IndexInfo,
  type IndexSpec,
} from '@themisdb/catalog';
import { BuildPositions } from '@themisdb/storage/log';
import { RecordPlaces } from '@themisdb/storage/format';
import { SequenceBlocks } from './sequences/blocks.ts';
import { LeaderSequences } from './sequences/sequences.ts';
import { makeRowEncoder } from './transaction/bulk/row-encoder.ts';
import { splitRows } from './transaction/bulk/split-rows.ts';
import { scanPast } from './transaction/as-of.ts';
import { StoreTransaction } from './transaction/transaction.ts';
import type { TransactionDeps } from './transaction/deps.ts';
import { TransactionState } from './transaction/state.ts';
import { BodyArena } from '@themisdb/storage/commit';
import { SchemaChanges } from '@themisdb/storage/catalog';
import { readDistributedChanges, type WithView } from './changes/change-feed.ts';
import { ChangeWatch } from './changes/change-watch.ts';
import { tokenOfVersion, versionOfToken } from './changes/version-position.ts';
import { Resolver } from './commit/resolver.ts';
import { TransactionCommitter } from './transaction/commit/transaction-committer.ts';
import { absentFormerOwners } from './changes/former-owners.ts';
import type { ShardStates } from './read/shard-states.ts';
import { TwoPhaseCommit } from './commit/two-phase-commit.ts';
import { openAdvisoryLocks } from './locks/advisory-locks.ts';
import { PendingReleases } from './locks/pending-releases.ts';
import { RangeMoves } from './moves/range-moves.ts';
import { DistributedView, type DistributedViewDeps } from './read/distributed-view.ts';
import { Fragments } from './read/fragments.ts';
import { DistributedReader } from './read/reader.ts';
import { SnapshotProvider } from './read/snapshot-provider.ts';
import { SnapshotViews } from './read/snapshot-views.ts';
import { Statistics } from './read/statistics.ts';
import { IndexBuilder } from './transaction/schema/index-builder.ts';
import { SchemaCommitter } from './schema/schema-committer.ts';
import { stagingKey } from './transaction/schema/schema-transaction.ts';
import { DistributedWatches } from './watch/distributed-watches.ts';
import type { PriorityHolder } from './locks/retry-priority.ts';
import { RetryWaits } from './transaction/locks/retry-waits.ts';
import { OpenViews } from './read/open-views.ts';
import { KeyMaker } from './transaction/write/key-maker.ts';
import { themisError, type TablePlacement } from '@themisdb/protocol';
import { TablePlacer } from './moves/table-placer.ts';
import { isOnFirstShard } from './read/whole-tables.ts';

export interface CoordinatorOptions {
  readonly env: Env;
  /** The initial shard map. It may be out of date, and is corrected from the shards' responses. */
  readonly map: ShardMap;
  /** The routes to the leaders of all shards. */
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas. Shard 1 must be among them, because it holds the catalog. */
  readonly stores: ReadonlyMap<number, ShardStore>;
  /** Keeps this node's replica of shard 1 current. Default: that replica is the only one. */
  readonly firstReplica?: FirstReplica | undefined;
  /** The interval at which abandoned commits and schema changes are looked for. Default 500. */
  readonly recoveryEveryMs?: number | undefined;
  /** The memory for `RecordPlaces`. Default 64 KiB. */
  readonly placeCacheBytes?: number | undefined;
  /** See `Store.wholeBytesMax`. Default: no limit. */
  readonly wholeBytesMax?: number | undefined;
}

export interface FirstReplica {
  /** Whether no other node has a replica of shard 1. */
  readonly isAlone: boolean;
  /** Waits until the replica has applied `timestamp`, or by default all acknowledged commits. */
  catchUp(timestamp?: Timestamp): Promise<void> | undefined;
  /** Given for a mirror, which cannot tell an abandoned schema change from a running one. */
  readonly recoverSchema?: Store['recoverSchema'];
}

/**
 * All shards of a database as one `Store`, whether there is one shard or a thousand. See `DistributedView`
 * for reads, `TwoPhaseCommit` for commits and `SchemaCommitter` for schema changes.
 *
 * @example
 * const store = new Coordinator({ env, map, shards, stores });
 * await runTransaction(store, {}, (transaction) => transaction.writer(users).insert(document));
 */
export class Coordinator implements Store, ChangeFeed {
  readonly fragments: Fragments;
  readonly moves: RangeMoves;
  readonly tables: TablePlacer;
  readonly wholeBytesMax: number;
  readonly statistics: Statistics;
  readonly sequences: Sequences;
  readonly watches: DistributedWatches;
  readonly storedCode: StoredCodeHost = { open: undefined };
  placement: Placement | undefined;
  readonly #options: CoordinatorOptions;
  readonly #shards: Map<number, Shard>;
  readonly lockCounts: LockCounts = { requests: 0, repeats: 0 };
  readonly #replicas = new Map<number, ShardStore>();
  readonly #first: ShardStore;
  readonly #snapshots: SnapshotProvider;
  readonly #viewDeps: DistributedViewDeps;
  readonly #views: SnapshotViews;
  readonly #resolver: Resolver;
  readonly #changes: ChangeWatch;
  readonly #schema: SchemaChanges;
  readonly #indexBuilder: IndexBuilder;
  readonly #places: RecordPlaces;
  readonly #sequenceBlocks: SequenceBlocks;
  readonly #transactionDeps: TransactionDeps;
  #lastSeen: Timestamp = 0n;

  constructor(options: CoordinatorOptions) {
    const { env, map } = options;
    const shards = (this.#shards = new Map(options.shards));
    const first = (this.#first = options.stores.get(catalogShardId)!);
    const snapshots = (this.#snapshots = new SnapshotProvider({ env, shards, map }));
    const placement = (): Placement | undefined => this.placement;
    const twoPhaseCommit = new TwoPhaseCommit({ env, shards, placement });
    this.#options = options;
    this.#places = new RecordPlaces(first.context.keys, options.placeCacheBytes ?? 64 * 1024);
    const blocks = new SequenceBlocks({ store: this, env, places: this.#places });
    this.#sequenceBlocks = blocks;
    this.sequences = new LeaderSequences({ store: this, shards, blocks });
    this.statistics = new Statistics({ env, shards, replicas: this.#replicas, first, snapshots });
    this.#viewDeps = {
      env,
      shards,
      snapshots,
      catalog: () => this.catalog(),
      encoderOf: (index) => first.context.encoderOf(index),
      syncCatalog: (namespace) => syncAtHome(this, namespace),
      observe: (timestamp) => this.#observe(timestamp),
    };
    this.#views = new SnapshotViews(this.#viewDeps, first, (timestamp) =>
      options.firstReplica?.catchUp(timestamp),
    );
    const committer = new TransactionCommitter({
      first,
      snapshots,
      placement,
      twoPhaseCommit,
      observe: (timestamp) => this.#observe(timestamp),
    });
    const homes = {
      snapshots,
      catalog: () => this.catalog(),
      setHome: (tables: readonly CollectionInfo[], home: Home) =>
        this.replaySchema((schema) => schema.setHome(tables, home)),
    };
    this.moves = new RangeMoves({
      ...homes,
      env,
      shards,
      replicas: this.#replicas,
      context: first.context,
      twoPhaseCommit,
    });
    this.wholeBytesMax = options.wholeBytesMax ?? Infinity;
    this.tables = new TablePlacer({
      ...homes,
      moves: this.moves,
      wholeBytesMax: this.wholeBytesMax,
      bytesOf: (collection) => this.statistics.bytesOf(collection),
    });
    this.#indexBuilder = new IndexBuilder({
      ...this.#viewDeps,
      context: first.context,
      begin: (given) => new TransactionState(this.#transactionDeps, given),
      refreshMap: () => this.refreshMap(),
      fenceWriters: (index) => this.#schema.fenceWriters(index),
      positions: new BuildPositions(first.context),
      map: () => this.shardMap,
    });
    const schemaCommitter = new SchemaCommitter({ env, shards, first, snapshots, placement });
    this.#schema = this.#makeSchema(schemaCommitter);
    this.#changes = new ChangeWatch(env.timers, shards);
    this.watches = new DistributedWatches(env.timers, shards, first);
    this.#resolver = new Resolver({
      env,
      shards,
      stores: this.#replicas,
      everyMs: options.recoveryEveryMs,
      recoverSchema: () => {
        this.#schema.resumeBuilds(env);
        return this.#schema.migrations.recover();
      },
    });
    this.fragments = new Fragments({
      map: () => this.shardMap,
      leads: (shard) => this.#viewDeps.shards.get(shard)?.isLocal === true,
      catalogAt: (states) => this.#views.catalogAt(states),
      beginOn: (states, catalog) => {
        const view = new DistributedView(this.#viewDeps, { readOnly: true }, catalog);
        view.borrow(states);
        this.#transactionDeps.views.add(view);
        return this.#beginOn(view, { readOnly: true, isShardLocal: states.states.size === 1 });
      },
    });
    this.#transactionDeps = this.#makeTransactionDeps(committer, schemaCommitter);
    for (const store of options.stores.values()) this.addReplica(store);
  }

  /** The number of shards, including those that own no tokens. */
  get shardCount(): number {
    return this.#shards.size;
  }

  /** The owners of the ring ranges as this node last saw them. See `refreshMap`. */
  get shardMap(): ShardMap {
    return this.#snapshots.map;
  }

  /**
   * Replaces the shard map by one that was learned elsewhere. If it is wrong, the available shards correct it.
   * Returns false, and changes nothing, if it names a shard that this node does not know yet.
   */
  suggestMap(ranges: ShardMap['ranges']): boolean {
    if (!ranges.every(({ shard }) => this.#shards.has(shard))) return false;
    this.#snapshots.map = new ShardMap(ranges, this.shardMap.version + 1);
    return true;
  }

  /** Asks all shards which ring ranges they own. */
  refreshMap(): Promise<void> {
    return this.#snapshots.refreshMap();
  }

  /** Adds a shard to those that the coordinator uses. */
  addShard(shard: Shard): void {
    this.#shards.set(shard.id, shard);
    this.#changes.wakeAll();
  }

  /** Registers a replica that this node has opened. */
  addReplica(replica: ShardStore): void {
    replica.participant.serveFragments(this.fragments);
    replica.participant.serveSequences((request) => this.#sequenceBlocks.serve(replica, request));
    // `latest` waits for the commits that are held back, and its leadership check brings this replica the commit index.
    replica.participant.serveWaits(
      () =>
        void this.#shards
          .get(replica.participant.id)
          ?.latest()
          .catch(() => undefined),
    );
    this.#replicas.set(replica.participant.id, replica);
  }

  /**
   * For how long the oldest transaction that scans a key range has been retrying; see `RetryPriority`. Each
   * step of a range move forces such a transaction to restart, so moves use this value to decide when to
   * pause.
   */
  get repeatedScanMs(): number | undefined {
    return this.#transactionDeps.retries.priority.repeatedScanMs;
  }

  catalog(): CatalogView {
    return this.#first.context.views.current.catalog;
  }

  syncCatalog(): Promise<void> | undefined {
    const { firstReplica } = this.#options;
    return firstReplica === undefined || firstReplica.isAlone ? undefined : firstReplica.catchUp();
  }

  catchUp(scope?: TableScope): Awaitable<boolean> {
    return this.#transactionDeps.views.catchUp(scope);
  }

  lacksShard(shard?: number): boolean {
    if (shard !== undefined) return this.#shards.get(shard)!.isRemote === true;
    for (const { isRemote } of this.#shards.values()) if (isRemote === true) return true;
    return false;
  }

  isOnFirstShard(scope: TableScope | undefined): boolean {
    return isOnFirstShard(this.#viewDeps, scope);
  }

  get hasRemoteLeader(): boolean {
    for (const { remoteLeader } of this.#shards.values())
      if (remoteLeader !== undefined) return true;
    return false;
  }

  remoteLeader(data: number | string): number | undefined {
    if (typeof data === 'number') return this.#shards.get(data)!.remoteLeader;
    const { map } = this.#snapshots;
    const catalog = this.catalog();
    const isWhole = map.shards.length === 1 || hasOnlyWholeTables(catalog, data);
    const range = isWhole ? rangesOfHome(wholeHome)[0] : rangeOfNamespace(catalog, data);
    return range && this.#shards.get(map.shardOf(range.start))?.remoteLeader;
  }

  begin(options: TransactionOptions = {}): Transaction {
    this.#first.context.pipeline.mustAcceptWork();
    return this.#beginOn(this.#transactionDeps.views.open(options), options);
  }

  async beginSnapshot(options: TransactionOptions = {}): Promise<Transaction> {
    this.#first.context.pipeline.mustAcceptWork();
    const { snapshotOf } = options;
    const view = await (snapshotOf === undefined
      ? this.#views.open(options)
      : shareView(snapshotOf, options));
    return this.#beginOn(this.#transactionDeps.views.add(view), options);
  }

  /** Begins a read-only transaction on what `shardsOf` has returned in another process. It takes over the release of the states. */
  async beginOnStates(
    states: ReadonlyMap<number, ShardSnapshot>,
    readTimestamp: Timestamp,
  ): Promise<Transaction> {
    const view = await this.#views.ofStates(states, readTimestamp);
    return this.#beginOn(this.#transactionDeps.views.add(view), { readOnly: true });
  }

  shardsOf(snapshot: Transaction): ShardStates {
    return (snapshot as StoreTransaction).transactionState.reads.view.fixed!;
  }

  scanPast(snapshot: Transaction, collection: CollectionInfo): ReturnType<Store['scanPast']> {
    return scanPast((snapshot as StoreTransaction).transactionState, collection);
  }

  absentFormerOwners(
    snapshot: Transaction,
    after: ResumeToken,
  ): ReturnType<Store['absentFormerOwners']> {
    return absentFormerOwners(this.shardsOf(snapshot), versionOfToken(after).version);
  }

  acquirePriority(
    conflicted: Transaction,
    before?: PriorityLock,
    signal?: () => AbortSignal | undefined,
  ): Promise<PriorityLock> {
    const { transactionState } = conflicted as StoreTransaction;
    const earlier = before as PriorityHolder | undefined;
    return this.#transactionDeps.retries.beforeRetry(transactionState, earlier, signal);
  }

  openAdvisoryLocks(session: string, onLost: (error: Error) => void): AdvisoryLocks {
    return openAdvisoryLocks(this.#transactionDeps, session, onLost);
  }

  takeReleases(session: string): Promise<unknown> | undefined {
    return this.#transactionDeps.releases.take(session);
  }

  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo> {
    return this.#transact((schema) => schema.createCollection(namespace, spec, firstDocument));
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.#change((schema) => schema.alterCollection(collection, change));
  }

  recoverSchema(cancelled?: readonly number[]): Promise<void> {
    return (
      this.#options.firstReplica?.recoverSchema?.(cancelled) ??
      this.replaySchema((schema) => schema.migrations.recover(cancelled))
    );
  }

  endPurgeOfDropped(keyrings: readonly string[]): Promise<void> {
    return this.#first.endPurgeOfDropped(keyrings);
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.#transact((schema) => schema.dropCollection(collection));
  }

  setColocated(namespace: string, isColocated: boolean, how: TableMoveOptions = {}): Promise<void> {
    const change = async (schema: SchemaChanges): Promise<void> => {
      if (isColocated) await this.tables.gather(namespace, how);
      const hasData = this.catalog().collections(namespace).some(holdsData);
      await schema.setColocated(namespace, isColocated, hasData ? this.#nowMs : 0);
    };
    return how.isReplay === true ? this.replaySchema(change) : this.#change(change);
  }

  isNewlyColocated(namespace: string): boolean {
    const sinceMs = this.catalog().named.colocated.get(namespace) ?? 0;
    return sinceMs > 0 && this.#nowMs <= sinceMs + this.#first.context.retention.idempotencyMs;
  }

  get #nowMs(): number {
    return Math.ceil(this.#options.env.clock.nowMs());
  }

  placementOf(collection: CollectionInfo): TablePlacement {
    return placementOf(collection, this.shardMap);
  }

  setWhole(table: CollectionInfo, isWhole: boolean, how: TableMoveOptions = {}): Promise<void> {
    return this.#change(() => this.tables.setWhole(table, isWhole, how));
  }

  dropNamespace(namespace: string): Promise<void> {
    return this.#change((schema) => schema.dropNamespace(namespace));
  }

  truncateCollection(collection: CollectionInfo): Promise<CollectionInfo> {
    return this.#transact((schema) => {
      mustBeTruncatable(schema.catalog(), collection);
      return schema.truncateCollection(collection);
    });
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

  createGraph(namespace: string, spec: GraphSpec, options?: GraphOptions): Promise<GraphInfo> {
    return this.#change((schema) => schema.createGraph(namespace, spec, options));
  }

  dropGraph(namespace: string, name: string): Promise<void> {
    return this.#change((schema) => schema.dropGraph(namespace, name));
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.#change((schema) => schema.createAnalyzer(namespace, name, definition));
  }

  dropAnalyzer(namespace: string, name: string): Promise<void> {
    return this.#change((schema) => schema.dropAnalyzer(namespace, name));
  }

  loadSizes(collection: CollectionInfo): ReturnType<Store['loadSizes']> {
    const { model, indexes } = collection;
    const { limits, catalogShard } = this.#transactionDeps;
    if (!allowsLoads(catalogShard.rulesOf(collection))) return undefined;
    // A text or vector index would start over after each load.
    if (
      model === 'timeseries' ||
      indexes.some((index) => catalogShard.indexKinds.isSearched(index))
    )
      return undefined;
    return {
      min: limits.bulkBytesMin,
      max: Math.min(32 * limits.bulkBytesMin, limits.sortBytes / 2),
    };
  }

  rowEncoder(collection: CollectionInfo, options: RowEncoderOptions = {}): RowEncoder | undefined {
    return makeRowEncoder(this.#transactionDeps, collection, options);
  }

  splitRows(
    collection: CollectionInfo,
    rows: readonly ValueObject[],
  ): readonly RowPart[] | undefined {
    const map = this.shardMap;
    if (map.shards.length === 1 || (collection.colocatedIn ?? collection.home) !== undefined)
      return undefined;
    return splitRows(this.#transactionDeps, collection, rows, (token) => map.shardOf(token));
  }

  async findIdempotencyRecord(key: string): Promise<IdempotencyRecord | undefined> {
    const find = async (transaction: Transaction): Promise<IdempotencyRecord | undefined> =>
      transaction.findIdempotencyRecord(key);
    return (await runTransaction(this, { readOnly: true }, find)).result;
  }

  readChanges(request: ChangesRequest): Promise<ChangesPage> {
    return this.#withView((view) =>
      readDistributedChanges(this.#first.context, view, request, this.#withView),
    );
  }

  /** A conflict means that a shard's snapshot was lost when its leader changed. */
  readonly #withView: WithView = (read) =>
    retry(afterConflict, async () => {
      const view = await this.#views.ofAllShards({ readOnly: true });
      return await read(view).finally(() => view.release());
    });

  async waitForChange(token: ResumeToken, signal: AbortSignal, shard?: number): Promise<void> {
    const { version, n } = versionOfToken(token);
    // A resume token that points into the middle of a transaction is followed by more changes, so do
    // not wait.
    if (n === Infinity) await this.#changes.wait(version, signal, shard);
  }

  async changesEnd(transaction?: Transaction): Promise<ResumeToken> {
    const reader = transaction ?? (await this.beginSnapshot({ readOnly: true }));
    const version = reader.readTimestamp;
    if (transaction === undefined) reader.rollback();
    return tokenOfVersion({ version, n: Infinity });
  }

  /**
   * Reading the feed queries all shards, so this node can serve any resume token that is not in the
   * future.
   */
  hasReached(token: ResumeToken): boolean {
    const { version } = versionOfToken(token);
    return version <= this.lastCommit || !isFarAhead(version, this.#options.env.clock);
  }

  /** A timestamp at or above every version that this node has read or written. */
  get lastCommit(): Timestamp {
    const { lastCommit } = this.#first;
    return lastCommit > this.#lastSeen ? lastCommit : this.#lastSeen;
  }

  lastStoredCommit(): Timestamp {
    let last = 0n;
    for (const { lastCommit } of this.#replicas.values()) if (lastCommit > last) last = lastCommit;
    return last;
  }

  commitAfter(timestamp: Timestamp): void {
    this.#transactionDeps.committer.commitAfter(timestamp);
  }

  get isDiskThreatened(): boolean {
    return this.#first.context.diskAdmission?.isThreatened === true;
  }

  stats(): StoreStats {
    const all = this.#stores.map((store) => store.stats());
    const sum = (of: keyof StoreStats): number => all.reduce((total, each) => total + each[of], 0);
    return {
      commits: sum('commits'),
      conflicts: sum('conflicts'),
      transactionsOpen: this.#transactionDeps.views.count,
      appliedIndex: sum('appliedIndex'),
      flushedIndex: sum('flushedIndex'),
    };
  }

  async checkpoint(): Promise<void> {
    await Promise.all(this.#stores.map((store) => store.checkpoint()));
  }

  /** Closes the coordinator, but leaves the shards open. */
  close(): Promise<void> {
    this.#resolver.stop();
    this.watches.close();
    this.#changes.wakeAll();
    this.#snapshots.close();
    return Promise.resolve();
  }

  #beginOn(view: DistributedView, options: TransactionOptions): Transaction {
    return new StoreTransaction(new TransactionState(this.#transactionDeps, options, view));
  }

  #observe(timestamp: Timestamp): void {
    if (timestamp > this.#lastSeen) this.#lastSeen = timestamp;
  }

  #makeTransactionDeps(
    committer: TransactionCommitter,
    schemaCommitter: SchemaCommitter,
  ): TransactionDeps {
    const catalogStore = this.#first;
    const { env, keys, limits, indexKinds, encoderOf, rulesOf, cipher } = catalogStore.context;
    const { firstReplica } = this.#options;
    const shards = this.#shards;
    const counts = this.lockCounts;
    const hasOneReplica = (): boolean => shards.size === 1 && (firstReplica?.isAlone ?? true);
    return {
      env,
      limits,
      encoderOf,
      rulesOf,
      cipher,
      shards,
      replicas: this.#replicas,
      catalogShard: catalogStore.context,
      map: () => this.shardMap,
      placement: () => this.placement,
      catalog: () => this.catalog(),
      syncCatalog: () => syncAtHome(this, undefined),
      keys,
      places: this.#places,
      views: new OpenViews(this.#viewDeps),
      indexReader: new DistributedReader({ indexKinds, keys, cipher }),
      fragments: this.fragments,
      keyMaker: new KeyMaker(env.random),
      arena: new BodyArena(limits),
      sequences: this.sequences,
      storedCode: this.storedCode,
      counts,
      releases: new PendingReleases(),
      retries: new RetryWaits({ env, shards, counts, catalogStore, hasOneReplica }),
      committer,
      schemaCommitter,
      indexBuilder: this.#indexBuilder,
      indexLoaded: (index) => this.#indexLoaded(index),
    };
  }

  #makeSchema(committer: SchemaCommitter): SchemaChanges {
    const { context } = this.#first;
    return new SchemaChanges({
      indexKinds: context.indexKinds,
      ids: context.ids,
      catalog: () => this.catalog(),
      isLeading: () => context.pipeline.isLeading,
      isInUse: (id) => this.#first.participant.isLocked(stagingKey(id)),
      commit: (step) => committer.commit(step),
      fillIndex: (index, onProgress) =>
        this.#indexBuilder.fill(index, (done) =>
          onProgress?.(done, Math.max(done, this.statistics.countOf(index.collectionId))),
        ),
      indexLoaded: (index) => this.#indexLoaded(index),
    });
  }

  async #indexLoaded(index: IndexInfo): Promise<void> {
    await Promise.all(
      this.statistics.held.map((store) => store.context.searchIndexes.loaded(index)),
    );
  }

  #transact<Result>(change: (schema: SchemaEditor) => Promise<Result>): Promise<Result> {
    return this.#change(() => runSchemaChange({ store: this, env: this.#options.env }, {}, change));
  }

  /** Runs a schema change. This node must be the leader of shard 1. */
  async #change<Result>(change: (schema: SchemaChanges) => Promise<Result>): Promise<Result> {
    mustBePrimary(this.catalog());
    return await this.replaySchema(change);
  }

  async replaySchema<Result>(change: (schema: SchemaChanges) => Promise<Result>): Promise<Result> {
    this.#first.context.pipeline.mustLead();
    return await change(this.#schema);
  }

  get #stores(): readonly ShardStore[] {
    return [...this.#replicas.values()];
  }
}

/** Returns another view of the snapshot of a transaction. */
async function shareView(
  other: Transaction,
  options: TransactionOptions,
): Promise<DistributedView> {
  await other.pin();
  await other.validate();
  if (other.state !== 'open')
    throw themisError('TRANSACTION_ENDED', {
      message: 'the transaction that has the snapshot has ended',
    });
  return (other as StoreTransaction).transactionState.reads.view.share(options);
}
