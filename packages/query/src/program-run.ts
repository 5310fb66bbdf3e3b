import { type Awaitable, type Value, noItems, thresholds } from '@themisdb/base';
import type { Transaction } from '@themisdb/storage';
import type { QueryRequest } from './contract/query-engine.ts';
import type { Counters, Execution } from './exec/operator.ts';
import { pastDeadline } from './exec/run.ts';
import { hasWatchFilters } from './exec/scans/watch-filter.ts';
import type { Prepared } from './plan-cache.ts';
import { type ActiveQueryDeps, isProfiled } from './query-host.ts';
import { type Abandonment, Attempt } from './program/attempt.ts';
import type { Program } from './program/program.ts';

/** The part of a query that its program uses. */
interface RunningQuery {
  readonly prepared: Prepared;
  /** Set once the query has been killed. */
  readonly killError: Error | undefined;
}

/** One execution of a query as a program, or the reason for which the operators have it instead. */
export class ProgramRun {
  /** Undefined as long as the query runs as a program. */
  declined: string | undefined;
  readonly #query: RunningQuery;
  readonly #deps: ActiveQueryDeps;
  /** Set once the reads have succeeded. */
  #attempt: Attempt | undefined;

  /** @param hasWarnings Whether the query has warnings that do not depend on its rows. */
  constructor(query: RunningQuery, deps: ActiveQueryDeps, hasWarnings: boolean) {
    const { executable, plan } = deps.prepared;
    this.#query = query;
    this.#deps = deps;
    if (executable.program === undefined) this.declined = executable.unsupported;
    else if (isProfiled(deps) || deps.cached !== undefined)
      this.declined = 'a profile or the result cache';
    else if (hasWarnings) this.declined = 'a warning';
    else if (!plan.modifies && isTooEarly(executable.program, deps.request))
      this.declined = 'a cursor';
    else if (!executable.program.takesTurn()) this.declined = 'too many rows';
  }

  get program(): Program | undefined {
    return this.declined === undefined ? this.#query.prepared.executable.program : undefined;
  }

  /** Those of the reads that have succeeded. */
  get counters(): Counters | undefined {
    return this.#attempt?.counters;
  }

  get bytesUsed(): number {
    return this.#attempt?.bytesUsed ?? 0;
  }

  /** Runs the reads of the program. Returns their rows, or undefined if the operators have to run the query. */
  read(transaction: Transaction, nowMs: number): Awaitable<Value[] | undefined> {
    const { request, settings } = this.#deps;
    const { program } = this;
    if (program === undefined) return undefined;
    if (transaction.readFilters !== undefined && hasWatchFilters(this.#query.prepared.plan)) {
      this.giveUp('the filters of a live query');
      return undefined;
    }
    const attempt = new Attempt(transaction, {
      namespace: request.namespace,
      user: request.user ?? null,
      hasTokenLimits: request.hasTokenLimits,
      session: request.sql?.context,
      nowMs,
      random: settings.env.random,
      memoryLimit: settings.memoryLimit,
      rowsMax: thresholds.programRowsMax,
    });
    settings.scheduler.begin(settings.name);
    const reading = program.read(attempt, transaction, this.#query.prepared.params);
    return reading instanceof Promise
      ? this.#acceptAfter(reading, attempt)
      : this.#accept(reading, attempt);
  }

  #acceptAfter(
    reading: Promise<Value[] | Abandonment>,
    attempt: Attempt,
  ): Promise<Value[] | undefined> {
    const { settings } = this.#deps;
    settings.scheduler.end();
    return reading.then((rows) => {
      const { killError } = this.#query;
      if (killError !== undefined) throw killError;
      if (settings.env.clock.monotonicMs() >= settings.deadlineMs)
        throw pastDeadline(settings.maxRuntimeMs);
      return this.#accept(rows, attempt);
    });
  }

  /** Streams the results of a program of several passes, from the rows of `read`. */
  finishPasses(rows: Value[], run: Execution): AsyncIterable<Value[]> {
    const first = { attempt: this.#attempt!, rows };
    const { params } = this.#query.prepared;
    return this.program!.finishPasses(first, params, run, (reason) => this.giveUp(reason));
  }

  /** Leaves a query that starts again to the operators. */
  giveUp(reason: string): void {
    this.declined ??= reason;
    this.#attempt = undefined;
  }

  #accept(rows: Value[] | Abandonment, attempt: Attempt): Value[] | undefined {
    const { batchSize, rowsMax } = this.#deps.settings;
    if (typeof rows === 'string') {
      this.giveUp(rows);
      return undefined;
    }
    // A result of several batches is a cursor, whose memory and privileges the operators watch.
    if (rows.length > rowsMax || (rows.length > batchSize && !this.#query.prepared.plan.modifies)) {
      this.program!.noteTooLarge();
      this.giveUp('too many rows');
      return undefined;
    }
    this.#attempt = attempt;
    for (const requestLock of attempt.deferred ?? noItems) requestLock();
    return rows;
  }
}

/** Whether a program would compute rows before the client asks for them. */
function isTooEarly({ readsOneRow }: Program, { isLazy, isDeferred }: QueryRequest): boolean {
  return isDeferred === true || (isLazy === true && !readsOneRow);
}
