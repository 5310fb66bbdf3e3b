import {
  noItems,
  perform,
  preciseNowMs,
  waitUntil,
  type Awaitable,
  type Cancellation,
  type Task,
  type Value,
} from '@themisdb/base';
import { partialStandbyWarning } from '@themisdb/catalog';
import { Columns, fieldsOf } from '@themisdb/columnar';
import type { Plan, PlanWarning } from '@themisdb/planner';
import type { Transaction } from '@themisdb/storage';
import type { QueryRun } from './contract/query-engine.ts';
import { openColumns, openResults, streamOf } from './exec/chain.ts';
import { noCounts, type Counters } from './exec/operator.ts';
import { Profiler } from './exec/profile.ts';
import { QueryExecution } from './exec/run.ts';
import type { PlanRequest, Prepared } from './plan-cache.ts';
import { ProgramRun } from './program-run.ts';
import { isProfiled, waitLimitOf, type ActiveQueryDeps, type QueryHost } from './query-host.ts';
import { withheld } from './result-limits.ts';

/** The part of an `ActiveQuery` that its source uses. */
interface Consumer {
  /** Set once the query has been killed. */
  readonly killError: Error | undefined;
  readonly rowsDelivered: number;
}

export type ColumnBatches = ReturnType<NonNullable<QueryRun['columns']>>;

/**
 * Computes the rows of a query, and hides whether a program, the operators or the result cache supply them.
 *
 * A query calls `open` and `read`. Unless that gives the whole result, it calls `execute`, and takes the rows from `batches`,
 * `columns` or `atOnce`. After `restart`, it goes on with `execute`.
 */
export class RowSource {
  /** A restart replaces it. */
  prepared: Prepared;
  /** Set by `open`. */
  transaction: Transaction | undefined;
  /** Set by `execute`. */
  execution: QueryExecution | undefined;
  profiler: Profiler | undefined;
  readonly startedWallMs: number;
  readonly sharedSpools: QueryHost['spools'];
  readonly #consumer: Consumer;
  readonly #host: QueryHost;
  readonly #deps: ActiveQueryDeps;
  readonly #program: ProgramRun;
  readonly #volatileCallsAtStart: number | undefined;
  /** The rows that the program has read, and whose effects remain. Undefined if the operators run the query. */
  #programRows: Value[] | undefined;
  #joinsSubqueries = false;
  #waiting: Cancellation | undefined;

  constructor(consumer: Consumer, host: QueryHost, deps: ActiveQueryDeps) {
    const { prepared, request, settings } = deps;
    this.prepared = prepared;
    this.startedWallMs = preciseNowMs(settings.env.clock);
    this.sharedSpools = host.spools;
    this.#consumer = consumer;
    this.#host = host;
    this.#deps = deps;
    this.#program = new ProgramRun(this, deps, warningsOf(prepared.plan, request, host).length > 0);
    this.#volatileCallsAtStart = request.sql?.session?.volatileCalls;
  }

  /** Gets the transaction, and checks that it may run the plan. @param attempt Its number, if it follows a conflict. */
  open(attempt?: number): Transaction {
    const { request } = this.#deps;
    const given = this.#host.transactionOf(request, attempt);
    const { definitions, checkedReads = noItems, modifies, concealed } = this.prepared.plan;
    const mayHavePolicies = concealed !== undefined && concealed.size > 0;
    const transaction =
      mayHavePolicies && !modifies ? (given.guard?.forReadingQuery() ?? given) : given;
    this.transaction = transaction;

    for (const each of checkedReads) transaction.guard?.mustUse(each);
    if (definitions?.length) transaction.useDefinitions(definitions, !modifies);
    if (this.#program.program?.lock?.isBlind !== true) transaction.mustSeeCommitted();
    const partial = partialStandbyWarning(this.#host.store.catalog());
    if (partial !== undefined) request.sql?.context?.warn?.(partial);
    return transaction;
  }

  /** Makes the reads that need no execution. Returns the result if that was all, as for a lookup by key. */
  read(): Awaitable<Value[] | undefined> {
    const reading = this.#readByProgram(0);
    return reading instanceof Promise
      ? reading.then(this.#takeRows.bind(this))
      : this.#takeRows(reading);
  }

  #takeRows(rows: Value[] | undefined): Value[] | undefined {
    if (rows === undefined) return undefined;
    if (!this.#program.program!.hasEffects && !this.prepared.plan.modifies) return rows;
    this.#programRows = rows;
    return undefined;
  }

  /** Prepares the policies from `start` on first, or the program would have to wait at its first rows and begin again. */
  #readByProgram(start: number): Awaitable<Value[] | undefined> {
    const transaction = this.transaction!;
    const tables = this.#program.program?.tablesWithPolicies ?? noItems;
    for (let i = start; i < tables.length; i++) {
      const preparing = transaction.guard?.preparePolicies(tables[i]!);
      if (preparing !== undefined) return this.#readAfter(preparing, i + 1);
    }
    return this.#program.read(transaction, this.startedWallMs);
  }

  #readAfter(preparing: Promise<void>, next: number): Promise<Value[] | undefined> {
    return preparing.then(() => {
      if (this.killError !== undefined) throw this.killError;
      return this.#readByProgram(next);
    });
  }

  /** Begins the execution that computes the rest. It takes its snapshot now, and does no work until rows are asked for. */
  execute(): QueryExecution {
    const { settings, request, cached } = this.#deps;
    const transaction = this.transaction!;
    this.execution?.close();
    this.profiler = isProfiled(this.#deps) ? new Profiler(settings.env.clock) : undefined;
    // A stable function has the snapshot of its caller.
    const needsSnapshot =
      !transaction.readOnly && transaction.snapshot === undefined && this.#readsAfterWrites;
    const execution = new QueryExecution(settings, {
      snapshot: needsSnapshot ? transaction.openSnapshot() : undefined,
      isRowByRow: this.prepared.executable.effects.isRowByRow,
      counters: this.#program.counters,
      nowMs: this.startedWallMs,
      transaction: cached?.watch(transaction) ?? transaction,
      namespace: request.namespace,
      user: request.user,
      hasTokenLimits: request.hasTokenLimits,
      session: request.sql?.context,
      heapConsumer: request.heapConsumer,
      sessionSettings: request.sql?.session?.parameters,
      onProgress: request.onProgress,
      profiler: this.profiler,
      owner: this,
    });
    this.execution = execution;
    if (this.killError !== undefined) execution.kill(request.signal?.reason);
    for (const { code, message } of warningsOf(this.prepared.plan, request, this.#host))
      execution.warn(code, message);
    return execution;
  }

  /** Whether a row may be read after another has been written, and must then be read as it was before. */
  get #readsAfterWrites(): boolean {
    const rows = this.#programRows;
    if (rows === undefined || this.#program.program!.readsInEffects) return true;
    return this.prepared.plan.modifies && rows.length > 1;
  }

  /** Whether few rows remain, so that `atOnce` can compute them. */
  get isSmall(): boolean {
    return this.#programRows !== undefined && !this.#program.program!.hasSeveralPasses;
  }

  atOnce(): Task<Value[]> {
    return this.#program.program!.finish(this.#programRows!, this.execution!);
  }

  /** Streams the results, in the batches in which they are computed. */
  batches(): AsyncIterable<Value[]> {
    if (this.isSmall) return this.#oneBatch();
    const execution = this.execution!;
    const computed =
      this.#programRows === undefined
        ? this.#operatorResults(execution)
        : this.#program.finishPasses(this.#programRows, execution);
    // Only a read delivers rows before its end.
    return this.prepared.plan.modifies
      ? computed
      : withheld(computed, execution, this.prepared, this.#deps);
  }

  async *#oneBatch(): AsyncIterable<Value[]> {
    yield await perform(this.atOnce());
  }

  #operatorResults(execution: QueryExecution): AsyncIterable<Value[]> {
    const { chain, parameters } = this.prepared.executable.operators;
    const { cached, settings } = this.#deps;
    const results = openResults(chain, parameters.firstRow(this.prepared.params), execution);
    const turn = settings.scheduler.admitOperators(settings.holder);
    const computed = turn === undefined ? results : afterTurn(turn, results);
    return cached?.batches(execution, computed, (flight) => this.#waitFor(flight)) ?? computed;
  }

  /** Whether `columns` can be used. It cannot restart the query, which a large subquery may demand. */
  get hasColumns(): boolean {
    return (
      this.execution !== undefined &&
      this.#programRows === undefined &&
      this.prepared.executable.operators.joinableSubqueries.length === 0
    );
  }

  /** Streams results that are arrays, with a column vector for each element. */
  async *columns(): ColumnBatches {
    const { chain, parameters } = this.prepared.executable.operators;
    const row = parameters.firstRow(this.prepared.params);
    const batches = openColumns(chain, streamOf([row]), this.execution!, { row }, false);
    for await (const batch of batches) {
      if (batch.length === 0) continue;
      const results = (batch instanceof Columns ? batch : Columns.of(batch)).column(chain.result!);
      yield { length: batch.length, vectors: fieldsOf(results) };
    }
  }

  /** Waits for an identical query whose result will be cached, until this one is killed or times out. */
  async #waitFor(other: Promise<void>): Promise<void> {
    const { settings } = this.#deps;
    const { killError } = this;
    if (killError !== undefined) throw killError;
    const waiting = waitLimitOf(settings);
    this.#waiting = waiting;
    settings.scheduler.end();
    try {
      await waitUntil(() => waiting.signal)(other);
    } finally {
      waiting.end();
    }
    settings.scheduler.begin(settings.name);
  }

  /** Whether the query can still start again, because it has delivered no row and has had no effect that outlasts a rollback. */
  get mayReplan(): boolean {
    return (
      this.#consumer.rowsDelivered === 0 &&
      this.#deps.request.sql?.session?.volatileCalls === this.#volatileCallsAtStart
    );
  }

  /** Starts again after `SubqueryTooLarge`, with a plan that joins the subqueries. */
  restartWithJoins(): void {
    this.#joinsSubqueries = true;
    this.restart();
  }

  /** Starts again with the operators, and with a new plan, because the schema may have changed. See `open` for `attempt`. */
  restart(attempt?: number): void {
    const { request } = this.#deps;
    if (request.transaction === undefined) this.transaction!.rollback();
    this.prepared = this.#host.prepare({ ...request, joinsSubqueries: this.#joinsSubqueries });
    this.#program.giveUp('a conflict');
    this.#programRows = undefined;
    this.open(attempt);
  }

  get killError(): Error | undefined {
    return this.#consumer.killError;
  }

  /** Makes the execution fail at its next check, and ends its wait for another query. */
  interrupt(error: Error): void {
    this.execution?.kill(this.#deps.request.signal?.reason);
    this.#waiting?.abort(error);
  }

  close(): void {
    this.execution?.close();
    if (this.#deps.request.transaction === undefined) this.transaction?.rollback();
  }

  /** Why the query does not run as a program, or undefined if it does. */
  get declined(): string | undefined {
    return this.#program.declined;
  }

  get counters(): Counters {
    return this.execution?.counters ?? this.#program.counters ?? noCounts();
  }

  get peakMemoryBytes(): number {
    return (this.execution?.memory.peak ?? 0) + this.#program.bytesUsed;
  }
}

async function* afterTurn<Item>(
  turn: Promise<void>,
  items: AsyncIterable<Item>,
): AsyncGenerator<Item, void> {
  await turn;
  yield* items;
}

/** The warnings that do not depend on the rows. An SQL session gets that of a standby as a notice. */
function warningsOf(
  { warnings }: Plan,
  { sql }: PlanRequest,
  { store }: QueryHost,
): readonly PlanWarning[] {
  const partial = sql === undefined ? partialStandbyWarning(store.catalog()) : undefined;
  return partial === undefined ? warnings : [...warnings, { code: 'NO_LEADER', message: partial }];
}
