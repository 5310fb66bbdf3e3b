import { preciseNowMs, rejecting, type Awaitable, type Account } from '@themisdb/base';
import { type TokenRange } from '@themisdb/sharding';
import { rangeOfNamespace, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { beingChanged } from '@themisdb/storage/catalog';
import { idempotencySuffix } from '@themisdb/storage/changes';
import {
  keyText,
  idempotencyToken,
  type TransactionLocks,
  type TransactionSchema,
  type TransactionCode,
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
  type WriterSight,
  type Payer,
} from '@themisdb/storage';
import { mustHaveUnusedKeys, findIdempotencyRecord } from './idempotency.ts';
import type { TransactionState } from './state.ts';
import { TransactionWriter } from './write/writer.ts';
import { hasLongCommit, shortenCommit } from './bulk/stage-writes.ts';
import { keepNetChanges } from './bulk/net-changes.ts';
import { VisibleWrites } from './command-snapshot.ts';
import { StoreTableReader } from './table-reader.ts';
import { StoreTableWriter } from './table-writer.ts';
import { awaitTables } from './locks/await-tables.ts';
import type { LockHolder } from '../locks/lock-holder.ts';
import { lockedKeyOf } from '../locks/row-locks.ts';
import { PessimisticLocks } from './locks/pessimistic-locks.ts';
import { type Uuid } from '@themisdb/protocol';

/**
 * A transaction over all shards. It is optimistic, unless it has `locks`.
 *
 * | Part | Where |
 * |---|---|
 * | Reads of its view, merged with its own writes | `reader`, and `ReadState` |
 * | Writes, which are buffered until the commit | `writer`, and `WriteState` |
 * | Statements, with their triggers and deferred checks | `statement`, and `StatementState` |
 * | Locks, and the repetition of a statement after a wait | `PessimisticLocks` |
 * | The waits between the attempts of an optimistic transaction | `RetryWaits` |
 *
 * This class is only a handle. All handles of a transaction share one `TransactionState`, and differ in the command snapshot
 * that they give to their readers; see `at`.
 */
export class StoreTransaction implements Transaction {
  readonly snapshot: VisibleWrites | undefined;
  readonly #state: TransactionState;
  /** The handle without a snapshot. */
  readonly #whole: StoreTransaction;
  #rowWriter: TransactionWriter | undefined;

  /** @param at Given only for a further handle of a transaction. */
  constructor(
    state: TransactionState,
    at?: { readonly whole: StoreTransaction; readonly snapshot: VisibleWrites },
  ) {
    this.#state = state;
    this.#whole = at?.whole ?? this;
    this.snapshot = at?.snapshot;
    const { lockSession } = state.options;
    if (at === undefined && lockSession !== undefined) this.#beginLocking(lockSession);
  }

  get locks(): TransactionLocks | undefined {
    return this.#state.locks;
  }

  get schema(): TransactionSchema | undefined {
    return this.#state.locks?.schema;
  }

  escalate(lockSession: string): void {
    const state = this.#state;
    if (state.locks !== undefined || state.readOnly) return;
    state.mustBeOpen();
    this.#beginLocking(lockSession);
  }

  #beginLocking(lockSession: string): void {
    const state = this.#state;
    state.locks = new PessimisticLocks(this.#whole, state, lockSession);
    state.heldTables = state.locks.rows;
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

  get onHiddenClock(): Transaction['onHiddenClock'] {
    return this.#state.reads.onHiddenClock;
  }

  mayHaveRewritten(table: CollectionInfo, uuid: Uuid): boolean {
    const state = this.#state;
    const { parts } = state.writes.buffer.records.get(keyText(state.recordKey(table, uuid))) ?? {};
    return parts === undefined || parts.before !== parts.committed;
  }

  get readFilters(): Transaction['readFilters'] {
    const { filtered } = this.#state.reads;
    return filtered?.isDiscarded === false ? filtered : undefined;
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
    return new StoreTableWriter(this.#state, table, this.#whole);
  }

  validate(): Promise<void> | undefined {
    const state = this.#state;
    if (state.status !== 'open') return undefined;
    // An error, or a result without writes, can depend on a locking read too. No commit will take its locks.
    const requested = state.requestedRows;
    if (requested !== undefined && state.options.attempt !== undefined)
      state.statements.awaitAll(requested);
    return this.#awaitRowsAndValidate();
  }

  confirmReads(): Promise<void> | undefined {
    return this.#state.status === 'open' ? this.#state.reads.view.confirmReads() : undefined;
  }

  #awaitRowsAndValidate(): Promise<void> | undefined {
    const state = this.#state;
    if (state.status !== 'open') return undefined;
    if (!state.hasAwaitedRows) return state.reads.view.validate();
    const rows = state.statements.takeAwaited()!;
    const waiting = state.locks?.awaitRows(rows) ?? state.deps.retries.mustNotBeLocked(state, rows);
    return waiting.then(() => this.#awaitRowsAndValidate());
  }

  pin(ringRanges?: readonly TokenRange[]): Promise<void> | undefined {
    this.#state.mustBeOpen();
    const { namespace, ringRange } = this.#state.options;
    const range =
      (namespace === undefined ? undefined : rangeOfNamespace(this.catalog, namespace)) ??
      ringRange;
    return this.#state.reads.view.pin(ringRanges ?? (range && [range]));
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
      : waiting.then(() => writer.statement(options, work));
  }

  openSnapshot(): CommandSnapshot {
    return new VisibleWrites(this.#state);
  }

  at(snapshot: CommandSnapshot | undefined): Transaction {
    const whole = this.#whole;
    if (snapshot === undefined) return whole;
    return new StoreTransaction(this.#state, { whole, snapshot: snapshot as VisibleWrites });
  }

  savepoint(): Savepoint {
    const state = this.#state;
    state.mustBeOpen();
    const writes = state.writes.mark();
    const locks = state.locks?.mark();
    return {
      rollback() {
        state.mustBeOpen();
        state.writes.rollbackTo(writes);
        state.locks?.rollbackTo(writes, locks);
      },
      release: () => state.writes.forgetMark(),
    };
  }

  mustSeeCommitted(): void {
    this.#state.locks?.mustSeeCommitted();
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

  /**
   * 1. Finish the work that was put off: deferred constraints, awaited rows, the staging of many writes, and their net effect.
   * 2. If there is nothing to write, confirm the locks and validate the reads. That ends the commit.
   * 3. Send the writes, with the reads to validate and the grants of the locks. `TransactionCommitter` chooses the protocol.
   * 4. If the shards refuse them for a reason that is about to pass, wait, and take step 3 again.
   *
   * Whatever the outcome, the transaction has ended afterwards.
   */
  async commit(): Promise<Timestamp> {
    const state = this.#state;
    const { locks, reads } = state;
    const { committer, retries, env } = state.deps;
    state.mustBeOpen();

    // Step 1.
    try {
      if (state.writesIfAny?.violations !== undefined) await this.#checkDeferred();
      const onlyLocks = state.requestedRows !== undefined && !state.hasWrites;
      if (state.hasAwaitedRows || onlyLocks) await this.validate();
      if (hasLongCommit(state)) await this.#shortenCommit();
      if (state.hasLayers) await keepNetChanges(state);
      state.mustBeOpen();
      // A batch operation may have reported the migration only as the error of one item.
      if (state.awaitedLock !== undefined)
        throw beingChanged(state.catalog.byId(state.awaitedLock)!);
    } catch (error) {
      this.rollback();
      throw error;
    }

    state.beginCommit();
    let outcome: 'committed' | 'rolled-back' = 'rolled-back';
    /** The locks for which an optimistic transaction has waited in step 4. */
    let queued: LockHolder | undefined;
    try {
      // Step 2.
      if (state.writesIfAny?.isEmpty !== false && locks?.schema.hasChanges !== true) {
        const confirming = locks?.confirm();
        if (confirming instanceof Promise) await confirming;
        const validating = reads.view.validate();
        if (validating !== undefined) await validating;
        outcome = 'committed';
        return this.readTimestamp;
      }

      // Step 3.
      reads.validateAtCommit(reads);
      reads.guardConstraintReads();
      if (state.writes.points !== undefined) await state.writes.points.encode(env);
      for (let attempt = 1; ; attempt++) {
        // No lock protects an idempotency key, so another request can have used it before a new view.
        const checking = mustHaveUnusedKeys(state, { isViewNew: locks?.renewView() === true });
        if (checking instanceof Promise) await checking;
        // A retry with priority may be waiting for the locks of this transaction, which therefore never yields to it.
        const yielding =
          (locks ?? queued) === undefined ? retries.yieldToPriority(state) : undefined;
        if (yielding !== undefined) await yielding;
        reads.view.mustBeIntact();
        const hasLocks = (locks ?? queued ?? retries.holderOf(state)) !== undefined;
        try {
          if (state.requestedRows !== undefined)
            await retries.lockRequestedRows(state, queued ?? state.lockHolder);
          const grants = (queued ?? retries.holderOf(state))?.grants;
          const extras = locks?.commitExtras() ?? (grants && { grants, isPessimistic: false });
          const committed = await committer.commit(state, extras);
          const syncing = locks?.committed(extras!, committed);
          if (syncing !== undefined) await syncing;
          outcome = 'committed';
          return (state.cell.version = committed.version);
        } catch (error) {
          // Step 4. After a wait, the holder of the lock has usually changed the row. A retry must still queue for that lock.
          state.lockedKey = lockedKeyOf(error) ?? state.lockedKey;
          const queueing = hasLocks ? undefined : retries.queueToCommit(state);
          if (queueing !== undefined) {
            // The locks of the first request would block those of the second.
            state.heldTables?.holder.releaseTo(0);
            queued = await queueing;
            continue;
          }
          await reads.view.recover(error);
          const pausing = locks?.pauseAfterRefusal(error, attempt);
          if (pausing === undefined) throw error;
          await pausing;
        }
      }
    } finally {
      queued?.close();
      state.end(outcome);
    }
  }

  async #checkDeferred(): Promise<void> {
    const check = (): Promise<void> => this.constraints.check('all');
    try {
      await (this.locks === undefined ? check() : this.locks.runStatement(check, {}));
    } catch (error) {
      throw await validatedError(this, error);
    }
  }

  async #shortenCommit(): Promise<void> {
    const { locks } = this;
    if (locks === undefined) return await shortenCommit(this.#state, false);
    await locks.runStatement(() => shortenCommit(this.#state, true), {});
  }

  rollback(): void {
    if (this.#state.status === 'open') this.#state.end('rolled-back');
  }

  chargeTo(memory: Account): void {
    this.#state.chargeTo(memory);
  }

  limitRows(bytesMax: number): void {
    this.#state.rowBytesMax ??= bytesMax;
  }

  writeAs(writer: Writer, payer?: Payer, sight?: WriterSight): void {
    this.#state.payer = payer;
    this.#state.origin.writer = writer;
    this.#state.origin.sight = sight;
  }

  fixStartMs(): number {
    const { origin, deps } = this.#state;
    return (origin.startMs ??= preciseNowMs(deps.env.clock));
  }

  get transactionState(): TransactionState {
    return this.#state;
  }

  get rowWriter(): TransactionWriter {
    const whole = this.#whole;
    return (whole.#rowWriter ??= new TransactionWriter(this.#state, whole));
  }
}
