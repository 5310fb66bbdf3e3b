import { packRuns } from '@themisdb/kv';
import {
  allOrFirstError,
  rejecting,
  type Awaitable,
  type Lease,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { ringRangeOfPrefix, type TokenRange } from '@themisdb/sharding';
import type { Catalog, CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { beingChanged } from '../catalog/migrations.ts';
import { idempotencySuffix, idempotencyToken } from '../changes/idempotency-records.ts';
import type { EdgeLists, EdgeRequest, LinkValueOf } from '../contract/adjacency.ts';
import type {
  LockMode,
  TransactionLocks,
  TransactionSchema,
  WaitPolicy,
  LockIntent,
} from '../contract/locks.ts';
import type { TransactionCode } from '../contract/stored-code.ts';
import { keyText, ownedPrefixBytes, type KeyText } from '../format/keys.ts';
import type { SearchHit, SearchRequest } from '../contract/search-index.ts';
import type {
  PointRange,
  Points,
  PointsOrTotals,
  PointTotals,
  SeriesWrite,
  SeriesWritten,
} from '../contract/series.ts';
import {
  type BatchOptions,
  type CommandSnapshot,
  type EncodedRows,
  type FragmentReads,
  type IdempotencyRecord,
  type IndexEntry,
  type IndexRange,
  type InsertOptions,
  type NodeRows,
  type PutOptions,
  type RefusedRow,
  type RowLoader,
  type Savepoint,
  type ScanRequest,
  type StatementOptions,
  type StoredRecord,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
  type WriteOptions,
  type Writer,
  type WriteResult,
} from '../contract/transaction.ts';
import { mustBeUnused, findIdempotencyRecord } from './idempotency.ts';
import type { TransactionContext } from './context.ts';
import { footprintOf, writesInto, type Footprint } from '../commit/footprint.ts';
import type { LockModes } from '../commit/lock-modes.ts';
import { modeOfAssignment } from '../commit/row-lock-modes.ts';
import { readPoints, readTotals } from './read-points.ts';
import { readCollectionVersion } from './reader.ts';
import { readEdges } from './edges.ts';
import { runOnShards } from './fragments.ts';
import { measureIndex, searchIndex } from './search.ts';
import { TransactionState } from './state.ts';
import { TransactionWriter } from './write/writer.ts';
import * as asOf from './as-of.ts';
import * as reader from './reader.ts';
import type { TransactionConstraints } from '../contract/constraints.ts';
import { validatedError } from './run.ts';
import { BulkLoader, partOf } from './bulk/loader.ts';
import { keepNetChanges } from './bulk/net-changes.ts';
import type { LoadOptions, RunContent } from '../contract/loader.ts';
import { regions, sentFileBytes } from '../format/regions.ts';
import { scanColumns } from './read-columns.ts';
import type { ColumnPath } from '../contract/columns.ts';
import { VisibleWrites } from './command-snapshot.ts';
import { makeRoom } from './bulk/stage-writes.ts';
import { allowsLoads } from '../contract/rules.ts';

/** Implements `Transaction` by delegating to the read, write and commit paths. */
export class StoreTransaction implements Transaction {
  declare readonly locks?: TransactionLocks | undefined;
  declare readonly schema?: TransactionSchema | undefined;
  readonly snapshot: VisibleWrites | undefined;
  readonly #state: TransactionState;
  #writerMade: TransactionWriter | undefined;

  /** @param state Given only for another view of an existing transaction. */
  constructor(
    context: TransactionContext,
    options: TransactionOptions,
    state?: TransactionState,
    snapshot?: VisibleWrites,
  ) {
    this.#state = state ?? new TransactionState(context, options);
    this.snapshot = snapshot;
  }

  get readTimestamp(): Timestamp {
    return this.#state.asOf ?? this.#state.view.timestamp;
  }

  get provisionalVersion(): Timestamp {
    return this.#state.cell.version;
  }

  get catalog(): Catalog {
    return this.#state.view.catalog;
  }

  get readOnly(): boolean {
    return this.#state.readOnly;
  }

  get indexesReadable(): boolean {
    return this.#state.asOf === undefined;
  }

  get state(): 'open' | 'committed' | 'rolled-back' {
    const { status } = this.#state;
    return status === 'committing' ? 'open' : status;
  }

  get constraints(): TransactionConstraints {
    return this.#state.constraints;
  }

  get code(): TransactionCode {
    return this.writer.code;
  }

  get writes(): number {
    return this.#state.writes;
  }

  get(collection: CollectionInfo, uuid: Uuid): Awaitable<StoredRecord | undefined> {
    try {
      this.#state.mustBeOpen();
      return this.#state.asOf === undefined
        ? reader.readRecord(this.#state, collection, uuid, this.snapshot)
        : asOf.readRecord(this.#state, collection, uuid);
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  getMany(
    collection: CollectionInfo,
    uuids: readonly Uuid[],
  ): Awaitable<(StoredRecord | undefined)[]> {
    return rejecting(() => {
      this.#state.mustBeOpen();
      return this.#state.asOf === undefined
        ? reader.readRecords(this.#state, collection, uuids, this.snapshot)
        : Promise.all(uuids.map((uuid) => asOf.readRecord(this.#state, collection, uuid)));
    });
  }

  async prefetch(collection: CollectionInfo, uuids: readonly Uuid[]): Promise<number> {
    const records = await this.at(undefined).getMany(collection, uuids);
    return records.reduce((bytes, record) => bytes + (record?.byteLength ?? 0), 0);
  }

  scan(
    collection: CollectionInfo,
    request: ScanRequest = {},
  ): AsyncIterableIterator<StoredRecord[]> {
    this.#state.mustBeOpen();
    return this.#state.asOf === undefined
      ? reader.scanRecords(this.#state, collection, request, this.snapshot)
      : asOf.scanRecords(this.#state, collection, request);
  }

  scanColumns(
    collection: CollectionInfo,
    paths: readonly ColumnPath[],
  ): ReturnType<Transaction['scanColumns']> {
    return scanColumns(this.#state, collection, paths, this.snapshot);
  }

  scanIndex(
    _collection: CollectionInfo,
    index: IndexInfo,
    range: IndexRange,
    request: ScanRequest = {},
  ): AsyncIterableIterator<IndexEntry[]> {
    this.#state.mustBeOpen();
    return reader.scanEntries(this.#state, index, range, request, this.snapshot);
  }

  async edges(
    collection: CollectionInfo,
    request: EdgeRequest,
    valueOf?: LinkValueOf,
  ): Promise<EdgeLists> {
    this.#state.mustBeOpen();
    return this.indexesReadable
      ? readEdges(this.#state, collection, request, valueOf, this.snapshot)
      : [];
  }

  search(
    collection: CollectionInfo,
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    this.#state.mustBeOpen();
    return searchIndex(this.#state, collection, index, request, this.snapshot);
  }

  measure(
    collection: CollectionInfo,
    index: IndexInfo,
    query: Value,
    among?: ReadonlySet<Uuid>,
  ): AsyncGenerator<void, readonly number[], void> {
    this.#state.mustBeOpen();
    return measureIndex(this.#state, collection, index, query, this.snapshot, among);
  }

  runOnShards(
    collection: CollectionInfo,
    fragment: Value,
    reads: FragmentReads = {},
  ): Promise<readonly NodeRows[] | undefined> {
    return runOnShards(this.#state, collection, fragment, reads, this.snapshot);
  }

  validate(): Promise<void> | undefined {
    const state = this.#state;
    if (state.status !== 'open') return undefined;
    const { awaited } = state.statements;
    if (awaited === undefined) return state.view.validate?.();
    state.statements.awaited = undefined;
    return this.awaitRows(awaited).then(() => this.validate());
  }

  chooseRow(collection: CollectionInfo, uuid: Uuid, assigned: readonly string[] | undefined): void {
    const state = this.#state;
    state.statements.choose(
      state.placeOf(collection, uuid).text,
      modeOfAssignment(collection, assigned),
    );
  }

  noteConflictingRow(collection: CollectionInfo, uuid: Uuid, document?: ValueObject): void {
    const state = this.#state;
    const key = state.recordKey(collection, uuid);
    state.statements.noteConflictingRow(keyText(key));
    if (document === undefined || collection.encryption !== undefined) return;
    for (const index of collection.indexes.filter(({ unique }) => unique)) {
      const encoder = state.context.encoderOf(index);
      for (const entry of encoder.entriesOf(document, key.subarray(ownedPrefixBytes)))
        state.statements.noteConflictingRow(keyText(encoder.claimOf(entry.key).key));
    }
  }

  protected async awaitRows(rows: ReadonlyMap<KeyText, LockModes>): Promise<void> {
    await this.#state.context.mustNotBeLocked?.(this.#state, rows);
  }

  pin(ringRanges?: readonly TokenRange[]): Promise<void> | undefined {
    this.#state.mustBeOpen();
    const { namespace, ringRange } = this.#state.options;
    const isColocated = namespace !== undefined && this.catalog.isColocated(namespace);
    return this.#state.view.pin?.(
      ringRanges ?? (isColocated ? [ringRangeOfPrefix(namespace)] : ringRange && [ringRange]),
    );
  }

  get isDistributed(): boolean {
    return this.#state.view.isDistributed === true;
  }

  useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void {
    this.#state.view.useDefinitions?.(collections, mustCheck);
  }

  refreshCatalog(): void {
    this.#state.view.refreshCatalog?.(this.#state.hasWrites || this.#state.points !== undefined);
  }

  async count(collection: CollectionInfo): Promise<number> {
    this.#state.mustBeOpen();
    return this.#state.asOf === undefined
      ? reader.countRecords(this.#state, collection, this.snapshot)
      : asOf.countRecords(this.#state, collection);
  }

  async collectionVersion(collection: CollectionInfo): Promise<string | undefined> {
    this.#state.mustBeOpen();
    return readCollectionVersion(this.#state, collection);
  }

  insert(
    collection: CollectionInfo,
    document: ValueObject,
    options?: InsertOptions,
  ): Awaitable<WriteResult> {
    return rejecting(() => this.writer.insert(collection, document, options));
  }

  insertMany(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
    options?: BatchOptions,
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    return this.writer.insertMany(collection, documents, options);
  }

  insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    return this.writer.insertRows(rows);
  }

  beginLoad(collection: CollectionInfo, options: LoadOptions = {}): RowLoader {
    const writer = this.writer;
    return new BulkLoader(
      { state: this.#state, transaction: this.at(undefined), writer },
      writer.current(collection),
      options,
    );
  }

  makeRoom(collection: CollectionInfo): Promise<void> | undefined {
    return makeRoom(this.#state, collection);
  }

  async *scanRuns(
    collection: CollectionInfo,
    content: RunContent,
    ringRanges?: ScanRequest['ringRanges'],
  ): AsyncIterable<Uint8Array> {
    const { context, view } = this.#state;
    this.#state.mustBeOpen();
    const { space, owner } = partOf(collection, content);
    for (const blocks of await context.bulk!.scanRegion(
      view,
      collection.id,
      context.keys.owned(space, owner),
      ringRanges,
    ))
      for await (const { file } of packRuns(blocks, regions, sentFileBytes(context.limits))) {
        yield file;
        this.#state.mustBeOpen();
      }
  }

  put(
    collection: CollectionInfo,
    document: ValueObject,
    options?: PutOptions,
  ): Awaitable<WriteResult> {
    return rejecting(() => this.writer.put(collection, document, options));
  }

  replace(
    collection: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    return rejecting(() => this.writer.replace(collection, uuid, document, options));
  }

  update(
    collection: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    return rejecting(() => this.writer.update(collection, uuid, patch, options));
  }

  remove(collection: CollectionInfo, uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    return rejecting(() => this.writer.remove(collection, uuid, options));
  }

  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    const waiting =
      options.writes && this.#state.context.awaitTables?.(this.#state, options.writes);
    const { writer } = this;
    return waiting === undefined
      ? writer.statement(options, work)
      : waiting.then((writer.statement<Result>).bind(writer, options, work));
  }

  openSnapshot(): CommandSnapshot {
    return new VisibleWrites(this.#state);
  }

  at(snapshot: CommandSnapshot | undefined): Transaction {
    return snapshot === undefined ? this : new SnapshotView(this, snapshot as VisibleWrites);
  }

  canLoad(collection: CollectionInfo, hasDefaults?: boolean): boolean {
    return (
      collection.model !== 'timeseries' && allowsLoads(this.#state.rulesOf(collection), hasDefaults)
    );
  }

  savepoint(): Savepoint {
    const state = this.#state;
    state.mustBeOpen();
    const points = state.points?.copy();
    const { rollback, release } = state.savepoint();
    return {
      release,
      rollback() {
        state.mustBeOpen();
        rollback();
        state.points = points?.copy();
      },
    };
  }

  lockRow(collection: CollectionInfo, uuid: Uuid, _mode: LockMode, _policy: WaitPolicy): void {
    const state = this.#state;
    if (!state.readOnly) state.guards.add(keyText(state.recordKey(collection, uuid)));
  }

  lockByKey(_collection: CollectionInfo, _uuid: Uuid, _intent: LockIntent): Awaitable<void> {}

  mustSeeCommitted(): void {}

  isSkipped(_collection: CollectionInfo, _uuid: Uuid, _mode: LockMode): boolean {
    return false;
  }

  putPoints(collection: CollectionInfo, series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    return this.writer.putPoints(collection, series);
  }

  readPoints(
    collection: CollectionInfo,
    series: Uuid,
    range: PointRange = {},
  ): AsyncIterableIterator<Points> {
    return readPoints(this.#state, collection, series, range, this.snapshot);
  }

  readTotals(
    collection: CollectionInfo,
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals> {
    return readTotals(this.#state, collection, series, range, suffices, this.snapshot);
  }

  removePoints(
    collection: CollectionInfo,
    points: readonly Value[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    return this.writer.removePoints(collection, points);
  }

  findIdempotencyRecord(key: string): Awaitable<IdempotencyRecord | undefined> {
    return rejecting(() => {
      this.#state.mustBeOpen();
      if (this.#state.view.shardOf !== undefined)
        this.#state.preferredToken = idempotencyToken(key);
      return findIdempotencyRecord(this.#state, key);
    });
  }

  putIdempotencyRecord(key: string, idempotencyRecord: IdempotencyRecord): void {
    this.#state.mustBeOpen();
    idempotencySuffix(key);
    this.#state.idempotencyRecords.set(key, idempotencyRecord);
  }

  async commit(): Promise<Timestamp> {
    const state = this.#state;
    if (state.violations !== undefined) await this.#checkDeferred();
    if (state.statements.awaited !== undefined) await this.validate();
    if (state.hasLayers) await this.#keepNetChanges();
    state.mustBeOpen();
    if (state.awaitedLock !== undefined) {
      // Fail the commit, because a batch operation may have reported the lock conflict only as the
      // error of one item.
      state.end('rolled-back');
      throw beingChanged(state.view.catalog.byId(state.awaitedLock)!);
    }
    state.reads ??= state.constraintReads;
    if (this.isEmpty) {
      const validating = state.view.validate?.();
      if (validating !== undefined) return this.#commitReads(validating);
      state.end('committed');
      return this.readTimestamp;
    }
    state.guardConstraintReads();
    state.status = 'committing';
    try {
      if (state.points !== undefined) await state.points.encode(state.context.env);
      const checking = this.mustHaveUnusedKeys({ isViewNew: false });
      if (checking instanceof Promise) await checking;
      const { retryPriority, keys } = state.context;
      // A transaction with priority may be waiting for the row locks of this one.
      if (retryPriority.isTaken && (state.priorityLock ?? this.locks) === undefined) {
        await retryPriority.waitForPriorityLocks(
          (footprint) => writesInto(state, keys, footprint),
          state.waitFor,
        );
      }
      const timestamp = await this.send();
      state.cell.version = timestamp;
      state.end('committed');
      return timestamp;
    } catch (error) {
      state.end('rolled-back');
      throw error;
    }
  }

  /**
   * Checks that the present view has no record under an idempotency key of this transaction. The commit validates that.
   * @param isViewNew Whether the keys that were found unused before must be looked up again.
   */
  protected mustHaveUnusedKeys({ isViewNew }: { readonly isViewNew: boolean }): Awaitable<void> {
    const state = this.#state;
    if (state.idempotencyRecords.size === 0) return undefined;
    return allOrFirstError(
      [...state.idempotencyRecords].map(([key, record]) =>
        !isViewNew && state.unusedKeys.has(key) ? undefined : mustBeUnused(state, key, record),
      ),
    );
  }

  /** The keys for which a retry needs priority. */
  get footprint(): Footprint {
    return footprintOf(this.#state, this.#state.context.keys);
  }

  chargeTo(memory: Lease): void {
    if (this.#state.status === 'open') this.#state.memory ??= memory;
  }

  writeAs(writer: Writer): void {
    this.#state.origin.writer = writer;
  }

  get transactionState(): TransactionState {
    return this.#state;
  }

  /** The id of the locked collection for which a retry has to wait, if any. */
  get awaitedLock(): number | undefined {
    return this.#state.awaitedLock;
  }

  rollback(): void {
    if (this.#state.status === 'open') this.#state.end('rolled-back');
  }

  /** Whether the commit has nothing to write. */
  protected get isEmpty(): boolean {
    const { hasWrites, points, idempotencyRecords } = this.#state;
    return !hasWrites && points === undefined && idempotencyRecords.size === 0;
  }

  /** Sends the writes to the shards, and returns their version. */
  protected send(): Promise<Timestamp> {
    return this.#state.context.commit(this.#state);
  }

  async #checkDeferred(): Promise<void> {
    const check = (): Promise<void> => this.constraints.check('all');
    this.#state.mustBeOpen();
    try {
      await (this.locks === undefined ? check() : this.locks.runStatement(check, {}));
    } catch (error) {
      throw await validatedError(this, error).finally(() => this.rollback());
    }
  }

  async #keepNetChanges(): Promise<void> {
    try {
      await keepNetChanges(this.#state);
    } catch (error) {
      this.rollback();
      throw error;
    }
  }

  async #commitReads(validating: Promise<void>): Promise<Timestamp> {
    const state = this.#state;
    state.status = 'committing';
    try {
      await validating;
    } catch (error) {
      state.end('rolled-back');
      throw error;
    }
    state.end('committed');
    return this.readTimestamp;
  }

  get writer(): TransactionWriter {
    return (this.#writerMade ??= new TransactionWriter(this.#state, this));
  }
}

/** A transaction whose reads see a snapshot. It shares the state of the whole one, and leaves writes, locks and the end to it. */
class SnapshotView extends StoreTransaction {
  override readonly locks: TransactionLocks | undefined;
  override readonly schema: TransactionSchema | undefined;
  readonly #whole: StoreTransaction;

  constructor(whole: StoreTransaction, snapshot: VisibleWrites) {
    const state = whole.transactionState;
    super(state.context, state.options, state, snapshot);
    this.locks = whole.locks;
    this.schema = whole.schema;
    this.#whole = whole;
  }

  override get writer(): TransactionWriter {
    return this.#whole.writer;
  }

  override at(snapshot: CommandSnapshot | undefined): Transaction {
    return this.#whole.at(snapshot);
  }

  override lockRow(
    collection: CollectionInfo,
    uuid: Uuid,
    mode: LockMode,
    policy: WaitPolicy,
  ): void {
    this.#whole.lockRow(collection, uuid, mode, policy);
  }

  override lockByKey(collection: CollectionInfo, uuid: Uuid, intent: LockIntent): Awaitable<void> {
    return this.#whole.lockByKey(collection, uuid, intent);
  }

  override isSkipped(collection: CollectionInfo, uuid: Uuid, mode: LockMode): boolean {
    return this.#whole.isSkipped(collection, uuid, mode);
  }

  override mustSeeCommitted(): void {
    this.#whole.mustSeeCommitted();
  }

  override validate(): Promise<void> | undefined {
    return this.#whole.validate();
  }

  override savepoint(): Savepoint {
    return this.#whole.savepoint();
  }

  override commit(): Promise<Timestamp> {
    return this.#whole.commit();
  }

  override rollback(): void {
    this.#whole.rollback();
  }
}
