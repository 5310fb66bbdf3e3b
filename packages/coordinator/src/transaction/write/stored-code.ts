import {
  awaited,
  equalBytes,
  makeObject,
  perform,
  type Awaitable,
  type Task,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import {
  type CodeCaller,
  type CodeRunner,
  type RowEvent,
  type StatementTriggers,
  type TransactionCode,
  type SessionSettings,
  type WriteEvent,
  alreadyModified,
  type InsertOptions,
  type Transaction,
  type WriteResult,
  keyText,
} from '@themisdb/storage';
import { BufferedRecord, type AnyRecord } from '@themisdb/storage/format';
import { lockModes, modeOfAssignment, type LockModes } from '@themisdb/storage/commit';
import type { TransactionState } from '../state.ts';
import { isStagingDue, stageLargest } from '../bulk/stage-writes.ts';
import { readRecord } from '../reader.ts';

/** A write that waits for its BEFORE triggers. */
export interface TriggeredWrite extends RowEvent, Pick<InsertOptions, 'step'> {
  readonly before: AnyRecord | undefined;
  apply(row: ValueObject, before: AnyRecord | undefined): Task<WriteResult>;
}

/**
 * Runs functions and triggers inside a transaction.
 *
 * Invariants:
 * C1. Stored code writes only to the transaction of its caller. A retry or a rollback therefore discards its effects
 *     together with the write that has fired it, and they commit exactly once.
 * C2. The statements of stored code have their own command numbers and queues, which do not mix with the caller's.
 */
export class StoredCode implements TransactionCode {
  readonly #state: TransactionState;
  readonly #transaction: Transaction;
  readonly #runner: CodeRunner;
  /** The number of rows whose write is waiting for a trigger. */
  #rowsInProgress = 0;

  constructor(state: TransactionState, transaction: Transaction) {
    const open = state.deps.storedCode.open;
    if (open === undefined)
      throw themisError('NOT_IMPLEMENTED', {
        message: 'this store cannot run functions and triggers',
      });
    this.#state = state;
    this.#transaction = transaction;
    this.#runner = state.statements.adopt(open(transaction, state.origin));
  }

  call(
    call: Parameters<CodeRunner['call']>[0],
    args: readonly Value[],
    caller: CodeCaller,
  ): Awaitable<Value> {
    return this.apart(() => this.#runner.call(call, args, caller));
  }

  environmentOf(caller: CodeCaller): readonly unknown[] {
    return this.#runner.environmentOf(caller);
  }

  markSettings(): () => void {
    return this.#runner.markSettings();
  }

  takeSettings(): SessionSettings | undefined {
    return this.#runner.takeSettings();
  }

  defaultOf(write: WriteEvent, column: string): Awaitable<Value> {
    const caller = this.#state.statements.writing?.options ?? {};
    return this.apart(() => this.#runner.defaultOf(write, column, caller));
  }

  triggers(caller: CodeCaller): StatementTriggers {
    return this.#runner.triggers(caller);
  }

  announce(write: WriteEvent): Awaitable<void> {
    return this.#state.statements.writing!.begin(write);
  }

  conclude(write: WriteEvent): void {
    this.#state.statements.writing!.end(write);
  }

  makeRoom(): Promise<void> | undefined {
    // A statement that is in the middle of a row spills after it.
    if (this.#rowsInProgress > 0) return undefined;
    return isStagingDue(this.#state) ? this.#stageLocked() : this.#state.spillQueues();
  }

  async #stageLocked(): Promise<void> {
    const { locks } = this.#transaction;
    await locks?.settle();
    await stageLargest(this.#state, locks !== undefined);
  }

  /** Writes one row of the running statement, between its BEFORE and its AFTER triggers. */
  *write(write: TriggeredWrite): Task<WriteResult> {
    const state = this.#state;
    const statement = state.statements.writing!;
    const { collection, step } = write;
    const writes = state.writes.count;
    // As in PostgreSQL, a row is locked before its BEFORE triggers see it.
    if (write.before !== undefined && hasBeforeRowTrigger(write))
      state.statements.choose(state.placeOf(collection, write.before.uuid).text, modeOf(write));
    this.#rowsInProgress++;
    try {
      const row =
        step === 'accept'
          ? write.new
          : yield* awaited(statement.withTriggers((triggers) => triggers.beforeRow(write)));
      if (row === undefined) {
        this.#awaitRefused(write);
        return this.#skipped(write);
      }
      let { before } = write;
      if (before !== undefined && state.writes.count !== writes)
        before = yield* this.#reread(collection, before);
      const position = statement.queued;
      const result = yield* write.apply(row, before);
      const { after } = result;
      const hasMoved =
        result.isSkipped === true ||
        (after !== undefined && after.collection!.id !== collection.id);
      if (step !== 'propose' && !hasMoved)
        yield* statement.queueTriggers(write, { collection, before, after }, position);
      return result;
    } catch (error) {
      this.#awaitRefused(write);
      throw error;
    } finally {
      this.#rowsInProgress--;
    }
  }

  /** Outside SQL, only a row that is written gets a lock. Code that has refused a row must not overtake its holder either. */
  #awaitRefused(write: TriggeredWrite): void {
    const state = this.#state;
    const isOptimistic = state.status === 'open' && state.locks === undefined;
    if (write.before === undefined || !isOptimistic || state.statements.writing?.isSql !== false)
      return;
    const { text } = state.placeOf(write.collection, write.before.uuid);
    state.reads.guard(text);
    state.statements.request(text, modeOf(write));
  }

  /** Reads a row again after its triggers have written, which can have staged it. @throws 27000 if they have changed it. */
  *#reread(collection: CollectionInfo, before: AnyRecord): Task<AnyRecord> {
    const state = this.#state;
    const pending = state.writes.buffer.records.get(
      keyText(state.recordKey(collection, before.uuid)),
    );
    if (pending === undefined ? !state.hasLayers : pending.after?.bytes === before.bytes)
      return before;
    const current =
      pending === undefined
        ? yield* awaited(readRecord(state, collection, before.uuid))
        : undefined;
    if (current === undefined || !equalBytes(bodyOf(before), bodyOf(current)))
      throw alreadyModified();
    return current;
  }

  #skipped({ collection, before, new: row }: TriggeredWrite): WriteResult {
    if (before !== undefined)
      return {
        uuid: before.uuid,
        key: before.key,
        before,
        after: before,
        isSkipped: true,
      };
    const { deps, cell } = this.#state;
    const key = typeof row!['_key'] === 'string' ? row!['_key'] : deps.keyMaker.next();
    const uuid = uuidOfKey(collection, key);
    const after = new BufferedRecord(
      collection,
      uuid,
      deps.arena.encode(collection, makeObject(), key),
      cell,
    );
    return { uuid, key, after, isSkipped: true };
  }

  /** Establishes C2. */
  apart<Result>(work: () => Awaitable<Result>): Awaitable<Result> {
    return perform(this.#apart(work));
  }

  *#apart<Result>(work: () => Awaitable<Result>): Task<Result> {
    const state = this.#state;
    const { clock, writer, sight } = state.origin;
    // In a cascade, reads would count as those of a constraint, and be locked.
    const wasChecking = state.reads.setChecking(false);
    const statement = state.statements.leave();
    statement?.markSettings();
    const { catalog } = state;
    try {
      const result = yield* awaited(work());
      // Only a catalog with the transaction's own changes has a negative version.
      if (state.catalog !== catalog && state.catalog.version < 0)
        statement?.mustKeepDefinitions(catalog);
      return result;
    } finally {
      state.reads.setChecking(wasChecking);
      if (statement !== undefined) state.statements.enter(statement);
      state.origin.clock = clock;
      state.origin.writer = writer;
      state.origin.sight = sight;
    }
  }
}

function modeOf({ collection, event, columns }: WriteEvent): LockModes {
  return event === 'delete' ? lockModes.update : modeOfAssignment(collection, columns);
}

function hasBeforeRowTrigger({ collection, event }: WriteEvent): boolean {
  return (collection.sql!.triggers ?? []).some(
    ({ timing, level, events }) => timing === 'before' && level === 'row' && events.includes(event),
  );
}

const bodyOf = ({ bytes, bodyStart }: AnyRecord): Uint8Array => bytes.subarray(bodyStart);
