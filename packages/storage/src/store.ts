import type { Value, ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { IndexProgress, SchemaChanges } from './catalog/schema-changes.ts';
import { decodeIdempotencyRecord, idempotencySuffix } from './changes/idempotency-records.ts';
import type {
  AlterableSpec,
  AnalyzerInfo,
  Catalog,
  CollectionInfo,
  CollectionSpec,
  GraphInfo,
  GraphOptions,
  GraphSpec,
  IndexInfo,
  IndexSpec,
  IndexStatistics,
  Migration,
} from './contract/catalog.ts';
import type { Store, StoreStats } from './contract/store.ts';
import type {
  IdempotencyRecord,
  PriorityLock,
  RowEncoder,
  RowEncoderOptions,
  Timestamp,
  Transaction,
  TransactionOptions,
} from './contract/transaction.ts';
import { isWholeRing } from './format/owned-ranges.ts';
import { expiredUpTo, formatTimestamp } from './format/timestamp.ts';
import type { Checkpointer } from './log/checkpoint.ts';
import type { StoreContext } from './log/context.ts';
import type { Participant } from './participant/participant.ts';
import { makeRowEncoder } from './transaction/bulk/row-encoder.ts';
import { waitUntil, type PriorityHolder } from './transaction/retry-priority.ts';
import { StoreTransaction } from './transaction/transaction.ts';

const lockPollMs = 20;

/** Implements `Store` for one shard by delegating to the components that `openMachine` creates. */
export class ShardStore implements Store {
  readonly context: StoreContext;

  readonly #checkpointer: Checkpointer;
  readonly participant: Participant;
  readonly schema: SchemaChanges;
  readonly fragments: Store['fragments'] = { shards: 1, runner: undefined };

  constructor(
    context: StoreContext,
    parts: {
      readonly schema: SchemaChanges;

      readonly checkpointer: Checkpointer;
      readonly participant: Participant;
    },
  ) {
    this.context = context;
    this.schema = parts.schema;

    this.#checkpointer = parts.checkpointer;
    this.participant = parts.participant;
  }

  catalog(): Catalog {
    return this.context.views.current.catalog;
  }

  get lastCommit(): Timestamp {
    return this.context.views.current.timestamp;
  }

  begin(options: TransactionOptions = {}): Transaction {
    this.context.pipeline.mustAcceptWork();
    if (options.asOf !== undefined) this.checkReadTimestamp(options.asOf);
    return new StoreTransaction(this.context, options);
  }

  beginSnapshot(options?: TransactionOptions): Promise<Transaction> {
    return Promise.resolve().then(() => this.begin(options));
  }

  syncCatalog(): undefined {
    return undefined;
  }

  async acquirePriority(
    conflicted: Transaction,
    before?: PriorityLock,
    signal?: () => AbortSignal | undefined,
  ): Promise<PriorityHolder> {
    const { footprint, awaitedLock } = conflicted as StoreTransaction;
    // The commit that caused the conflict may not be applied yet. Until it is, every retry would read the old state
    // and conflict again. For other shards, `Coordinator.acquirePriority` backs off instead.
    const { context } = this;
    const applying =
      isWholeRing(this.participant.owned) && context.visibleUpTo(context.clock.now());
    // A change of leader ends the wait too.
    if (applying) await waitUntil(signal)(applying.catch(() => undefined));
    if (awaitedLock !== undefined) {
      before?.end();
      await this.#unlocked(awaitedLock, signal?.());
      return this.context.retryPriority.take(footprint, undefined, waitUntil(signal));
    }
    const holder = before as PriorityHolder | undefined;
    return this.context.retryPriority.take(footprint, holder, waitUntil(signal));
  }

  /** Waits until no migration locks the collection. */
  async #unlocked(collectionId: number, signal: AbortSignal | undefined): Promise<void> {
    while (this.catalog().byId(collectionId)?.state === 'locked') {
      await this.context.env.timers.sleep(lockPollMs);
      signal?.throwIfAborted();
      this.context.pipeline.mustAcceptWork();
    }
  }

  /** @throws SNAPSHOT_IN_FUTURE, SNAPSHOT_TOO_OLD */
  checkReadTimestamp(readTimestamp: Timestamp): void {
    const { clock } = this.context;
    if (readTimestamp > clock.now())
      throw themisError('SNAPSHOT_IN_FUTURE', {
        message: `the timestamp ${formatTimestamp(readTimestamp)} is in the future`,
      });
    const start = this.context.retained.current.historyStart;
    if (readTimestamp < start)
      throw themisError('SNAPSHOT_TOO_OLD', {
        message: `history is kept from ${formatTimestamp(start)} on, but ${formatTimestamp(readTimestamp)} was requested`,
        details: { oldest: formatTimestamp(start) },
      });
    clock.observe(readTimestamp);
  }

  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo> {
    return this.schema.createCollection(namespace, spec, firstDocument);
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.schema.alterCollection(collection, change);
  }

  migrateCollection(collection: CollectionInfo, migration: Migration): Promise<CollectionInfo> {
    return this.schema.migrations.run(collection, migration);
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.schema.dropCollection(collection);
  }

  setColocated(namespace: string, isColocated: boolean): Promise<void> {
    return this.schema.setColocated(namespace, isColocated);
  }

  dropNamespace(namespace: string): Promise<void> {
    return this.schema.dropNamespace(namespace);
  }

  truncateCollection(collection: CollectionInfo): Promise<void> {
    return this.schema.truncateCollection(collection);
  }

  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: IndexProgress,
  ): Promise<IndexInfo> {
    return this.schema.createIndex(collection, spec, onProgress);
  }

  createGraph(namespace: string, spec: GraphSpec, options?: GraphOptions): Promise<GraphInfo> {
    return this.schema.createGraph(namespace, spec, options);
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

  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    return this.schema.dropIndex(collection, index);
  }

  rowEncoder(collection: CollectionInfo, options: RowEncoderOptions = {}): RowEncoder | undefined {
    return makeRowEncoder(this.context, collection, options);
  }

  approximateCount(collection: CollectionInfo): number {
    return this.context.counters.get(collection.id);
  }

  estimateSearch(index: IndexInfo, query: Value): number | undefined {
    return this.context.searchIndexes.estimate(index, query);
  }

  indexStatistics(index: IndexInfo): IndexStatistics {
    const inMemory = this.context.searchIndexes.statistics(index);
    if (inMemory !== undefined) return { entries: inMemory.entities, selectivity: 1, inMemory };
    return this.context.statistics.of(index);
  }

  async findIdempotencyRecord(key: string): Promise<IdempotencyRecord | undefined> {
    const { engine, keys, env, pipeline } = this.context;
    pipeline.mustBeAlive();
    const stored = await engine.get(keys.idempotencyRecord(idempotencySuffix(key)));
    if (stored === undefined) return undefined;
    const { fingerprint, body, timestamp, expires } = decodeIdempotencyRecord(stored);
    return expires > expiredUpTo(env.clock) ? { fingerprint, body, timestamp } : undefined;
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
    await this.context.splits.suspend();
    // A running index build fails at its next commit. The next leader resumes it.
    this.context.searchIndexes.stopWaitingForSpace();
    await this.schema.idle();
    await this.#checkpointer.close();
    this.participant.close();
    await this.context.searchIndexes.close();
    this.context.recentStates.clear();
    this.context.views.close();
    this.context.pages.close();
    this.context.recent.close();
  }
}

/** Returns the side of a shard's store that coordinators call. */
export function participantOf(store: Store): Participant {
  return (store as ShardStore).participant;
}

/** The ids of the transactions that hold locks on a replica. */
export function preparedOn(store: Store): readonly string[] {
  return (store as ShardStore).context.prepared.all.map(({ id }) => id);
}
