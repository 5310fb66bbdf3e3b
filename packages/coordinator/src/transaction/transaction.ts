import { allOrFirstError, rejecting, type Awaitable, type Lease } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { ringRangeOfPrefix, type TokenRange } from '@themisdb/sharding';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import { beingChanged } from '@themisdb/storage/catalog';
import { idempotencySuffix } from '@themisdb/storage/changes';
import {
  idempotencyToken,
  type LockMode,
  type TransactionLocks,
  type TransactionSchema,
  type WaitPolicy,
  type LockIntent,
  type TransactionCode,
  keyText,
  type CommandSnapshot,
  type IdempotencyRecord,
  type Savepoint,
  type StatementOptions,
  type Timestamp,
  type Transaction,
  type Writer,
  type TableReader,
  type TableWriter,
  type TransactionConstraints,
  validatedError,
} from '@themisdb/storage';
import { type KeyText } from '@themisdb/storage/format';
import { mustBeUnused, findIdempotencyRecord } from './idempotency.ts';
import type { LockModes } from '@themisdb/storage/commit';
import { TransactionState } from './state.ts';
import { TransactionWriter } from './write/writer.ts';
import { keepNetChanges } from './bulk/net-changes.ts';
import { VisibleWrites } from './command-snapshot.ts';
import { StoreTableReader } from './table-reader.ts';
import { StoreTableWriter, type WritingTransaction } from './table-writer.ts';
import { awaitTables } from '../locks/await-tables.ts';

/** Implements `Transaction` by delegating to the read, write and commit paths. */
export class StoreTransaction implements WritingTransaction {
  declare readonly locks?: TransactionLocks | undefined;
  declare readonly schema?: TransactionSchema | undefined;
  readonly snapshot: VisibleWrites | undefined;
  readonly #state: TransactionState;
  #writerMade: TransactionWriter | undefined;

  constructor(state: TransactionState, snapshot?: VisibleWrites) {
    this.#state = state;
    this.snapshot = snapshot;
  }

  get readTimestamp(): Timestamp {
    return this.#state.reads.asOf ?? this.#state.reads.view.timestamp;
  }

  get provisionalVersion(): Timestamp {
    return this.#state.cell.version;
  }

  get catalog(): Catalog {
    return this.#state.catalog;
  }

  get readOnly(): boolean {
    return this.#state.readOnly;
  }

  get indexesReadable(): boolean {
    return this.#state.reads.asOf === undefined;
  }

  get state(): 'open' | 'committed' | 'rolled-back' {
    const { status } = this.#state;
    return status === 'committing' ? 'open' : status;
  }

  get constraints(): TransactionConstraints {
    return this.#state.writes.constraints;
  }

  get code(): TransactionCode {
    return this.rowWriter.code;
  }

  get writes(): number {
    return this.#state.writesIfAny?.count ?? 0;
  }

  reader(table: CollectionInfo): TableReader {
    return new StoreTableReader(this.#state, table, this.snapshot);
  }

  writer(table: CollectionInfo): TableWriter {
    return new StoreTableWriter(this.#state, table, this);
  }

  validate(): Promise<void> | undefined {
    const state = this.#state;
    if (state.status !== 'open') return undefined;
    if (!state.hasAwaitedRows) return state.reads.view.validate();
    return this.awaitRows(state.statements.takeAwaited()!).then(() => this.validate());
  }

  protected async awaitRows(rows: ReadonlyMap<KeyText, LockModes>): Promise<void> {
    await this.#state.deps.retries.mustNotBeLocked(this.#state, rows);
  }

  pin(ringRanges?: readonly TokenRange[]): Promise<void> | undefined {
    this.#state.mustBeOpen();
    const { namespace, ringRange } = this.#state.options;
    const isColocated = namespace !== undefined && this.catalog.isColocated(namespace);
    return this.#state.reads.view.pin(
      ringRanges ?? (isColocated ? [ringRangeOfPrefix(namespace)] : ringRange && [ringRange]),
    );
  }

  get isDistributed(): boolean {
    return this.#state.reads.view.isDistributed;
  }

  useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void {
    this.#state.reads.view.useDefinitions(collections, mustCheck);
  }

  refreshCatalog(): void {
    const { reads, hasWrites, writesIfAny } = this.#state;
    reads.view.refreshCatalog(hasWrites || writesIfAny?.points !== undefined);
  }

  statement<Result>(options: StatementOptions, work: () => Awaitable<Result>): Awaitable<Result> {
    const waiting = options.writes && awaitTables(this.#state, options.writes);
    const writer = this.rowWriter;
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

  savepoint(): Savepoint {
    this.#state.mustBeOpen();
    return this.#state.writes.savepoint();
  }

  lockRow(collection: CollectionInfo, uuid: Uuid, _mode: LockMode, _policy: WaitPolicy): void {
    const state = this.#state;
    if (!state.readOnly) state.reads.guard(keyText(state.recordKey(collection, uuid)));
  }

  lockAndFetch(_collection: CollectionInfo, _uuid: Uuid, _intent: LockIntent): Awaitable<void> {}

  mustSeeCommitted(): void {}

  isSkipped(_collection: CollectionInfo, _uuid: Uuid, _mode: LockMode): boolean {
    return false;
  }

  findIdempotencyRecord(key: string): Awaitable<IdempotencyRecord | undefined> {
    return rejecting(() => {
      this.#state.mustBeOpen();
      this.#state.preferredToken = idempotencyToken(key);
      return findIdempotencyRecord(this.#state, key);
    });
  }

  putIdempotencyRecord(key: string, idempotencyRecord: IdempotencyRecord): void {
    this.#state.mustBeOpen();
    idempotencySuffix(key);
    this.#state.writes.putIdempotencyRecord(key, idempotencyRecord);
  }

  async commit(): Promise<Timestamp> {
    const state = this.#state;
    if (state.writesIfAny?.violations !== undefined) await this.#checkDeferred();
    if (state.hasAwaitedRows) await this.validate();
    if (state.hasLayers) await this.#keepNetChanges();
    state.mustBeOpen();
    if (state.awaitedLock !== undefined) {
      // Fail the commit, because a batch operation may have reported the lock conflict only as the
      // error of one item.
      state.end('rolled-back');
      throw beingChanged(state.catalog.byId(state.awaitedLock)!);
    }
    if (this.isEmpty) {
      const validating = state.reads.view.validate();
      if (validating !== undefined) return this.#commitReads(validating);
      state.end('committed');
      return this.readTimestamp;
    }
    state.reads.validateAtCommit(state.reads);
    state.reads.guardConstraintReads();
    state.beginCommit();
    try {
      if (state.writes.points !== undefined) await state.writes.points.encode(state.deps.env);
      const checking = this.mustHaveUnusedKeys({ isViewNew: false });
      if (checking instanceof Promise) await checking;
      // A transaction with priority may be waiting for the row locks of this one.
      const yielding = this.locks === undefined && state.deps.retries.yieldToPriority(state);
      if (yielding) await yielding;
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
    if (state.writes.idempotencyRecords.size === 0) return undefined;
    return allOrFirstError(
      [...state.writes.idempotencyRecords].map(([key, record]) =>
        !isViewNew && state.writes.unusedKeys.has(key)
          ? undefined
          : mustBeUnused(state, key, record),
      ),
    );
  }

  chargeTo(memory: Lease): void {
    this.#state.chargeTo(memory);
  }

  writeAs(writer: Writer): void {
    this.#state.origin.writer = writer;
  }

  get transactionState(): TransactionState {
    return this.#state;
  }

  rollback(): void {
    if (this.#state.status === 'open') this.#state.end('rolled-back');
  }

  /** Whether the commit has nothing to write. */
  protected get isEmpty(): boolean {
    return this.#state.writesIfAny?.isEmpty ?? true;
  }

  /** Sends the writes to the shards, and returns their version. */
  protected send(): Promise<Timestamp> {
    const { committer, retries } = this.#state.deps;
    const grants = retries.holderOf(this.#state)?.grants;
    return committer.commit(this.#state, grants && { grants, isPessimistic: false });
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
    state.beginCommit();
    try {
      await validating;
    } catch (error) {
      state.end('rolled-back');
      throw error;
    }
    state.end('committed');
    return this.readTimestamp;
  }

  get rowWriter(): TransactionWriter {
    return (this.#writerMade ??= new TransactionWriter(this.#state, this));
  }
}

/** A transaction whose reads see a snapshot. It shares the state of the whole one, and leaves writes, locks and the end to it. */
class SnapshotView extends StoreTransaction {
  override readonly locks: TransactionLocks | undefined;
  override readonly schema: TransactionSchema | undefined;
  readonly #whole: StoreTransaction;

  constructor(whole: StoreTransaction, snapshot: VisibleWrites) {
    super(whole.transactionState, snapshot);
    this.locks = whole.locks;
    this.schema = whole.schema;
    this.#whole = whole;
  }

  override get rowWriter(): TransactionWriter {
    return this.#whole.rowWriter;
  }

  override at(snapshot: CommandSnapshot | undefined): Transaction {
    return this.#whole.at(snapshot);
  }

  override writer(table: CollectionInfo): TableWriter {
    return this.#whole.writer(table);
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
