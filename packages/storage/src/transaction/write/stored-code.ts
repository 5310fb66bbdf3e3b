import {
  andFinally,
  andThen,
  awaited,
  equalBytes,
  hasCode,
  isThemisError,
  makeObject,
  orElse,
  perform,
  type Awaitable,
  type Task,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { CollectionRules } from '../../contract/store.ts';
import type {
  CodeCaller,
  CodeRunner,
  RowEvent,
  StatementTriggers,
  TransactionCode,
  WriteEvent,
} from '../../contract/stored-code.ts';
import type {
  InsertOptions,
  RefusedRow,
  StoredRecord,
  Transaction,
  WriteResult,
} from '../../contract/transaction.ts';
import { keyText } from '../../format/keys.ts';
import { BufferedRecord, type AnyRecord } from '../../format/record.ts';
import { tryDraw } from './new-row.ts';
import { EarlierWrites } from './earlier-writes.ts';
import { ReadSet } from '../../commit/read-set.ts';
import type { TransactionState } from '../state.ts';
import { attemptLater } from './write-targets.ts';
import { isSpillDue, spillLargest } from '../bulk/spill.ts';
import { readRecord } from '../reader.ts';

interface Statement {
  readonly triggers: StatementTriggers;
  readonly outer: Statement | undefined;
  /** The writes that an SQL statement makes itself, unlike those of its cascades. */
  readonly own: readonly WriteEvent[];
  /** The row versions that its nested statements have written. */
  nested?: WeakSet<StoredRecord> | undefined;
}

/** A write that waits for its BEFORE triggers. */
export interface TriggeredWrite extends RowEvent {
  readonly before: StoredRecord | undefined;
  readonly isProposed?: boolean | undefined;

  apply(row: ValueObject, before: AnyRecord | undefined): Awaitable<WriteResult>;
}

/**
 * Runs functions and triggers inside a transaction.
 *
 * Invariants:
 * C1. Stored code writes only to the transaction of its caller. A retry or a rollback therefore discards its effects
 *     together with the write that has fired it, and they commit exactly once.
 * C2. The statements of stored code have their own deferred checks and triggers, which do not mix with the caller's.
 * C3. Outside SQL, a write that fails leaves nothing of its triggers, because its transaction can go on.
 */
export class StoredCode implements TransactionCode {
  readonly #state: TransactionState;
  readonly #transaction: Transaction;
  readonly #runner: CodeRunner;
  #statement: Statement | undefined;
  /** Whether the innermost statement is waiting for stored code. */
  #isSuspended = false;
  /** The number of rows whose write is waiting for a trigger. */
  #rowsInProgress = 0;
  /** The number of writes before the innermost call whose writes are hidden from its query. */
  #writesBeforeCall = 0;

  constructor(state: TransactionState, transaction: Transaction) {
    const open = state.context.storedCode?.open;
    if (open === undefined)
      throw themisError('NOT_IMPLEMENTED', {
        message: 'this store cannot run functions and triggers',
      });
    this.#state = state;
    this.#transaction = transaction;
    this.#runner = open(transaction, state.origin);
  }

  call(
    call: Parameters<CodeRunner['call']>[0],
    args: readonly Value[],
    caller: CodeCaller,
  ): Awaitable<Value> {
    const [state, { query }] = [this.#state, caller];
    const work = (): Awaitable<Value> => this.#apart(() => this.#runner.call(call, args, caller));
    if (state.readOnly || call.entry.sql!.routine!.volatility !== 'volatile') return work();
    const { writeBuffer, stagedWrites, deferred } = state;
    // The checks of rows that are already written must see everything.
    const earlier =
      state.earlier?.query.isClosed === false
        ? state.earlier
        : query && !deferred?.length
          ? new EarlierWrites(writeBuffer, state.counts, query)
          : undefined;
    if (earlier === undefined) return work();
    const mark = writeBuffer.mark();
    const before = this.#writesBeforeCall;
    this.#writesBeforeCall = state.writes;
    state.earlier = undefined;
    return andFinally(work, () => {
      this.#writesBeforeCall = before;
      earlier.records.hideSince(mark.records);
      earlier.entries.hideSince(mark.entries);
      writeBuffer.forgetMark();
      // Staged writes cannot be hidden.
      state.earlier = state.stagedWrites === stagedWrites ? earlier : undefined;
    });
  }

  makeRoom(): Promise<void> | undefined {
    const state = this.#state;
    // A statement that is in the middle of a row spills after it. A query must not come to see the writes of its many small calls.
    const mayStage =
      this.#rowsInProgress === 0 &&
      2 * (state.writes - this.#writesBeforeCall) >= state.writes - state.stagedWrites;
    return mayStage && isSpillDue(state) ? this.#spillLocked() : undefined;
  }

  async #spillLocked(): Promise<void> {
    const { locks } = this.#transaction;
    await locks?.settle();
    await spillLargest(this.#state, locks !== undefined);
  }

  statement<Result>(
    writes: readonly WriteEvent[],
    caller: CodeCaller,
    work: () => Awaitable<Result>,
  ): Awaitable<Result> {
    if (this.#statement !== undefined && !this.#isSuspended) return work();
    const run = (): Awaitable<Result> => perform(this.#runStatement(writes, caller, work));
    return caller.session === undefined ? this.#atomically(run) : run();
  }

  *#runStatement<Result>(
    writes: readonly WriteEvent[],
    caller: CodeCaller,
    work: () => Awaitable<Result>,
  ): Task<Result> {
    const [outer, wasSuspended] = [this.#statement, this.#isSuspended];
    const triggers = this.#runner.triggers(caller);
    const statement: Statement = (this.#statement = {
      triggers,
      outer,
      own: caller.session === undefined ? [] : writes,
    });
    this.#isSuspended = false;
    try {
      for (const write of writes) yield* awaited(this.#apart(() => triggers.begin(write)));
      statement.nested = undefined;
      const result = yield* awaited(work());
      this.#state.earlier = undefined;
      yield* awaited(this.#apart(() => triggers.finish()));
      return result;
    } catch (error) {
      throw caller.session !== undefined && hasCode(error, 'ENTITY_NOT_FOUND')
        ? alreadyModified()
        : error;
    } finally {
      triggers.close();
      this.#statement = outer;
      this.#isSuspended = wasSuspended;
    }
  }

  propose(collection: CollectionInfo, row: ValueObject): Awaitable<ValueObject | undefined> {
    return this.#apart(() =>
      this.#statement!.triggers.beforeRow({
        collection,
        event: 'insert',
        old: undefined,
        new: row,
      }),
    );
  }

  /** Gives a row the form that its triggers see. */
  completed(
    rules: CollectionRules,
    operation: 'insert' | 'replace' | 'update',
    row: ValueObject,
    before?: ValueObject,
  ): ValueObject {
    const { deferred, origin } = this.#state;
    return rules.complete!(row, { operation, before, isStatement: deferred !== undefined, origin });
  }

  insert(
    collection: CollectionInfo,
    rules: CollectionRules,
    given: ValueObject,
    { isProposed }: InsertOptions,
    apply: TriggeredWrite['apply'],
  ): Awaitable<WriteResult> {
    return andThen(tryDraw(this.#state, rules, given) ?? given, (row) =>
      this.write({
        collection,
        event: 'insert',
        before: undefined,
        old: undefined,
        new: this.completed(rules, 'insert', row),
        isProposed,
        apply,
      }),
    );
  }

  /** Writes rows as one statement, and returns the error of each that is refused. */
  async each(
    rows: readonly ValueObject[],
    write: (row: ValueObject) => Awaitable<WriteResult>,
  ): Promise<(WriteResult | RefusedRow)[]> {
    return await this.statement([], {}, async () => {
      const results = [];
      for (const row of rows) {
        const result = await attemptLater(async () => await write(row));
        if ('error' in result && (!isThemisError(result.error) || result.error.retryable))
          throw result.error;
        results.push(result);
        if (this.#state.isSliceOver()) await this.#state.pause();
      }
      return results;
    });
  }

  /** Writes one row between its BEFORE and its AFTER triggers. */
  write(write: TriggeredWrite): Awaitable<WriteResult> {
    return this.statement([], {}, () => {
      const statement = this.#statement!;
      const run = (): Awaitable<WriteResult> => perform(this.#writeRow(write, statement));
      return andThen(
        this.#apart(() => statement.triggers.begin(write)),
        () => (this.#state.deferred === undefined ? this.#atomically(run) : run()),
      );
    });
  }

  *#writeRow(
    write: TriggeredWrite,
    { triggers, outer, own, nested }: Statement,
  ): Task<WriteResult> {
    const state = this.#state;
    const { collection, before } = write;
    if (
      before !== undefined &&
      nested?.has(before) === true &&
      own.length === 1 &&
      write.isCascaded !== true
    )
      throw alreadyModified();
    const { stagedWrites } = state;
    this.#rowsInProgress++;
    try {
      const row =
        write.isProposed === true
          ? write.new
          : yield* awaited(this.#apart(() => triggers.beforeRow(write)));
      if (row === undefined) return this.#skipped(write);
      let current = before as AnyRecord | undefined;
      if (current !== undefined && state.stagedWrites !== stagedWrites) {
        // A trigger has staged writes, so the row may have left the write buffer.
        const body = bodyOf(current);
        current = yield* awaited(readRecord(state, collection, current.uuid));
        if (current === undefined || !equalBytes(body, bodyOf(current))) throw alreadyModified();
      } else if (before !== undefined && state.writes > 0) {
        const pending = state.writeBuffer.records.get(
          keyText(state.recordKey(collection, before.uuid)),
        );
        if (pending !== undefined && pending.after?.bytes !== (before as AnyRecord).bytes)
          throw alreadyModified();
      }
      const result = yield* awaited(write.apply(row, current));
      for (let each = outer; each !== undefined && result.after !== undefined; each = each.outer)
        (each.nested ??= new WeakSet()).add(result.after);
      yield* awaited(this.#apart(() => triggers.afterRow(write, result)));
      return result;
    } finally {
      this.#rowsInProgress--;
    }
  }

  #skipped({ collection, before, new: row }: TriggeredWrite): WriteResult {
    if (before !== undefined)
      return {
        uuid: before.uuid,
        key: (before as AnyRecord).key,
        before,
        after: before,
        isSkipped: true,
      };
    const { context, cell } = this.#state;
    const key = typeof row!['_key'] === 'string' ? row!['_key'] : context.keyMaker.next();
    const uuid = uuidOfKey(collection, key);
    const after = new BufferedRecord(
      collection,
      uuid,
      context.arena.encode(collection, makeObject(), key),
      cell,
    );
    return { uuid, key, after, isSkipped: true };
  }

  /** Establishes C3. */
  #atomically<Result>(work: () => Awaitable<Result>): Awaitable<Result> {
    const savepoint = this.#state.savepoint();
    const undo = (error: unknown): never => {
      if (this.#transaction.state === 'open') savepoint.rollback();
      throw error;
    };
    return andFinally(() => orElse(work, undo), savepoint.release);
  }

  /** Establishes C2. */
  #apart<Result>(work: () => Awaitable<Result>): Awaitable<Result> {
    const state = this.#state;
    const {
      deferred,
      reads,
      origin: { clock, writer },
    } = state;
    const wasSuspended = this.#isSuspended;
    // In a cascade, reads count as those of a constraint, and would be locked.
    const isChecking = reads !== undefined && reads === state.constraintReads;
    if (isChecking) state.reads = undefined;
    state.deferred = undefined;
    this.#isSuspended = true;
    return andFinally(work, () => {
      if (isChecking) state.reads = state.constraintReads ??= new ReadSet();
      state.deferred = deferred;
      state.origin.clock = clock;
      state.origin.writer = writer;
      this.#isSuspended = wasSuspended;
    });
  }

  close(): void {
    this.#runner.close();
  }
}

const bodyOf = ({ bytes, bodyStart }: AnyRecord): Uint8Array => bytes.subarray(bodyStart);

function alreadyModified(): Error {
  return themisError('SQL_INVALID_STATE', {
    message:
      'tuple to be updated or deleted was already modified by an operation triggered by the current command',
    details: {
      sqlstate: '27000',
      hint: 'Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.',
    },
  });
}
