import {
  noItems,
  type Awaitable,
  type Task,
  awaited,
  assert,
  hasCode,
  thresholds,
  type Value,
} from '@themisdb/base';
import { type Catalog, type CollectionInfo, partitionTree, sqlNameOf } from '@themisdb/catalog';
import { stringifyJson, themisError } from '@themisdb/protocol';
import {
  type WriteEvent,
  runsCode,
  type Savepoint,
  type StatementTriggers,
  hasTransitionTable,
  triggeredTables,
  type CodeCaller,
  type CollectionRules,
  type Transaction,
  type StatementOptions,
  type WriteResult,
  type WrittenRow,
} from '@themisdb/storage';
import { modeOfRecord } from '@themisdb/storage/commit';
import { awaitedRowsMax } from '../statement-state.ts';
import type { TransactionState } from '../state.ts';
import { ActionQueue, type QueuedRow, type Action } from './action-queue.ts';

/** The writes of one kind to one table, for which statement triggers fire. */
interface OpenWrite {
  /** As in PostgreSQL, the columns of the last write decide which AFTER triggers fire. */
  write: WriteEvent;
  /** The number of actions that precede its AFTER STATEMENT triggers. Undefined once they have fired. */
  end: number | undefined;
  /** Set once the write has had its last row, unless a cascade adds more. */
  hasEnded?: true;
}

/** PostgreSQL checks foreign keys in triggers whose names begin like this, and fires the triggers of a row by name. */
const foreignKeyTrigger = 'RI_ConstraintTrigger';

/** What a statement needs of the transaction's writer. */
interface StatementHost {
  /** Whether the transaction is pessimistic. */
  readonly locksRows: boolean;
  readonly code: {
    triggers(caller: CodeCaller): StatementTriggers;
    markSettings(): () => void;
    /** Runs stored code while the statement is suspended. */
    apart<Result>(work: () => Awaitable<Result>): Awaitable<Result>;
  };
}

const hasTriggers = ({ collection }: WriteEvent): boolean => runsCode(collection);

/**
 * One statement of any writer. It owns the command number of its writes, and everything that waits for its end.
 *
 * 1. The BEFORE STATEMENT triggers fire.
 * 2. Each row passes its BEFORE triggers and its constraints, and is written. Its foreign keys and AFTER triggers are queued.
 * 3. The queue runs in order. The rows that a cascade writes join it at the end, as in PostgreSQL. A long queue
 *    without triggers runs table by table instead, so that the foreign keys can take their rows together.
 * 4. The AFTER STATEMENT triggers of a table fire after the last action of its rows.
 *
 * With `reportsRows`, step 3 follows each row, except for the triggers with transition tables.
 *
 * Invariants:
 * S1. No action runs before its time, whatever the size of the statement. A long queue spills instead.
 * S2. Outside SQL, a statement or row that fails leaves no write or setting behind, because its transaction can go on.
 * S3. The actions that follow from one row keep their order, which decides whether a cascade removes a row before a
 *     check finds it. They share its line.
 */
export class WriteStatement {
  readonly command: number;
  readonly options: StatementOptions;
  readonly #state: TransactionState;
  readonly #writer: StatementHost;
  /** Whether a write may leave actions in the queue. If not, it must go through `row`. */
  isQueueing: boolean;
  /** The number of actions that were ever queued. */
  queued = 0;
  #done = 0;
  #queue: ActionQueue | undefined;
  /** With `reportsRows`: the actions that wait for the last row. Those of a row join them once it has succeeded. */
  #late: { readonly queue: ActionQueue; ofRow: QueuedRow[] } | undefined;
  #actions: Map<object | string, Action> | undefined;
  /** The row whose action is running. */
  #running: QueuedRow | undefined;
  /** Set once a queue has run action by action. All later rows count as one line. */
  #hasMergedLines = false;
  /** The tables in which an update or a removal has queued an action. */
  #changedTables: Set<CollectionInfo> | undefined;
  #triggers: StatementTriggers | undefined;
  #writes: readonly OpenWrite[] = noItems;
  #hasSucceeded = false;
  /** For S2. Set before the first stored code of the statement, and before the first of the running row. */
  #undoSettings: (() => void) | undefined;
  #undoSettingsOfRow: (() => void) | undefined;

  constructor(state: TransactionState, writer: StatementHost, options: StatementOptions) {
    this.command = state.statements.nextCommand();
    this.options = options;
    this.isQueueing = options.reportsRows !== true;
    this.#state = state;
    this.#writer = writer;
  }

  get isSql(): boolean {
    return this.options.session !== undefined;
  }

  /** Whether a statement with `reportsRows` is writing a row, or running its actions. */
  get isWithinRow(): boolean {
    return this.options.reportsRows === true && this.isQueueing;
  }

  /** See `PrepareContext.isTyped`. A cascade converts its values as SQL does. */
  get isTyped(): boolean {
    return this.isSql || this.#running?.collection.sql !== undefined;
  }

  /** Takes steps 1 to 4. `work` writes the rows. */
  *run<Result>(work: () => Awaitable<Result>): Task<Result> {
    const state = this.#state;
    const { session, writes = noItems } = this.options;
    state.statements.enter(this);
    if (session !== undefined) state.origin.clock = session;
    // Invariant S2.
    const savepoint = this.isSql ? undefined : state.writes.savepoint();
    try {
      for (const write of writes)
        if (hasTriggers(write) && write.isAnnounced !== true) yield* awaited(this.begin(write));
      const working = work();
      const result = working instanceof Promise ? yield* awaited(working) : working;
      if (this.#queue !== undefined || this.#writes.length > 0) yield this.#runActions();
      this.#hasSucceeded = true;
      return result;
    } catch (error) {
      this.#undo(savepoint, this.#undoSettings);
      throw error;
    } finally {
      savepoint?.release();
      this.#close();
    }
  }

  /** Writes one row of a statement with `reportsRows`, and runs its actions. */
  *row(write: Task<WriteResult>): Task<WriteResult> {
    const state = this.#state;
    this.isQueueing = true;
    // Invariant S2.
    const savepoint = state.writes.savepoint();
    this.#undoSettingsOfRow = undefined;
    try {
      const result = yield* write;
      yield this.#drain();
      for (const row of this.#late?.ofRow ?? noItems) this.#late!.queue.add(row);
      return result;
    } catch (error) {
      this.#undo(savepoint, this.#undoSettingsOfRow);
      throw error;
    } finally {
      savepoint.release();
      this.#late?.ofRow.splice(0);
      this.#queue?.close();
      this.#queue = undefined;
      this.#done = this.queued;
      this.isQueueing = false;
    }
  }

  #undo(savepoint: Savepoint | undefined, undoSettings: (() => void) | undefined): void {
    if (this.#state.status !== 'open') return;
    savepoint?.rollback();
    undoSettings?.();
  }

  /**
   * Rows in progress follow the definitions with which the statement began.
   * @throws 55006 if stored code has changed one of them since the catalog was `before`.
   */
  mustKeepDefinitions(before: Catalog): void {
    const { catalog } = this.#state;
    const shapeOf = (table: CollectionInfo | undefined): string =>
      stringifyJson([
        table?.indexes.map(({ id }) => id),
        table?.columns,
        table?.foreignKeys,
        table?.sql?.checks,
      ] as Value);
    for (const { collection } of [
      ...(this.options.writes ?? []),
      ...this.#writes.map(({ write }) => write),
    ])
      for (const { id } of partitionTree(collection, before))
        if (shapeOf(before.byId(id)) !== shapeOf(catalog.byId(id)))
          throw themisError('SQL_INVALID_STATE', {
            message: `cannot change "${sqlNameOf(collection)}" because it is being used by active queries in this session`,
            details: { sqlstate: '55006' },
          });
  }

  /** Queues the check of a constraint. All calls with one `constraint` must pass an equivalent function. */
  check(constraint: object, row: WrittenRow, run: Action['run']): void {
    this.#enqueue(this.#actionFor(constraint, { isCheck: true, run }), row);
  }

  /** Queues the rules that follow a write, if they concern the row. */
  afterWrite(transaction: Transaction, rules: CollectionRules, row: WrittenRow): void {
    if (!rules.concerns(row)) return;
    if (row.before !== undefined) (this.#changedTables ??= new Set()).add(row.collection);
    const { afterWrite, tryAfterWrites } = rules;
    const action =
      this.#actions?.get(afterWrite!) ??
      this.#actionFor(afterWrite!, {
        isCheck: true,
        run: afterWrite!.bind(undefined, transaction),
        tryRunAll: tryAfterWrites && this.#forAllRows(tryAfterWrites, transaction, row.collection),
      });
    this.#enqueue(action, row);
  }

  #forAllRows(
    run: NonNullable<CollectionRules['tryAfterWrites']>,
    transaction: Transaction,
    { id }: CollectionInfo,
  ): Action['tryRunAll'] {
    return (rows) =>
      run(
        transaction,
        rows,
        this.#state.layers.some(
          ({ collectionId, isExclusive }) => collectionId === id && isExclusive,
        ),
      );
  }

  /** Establishes S2 for settings. Call it before stored code runs. */
  markSettings(): void {
    if (this.isSql) return;
    this.#undoSettingsOfRow ??= this.#writer.code.markSettings();
    this.#undoSettings ??= this.#undoSettingsOfRow;
  }

  /** Calls the triggers, while this statement is suspended. */
  withTriggers<Result>(
    work: (triggers: StatementTriggers) => Awaitable<Result>,
  ): Awaitable<Result> {
    const { code } = this.#writer;
    return code.apart(() => work((this.#triggers ??= code.triggers(this.options))));
  }

  /** Notes a write for the statement triggers, and takes step 1 if it is the first of its kind. */
  begin({ collection, event, columns, isCascaded }: WriteEvent): Awaitable<void> {
    const known = this.#find({ collection, event });
    const end = this.options.reportsRows === true ? Infinity : this.queued;
    if (known !== undefined) {
      if (known.write.columns !== columns) known.write = { ...known.write, columns };
      return void (known.end = end);
    }
    const write = { collection, event, columns, isCascaded };
    this.#writes = [...this.#writes, { write, end }];
    return this.withTriggers((triggers) => triggers.begin(write));
  }

  /** Notes that one of several writes has had its last row. Its AFTER STATEMENT triggers precede the actions of later rows. */
  end(write: WriteEvent): void {
    const known = this.#find(write)!;
    known.end = this.queued;
    known.hasEnded = true;
    this.#writes = [known, ...this.#writes.filter((each) => each !== known)];
  }

  /** Queues the AFTER triggers of a row, around the checks that were queued since `queued` was `position`. */
  *queueTriggers(write: WriteEvent, row: WrittenRow, position: number): Task<void> {
    const checks = this.queued - position;
    const hasTransition = row.collection.sql!.triggers?.some(hasTransitionTable) === true;
    const isLate = hasTransition && this.options.reportsRows === true;
    if (hasTransition) yield* awaited(this.#collect(write, row));
    for (const trigger of yield* awaited(
      this.withTriggers((triggers) => triggers.afterRow(write, row)),
    )) {
      const action = this.#actionFor(trigger, {
        isCheck: false,
        run: (each) => this.withTriggers((triggers) => triggers.fire(trigger, each)),
      });
      // The detour through the queue lets all rows reach the transition table first.
      if (isLate && hasTransitionTable(trigger))
        this.#postpone(action, row, (each) => this.#enqueue(action, each));
      else this.#enqueue(action, row, trigger.name < foreignKeyTrigger ? checks : 0);
    }
  }

  /** Writes a row, and adds it to the transition tables of a partitioned table. After an update, its two versions can lie in different partitions. */
  *collectRouted(event: WriteEvent, write: Task<WriteResult>): Task<WriteResult> {
    const result = yield* write;
    if (result.isSkipped === true) return result;
    const { before, after } = result;
    if (before !== undefined)
      yield* awaited(this.#collect(event, { collection: before.collection!, before }));
    if (after !== undefined)
      yield* awaited(this.#collect(event, { collection: after.collection!, after }));
    return result;
  }

  #collect({ collection, event }: WriteEvent, row: WrittenRow): Awaitable<void> {
    const collect: Action['run'] = (each) =>
      this.withTriggers((triggers) => triggers.collect({ collection, event }, each));
    if (this.options.reportsRows !== true) return collect(row);
    this.#postpone(`${collection.id} ${event}`, row, collect);
  }

  /** Establishes S1. Call it between two rows. */
  spillQueues(share: number): Promise<void> | undefined {
    return this.#queue?.spillAbove(share) ?? this.#late?.queue.spillAbove(share);
  }

  #find({ collection, event }: WriteEvent): OpenWrite | undefined {
    return this.#writes.find(
      ({ write }) => write.collection.id === collection.id && write.event === event,
    );
  }

  #actionFor(key: object | string, action: Action): Action {
    this.#actions ??= new Map();
    if (!this.#actions.has(key)) this.#actions.set(key, action);
    return this.#actions.get(key)!;
  }

  #entry(action: Action, { collection, before, after }: WrittenRow): QueuedRow {
    const line = this.#running?.line ?? this.options.line?.() ?? this.queued;
    return { action, collection, before, after, line: this.#hasMergedLines ? 0 : line };
  }

  #enqueue(action: Action, row: WrittenRow, overtaken?: number): void {
    assert(this.isQueueing, 'every queued action is going to run');
    (this.#queue ??= new ActionQueue(this.#state)).add(this.#entry(action, row), overtaken);
    this.queued++;
  }

  #postpone(key: object | string, row: WrittenRow, run: Action['run']): void {
    this.#late ??= { queue: new ActionQueue(this.#state), ofRow: [] };
    this.#late.ofRow.push(this.#entry(this.#actionFor(key, { isCheck: false, run }), row));
  }

  /** Takes steps 3 and 4. */
  async #runActions(): Promise<void> {
    this.isQueueing = true;
    this.#queue ??= this.#late?.queue;
    this.#late = undefined;
    this.#writes = this.#writes.toReversed();
    for (const each of this.#writes)
      if (each.hasEnded !== true) each.end = Math.max(each.end!, this.queued);
    if (this.#writes.length > 0 && this.#queue !== undefined) await this.#endWrites(this.#done);
    await this.#drain();
    if (this.#writes.length > 0) await this.#endWrites(Infinity);
  }

  async #drain(): Promise<void> {
    for (let queue = this.#queue; queue !== undefined; queue = this.#queue) {
      this.#queue = undefined;
      try {
        if (this.#mayRunByAction(queue)) {
          this.#hasMergedLines = true;
          for (const action of queue.actions) await this.#runAll(action, queue);
          continue;
        }
        if (queue.hasSpilled)
          for await (const rows of queue.spilledRows()) await this.#runEach(rows);
        await this.#runEach(queue.rows);
      } finally {
        queue.close();
        this.#running = undefined;
      }
    }
  }

  /** Whether a queue is long, and nothing can tell if it runs action by action. */
  #mayRunByAction({ length, actions, isOrderedByAction }: ActionQueue): boolean {
    if (length < thresholds.checkedTogetherMin || this.#writes.length > 0) return false;
    const changed = [...(this.#changedTables ?? noItems)];
    // An error in a cascade has to name the line that has caused it.
    if (this.options.line !== undefined && changed.length > 0) return false;
    return (
      isOrderedByAction &&
      [...actions].every(({ tryRunAll }) => tryRunAll !== undefined) &&
      (actions.size === 1 ||
        changed.every((table) => triggeredTables(table, this.#state.catalog).length === 0))
    );
  }

  /** Runs one action for all its rows, together if possible. */
  async #runAll(action: Action, queue: ActionQueue): Promise<void> {
    let count = 0;
    for await (const rows of queue.rowsOf(action)) {
      if (count === 0) this.#running = rows[0];
      count += rows.length;
    }
    let isDone = false;
    try {
      const run = async (): Promise<void> =>
        void (isDone = await action.tryRunAll!(() => this.#inSlices(queue.rowsOf(action))));
      await this.#state.runChecks([run]);
    } catch (error) {
      throw this.#errorOf(this.#running!, error);
    }
    if (isDone) this.#done += count;
    else for await (const rows of queue.rowsOf(action)) await this.#runEach(rows);
  }

  /** Yields to the event loop between batches, because the lookups of a local shard never do. */
  async *#inSlices<Batch>(batches: AsyncIterable<Batch>): AsyncIterable<Batch> {
    const { slice } = this.#state;
    for await (const batch of batches) {
      yield batch;
      if (slice.isOver) await slice.pause();
    }
  }

  /** Returns the error with which the statement fails, if the action of a row does. */
  #errorOf({ action, line, collection }: QueuedRow, error: unknown): unknown {
    if (hasCode(error, 'WRITE_CONFLICT')) return error;
    const { constraints } = this.#state.writes;
    const shown = action.isCheck ? (constraints.redact?.(error, collection) ?? error) : error;
    return this.options.refusal?.(shown, line) ?? shown;
  }

  async #runEach(rows: readonly QueuedRow[]): Promise<void> {
    const state = this.#state;
    for (const row of rows) {
      const { action } = row;
      this.#running = row;
      try {
        await (action.isCheck ? state.runChecks([() => action.run(row)]) : action.run(row));
      } catch (error) {
        throw this.#errorOf(row, error);
      }
      this.#done++;
      if (state.writes.violations !== undefined) await state.spillQueues();
      if (this.#writes.length > 0) await this.#endWrites(this.#done);
      if (!action.isCheck && state.slice.isOver) await state.slice.pause();
    }
  }

  async #endWrites(position: number): Promise<void> {
    for (const each of this.#writes) {
      if (each.end === undefined || each.end > position) continue;
      each.end = undefined;
      await this.withTriggers((triggers) => triggers.end(each.write));
    }
  }

  #close(): void {
    this.#state.statements.leave();
    this.#queue?.close();
    this.#late?.queue.close();
    this.#triggers?.close();
    if (this.isSql && !this.#writer.locksRows) this.#standInForLocks();
  }

  /** Makes an optimistic transaction wait for the rows that a pessimistic one would lock, and that no commit will check. */
  #standInForLocks(): void {
    const state = this.#state;
    const { statements } = state;
    const writeBuffer = state.writes.buffer;
    statements.chosen?.forEach((modes, key) => {
      statements.await(key, modes);
      state.reads.guard(key);
    });
    statements.forgetChosen();
    if (this.#hasSucceeded || state.options.isAutocommit !== true) return;
    if (writeBuffer.items <= awaitedRowsMax)
      writeBuffer.records.forEach((record) => statements.await(record.text, modeOfRecord(record)));
  }
}
