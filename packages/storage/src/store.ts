import type { Value, ValueObject } from '@themisdb/base';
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
} from './contract/catalog.ts';
import type {
  ChangesPage,
  ChangesRequest,
  ChangeToken,
  Store,
  StoreStats,
} from './contract/store.ts';
import type {
  RememberedAnswer,
  RowEncoder,
  RowEncoderOptions,
  Timestamp,
  Transaction,
  TransactionOptions,
  Turn,
} from './contract/transaction.ts';
import { themisError } from '@themisdb/protocol';
import { makeRowEncoder } from './bulk/row-encoder.ts';
import { belongsToCollection } from './catalog/definition.ts';
import type { SchemaChanges } from './catalog/schema-changes.ts';
import { answerPlace, decodeAnswer } from './changes/answers.ts';
import type { ChangeLog } from './changes/change-log.ts';
import type { StoreContext } from './context.ts';
import { buildIndex, type IndexProgress } from './index/build.ts';
import type { Checkpointer } from './log/checkpoint.ts';
import type { Participant } from './participant/participant.ts';
import { formatTimestamp } from './timestamp.ts';
import { waitUntil, type Holder } from './transaction/right-of-way.ts';
import { StoreTransaction } from './transaction/transaction.ts';

/** See the contract `Store`. This class joins the parts; `openStore` makes them. */
export class ShardStore implements Store {
  readonly context: StoreContext;
  readonly #changes: ChangeLog;
  readonly #checkpointer: Checkpointer;
  readonly participant: Participant;
  readonly schema: SchemaChanges;
  readonly #builds = new Map<number, Promise<IndexInfo>>();
  /** Fills an index over what is there; a store over several shards does it for all of them. */
  fillIndex: (index: IndexInfo, onProgress: IndexProgress | undefined) => Promise<void>;
  /** Resolves when a new resident index answers. INDEX_OVER_MEMORY. */
  indexLoaded: (index: IndexInfo) => Promise<void>;

  constructor(
    context: StoreContext,
    parts: {
      readonly schema: SchemaChanges;
      readonly changes: ChangeLog;
      readonly checkpointer: Checkpointer;
      readonly participant: Participant;
    },
  ) {
    this.context = context;
    this.schema = parts.schema;
    this.#changes = parts.changes;
    this.#checkpointer = parts.checkpointer;
    this.participant = parts.participant;
    const count = (id: number): number => context.counters.get(id);
    this.fillIndex = (index, onProgress) => buildIndex({ context, count }, index, onProgress);
    this.indexLoaded = (index) => context.residents.loaded(index);
  }

  catalog(): Catalog {
    return this.context.views.current.catalog;
  }

  get lastCommit(): Timestamp {
    return this.context.views.current.timestamp;
  }

  begin(options: TransactionOptions = {}): Transaction {
    this.context.pipeline.mustTakeMore();
    if (options.asOf !== undefined) this.checkMoment(options.asOf);
    return new StoreTransaction(this.context, options);
  }

  refresh(): undefined {
    return undefined;
  }

  awaitTurn(
    conflicted: Transaction,
    before?: Turn,
    signal?: () => AbortSignal | undefined,
  ): Promise<Turn> {
    const { footprint } = conflicted as StoreTransaction;
    const holder = before as Holder | undefined;
    return this.context.rightOfWay.take(footprint, holder, waitUntil(signal));
  }

  /** SNAPSHOT_IN_FUTURE, SNAPSHOT_TOO_OLD. */
  checkMoment(moment: Timestamp): void {
    const { clock } = this.context;
    if (moment > clock.now())
      throw themisError('SNAPSHOT_IN_FUTURE', {
        message: `the moment ${formatTimestamp(moment)} has not happened yet`,
      });
    const start = this.#checkpointer.historyStart;
    if (moment < start)
      throw themisError('SNAPSHOT_TOO_OLD', {
        message: `history is kept from ${formatTimestamp(start)} on; asked for was ${formatTimestamp(moment)}`,
        details: { oldest: formatTimestamp(start) },
      });
    clock.observe(moment);
  }

  createCollection(namespace: string, spec: CollectionSpec): Promise<CollectionInfo> {
    return this.schema.createCollection(namespace, spec);
  }

  async alterCollection(
    collection: CollectionInfo,
    change: AlterableSpec,
  ): Promise<CollectionInfo> {
    await this.schema.alterCollection(collection, change);
    for (const spec of this.schema.missingIndexes(collection))
      await this.createIndex(collection, spec);
    return this.context.views.current.catalog.byId(collection.id)!;
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.schema.dropCollection(collection);
  }

  truncateCollection(collection: CollectionInfo): Promise<void> {
    return this.schema.truncateCollection(collection);
  }

  async createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: IndexProgress,
  ): Promise<IndexInfo> {
    const index = await this.schema.addIndex(collection, spec);
    if (index.state === 'ready') return index;
    let build = this.#builds.get(index.id);
    if (build === undefined) {
      build = this.#build(index, onProgress).finally(() => this.#builds.delete(index.id));
      this.#builds.set(index.id, build);
    }
    return build;
  }

  async #build(index: IndexInfo, onProgress: IndexProgress | undefined): Promise<IndexInfo> {
    try {
      const { indexKinds } = this.context;
      if (indexKinds.checks(index) || !indexKinds.isResident(index))
        await this.fillIndex(index, onProgress);
      await this.indexLoaded(index);
      return await this.schema.finishIndex(index);
    } catch (error) {
      const collection = this.context.views.current.catalog.byId(index.collectionId);
      const isThere = collection?.indexes.some(({ id }) => id === index.id);
      // If this replica no longer leads, the next leader removes the unfinished index.
      if (isThere && this.context.pipeline.isLeading) await this.schema.dropIndex(index);
      throw error;
    }
  }

  createGraph(namespace: string, spec: GraphSpec): Promise<GraphInfo> {
    return this.schema.createGraph(namespace, spec);
  }

  dropGraph(namespace: string, name: string): Promise<void> {
    return this.schema.dropGraph(namespace, name);
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.schema.createAnalyzer(namespace, name, definition);
  }

  dropAnalyzer(namespace: string, name: string): Promise<void> {
    return this.schema.dropAnalyzer(namespace, name);
  }

  async dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    if (belongsToCollection(collection, index))
      throw themisError('INVALID_INDEX', {
        message: `index "${index.name}" belongs to collection "${collection.name}" and cannot be dropped`,
      });
    await this.schema.dropIndex(index);
  }

  rowEncoder(collection: CollectionInfo, options: RowEncoderOptions = {}): RowEncoder | undefined {
    return makeRowEncoder(this.context, collection, options);
  }

  approximateCount(collection: CollectionInfo): number {
    return this.context.counters.get(collection.id);
  }

  estimateSearch(index: IndexInfo, query: Value): number | undefined {
    return this.context.residents.estimate(index, query);
  }

  indexStatistics(index: IndexInfo): IndexStatistics {
    const resident = this.context.residents.statistics(index);
    if (resident !== undefined) return { entries: resident.entities, selectivity: 1, resident };
    return this.context.statistics.of(index);
  }

  async findAnswer(key: string): Promise<RememberedAnswer | undefined> {
    const { engine, keys, clock, pipeline } = this.context;
    pipeline.mustBeAlive();
    const stored = await engine.get(keys.answer(answerPlace(key)));
    if (stored === undefined) return undefined;
    const { fingerprint, body, timestamp, expires } = decodeAnswer(stored);
    return expires > clock.now() ? { fingerprint, body, timestamp } : undefined;
  }

  readChanges(request: ChangesRequest): Promise<ChangesPage> {
    return this.#changes.read(request);
  }

  waitForChange(token: ChangeToken, signal: AbortSignal): Promise<void> {
    return this.#changes.wait(token, signal);
  }

  /** The timestamp of the last command that changed entities. */
  get lastChange(): Timestamp {
    return this.#changes.last.timestamp;
  }

  changesEnd(): ChangeToken {
    return this.#changes.end();
  }

  hasReached(token: ChangeToken): boolean {
    return this.#changes.hasReached(token);
  }

  stats(): StoreStats {
    const { pipeline, views, conflicts } = this.context;
    return {
      commits: pipeline.commits,
      conflicts,
      transactionsOpen: views.openCount,
      appliedIndex: views.current.index,
      flushedIndex: this.#checkpointer.flushedIndex,
    };
  }

  checkpoint(): Promise<void> {
    return this.#checkpointer.run();
  }

  async close(): Promise<void> {
    await this.context.sealer.close();
    await this.context.pipeline.close();
    // A build under way was refused its next commit; what it left is removed at the next opening.
    await Promise.allSettled(this.#builds.values());
    await this.#checkpointer.close();
    this.#changes.close();
    await this.context.residents.close();
    this.context.views.close();
    this.context.pages.close();
  }
}
