import { newFetchSize } from './scans/fetch-records.ts';
import {
  type Env,
  type HeapConsumer,
  type Holder,
  type Quota,
  type Value,
  isThemisError,
  type Awaitable,
  andFinally,
  type Steps,
  type QueryIdentity,
  type Scheduler,
  TimeSlice,
  type AccountOwner,
  type PartSize,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { isErrorCode, errorSpec, themisError } from '@themisdb/protocol';
import type { Transaction, CommandSnapshot, TableWriter } from '@themisdb/storage';
import { type TokenRange } from '@themisdb/sharding';
import {
  type EvaluationContext,
  type InvariantValue,
  type KeyTable,
  QueryLocalCache,
  ReplayLog,
  resume,
  EvaluationSuspended,
} from '@themisdb/expression';
import type { QueryWarning } from '@themisdb/planner';
import { QueryAccount } from './memory.ts';
import { type Counters, type Execution, type ValueSpools, noCounts } from './operator.ts';
import type { Profiler } from './profile.ts';
import { RunContext, type ExecutionServices } from './run-context.ts';
import type { QueryFiles, SpillFolder, TemporaryFile } from './spill/spill-folder.ts';
import { RunSpools, type Spool } from './spill/spool.ts';

/** What all attempts of a query share. */
export interface ExecutionSettings {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'heap' | 'foreground'>;
  readonly scheduler: Scheduler;
  readonly name: QueryIdentity;
  readonly memoryLimit: number;
  readonly pool: Quota;
  readonly spill: SpillFolder | undefined;
  /** The quota holder, usually a user, to which the query's use of `pool` is charged. */
  readonly holder?: Holder | undefined;
  readonly owner?: AccountOwner | undefined;
  /** The deadline on the monotonic clock, or Infinity if there is none. */
  readonly deadlineMs: number;
  readonly maxRuntimeMs: number;
  readonly batchRows: number;
  readonly failOnWarning: boolean;
  readonly maxWarningCount: number;
}

interface ExecutionOptions {
  readonly transaction: Transaction;
  /** The snapshot that the query reads, and closes. */
  readonly snapshot?: CommandSnapshot | undefined;
  readonly isRowByRow?: boolean;
  /** Those of a program's reads, which its effects continue. */
  readonly counters?: Counters | undefined;
  readonly namespace: string;
  /** The caller's user name, if authentication is enabled. */
  readonly user?: string | null | undefined;
  readonly hasTokenLimits?: boolean | undefined;
  readonly session?: EvaluationContext['session'];
  readonly profiler: Profiler | undefined;
  readonly heapConsumer?: HeapConsumer | undefined;
  readonly sessionSettings?: { readonly values: object } | undefined;
  readonly onProgress?: ((progress: string) => void) | undefined;
  /** The value of DATE_NOW(). Defaults to the current time. */
  readonly nowMs?: number;
  readonly owner?: {
    /** Whether the caller can handle `SubqueryTooLarge` now. */
    readonly mayReplan: boolean;
    readonly sharedSpools: ReadonlyMap<number, Spool>;
  };
}

/** The longest delay before a sleeping query notices that it was killed. */
const sleepMsMax = 50;

/** One attempt at running a query. */
export class QueryExecution implements Execution, ExecutionServices, HeapConsumer {
  ringRanges: readonly TokenRange[] | undefined;
  transaction: Transaction;
  readonly isRowByRow: boolean;
  readonly #snapshot: CommandSnapshot | undefined;
  readonly memory: QueryAccount;
  readonly profiler: Profiler | undefined;
  readonly batchRows: number;
  readonly pausable: RunContext;
  readonly warnings: QueryWarning[] = [];
  progress: string | undefined;
  returnedBytes = 0;
  readonly counters: Counters;
  readonly #settings: ExecutionSettings;
  readonly #options: ExecutionOptions;
  #fetchSizes: Map<number, PartSize> | undefined;
  #shared: Map<number, unknown> | undefined;
  readonly #slice: TimeSlice;
  #listIndexes: ExecutionServices['listIndexes'] | undefined;
  #invariants: ExecutionServices['invariants'] | undefined;
  #context: EvaluationContext | undefined;

  #failure: Error | undefined;
  #isClosed = false;
  #files: QueryFiles | undefined;
  #spools: RunSpools | undefined;
  #suspended: EvaluationSuspended | undefined;
  #hasRepeated = false;
  #written: { readonly table: CollectionInfo; readonly writer: TableWriter } | undefined;

  constructor(settings: ExecutionSettings, options: ExecutionOptions) {
    const { env } = settings;
    this.#settings = settings;
    this.#options = options;
    settings.scheduler.begin(settings.name);
    const { transaction, snapshot, isRowByRow = false } = options;
    this.#snapshot = snapshot;
    this.transaction = snapshot === undefined ? transaction : transaction.at(snapshot);
    this.isRowByRow = isRowByRow;
    this.counters = options.counters ?? noCounts();
    this.memory = new QueryAccount(settings, settings.owner?.memory);
    this.batchRows = settings.batchRows;
    this.profiler = options.profiler;
    const startMs = env.clock.monotonicMs();
    if (options.heapConsumer !== undefined) env.heap?.sample(options.heapConsumer, startMs);
    this.#slice = TimeSlice.forQuery(env, settings, startMs);
    this.pausable = new RunContext(this, options, options.nowMs ?? env.clock.nowMs(), true);
  }

  get listIndexes(): ExecutionServices['listIndexes'] {
    return (this.#listIndexes ??= new QueryLocalCache<readonly Value[], KeyTable<number>>(
      this.memory,
    ));
  }

  get invariants(): ExecutionServices['invariants'] {
    return (this.#invariants ??= new QueryLocalCache<object, InvariantValue>(this.memory));
  }

  get random(): Env['random'] {
    return this.#settings.env.random;
  }

  nextTimeSlice(): void {
    this.#check();
  }

  kill(reason?: unknown): void {
    this.#failure = killed(reason);
  }

  writer(table: CollectionInfo): TableWriter {
    if (this.#written?.table !== table)
      this.#written = { table, writer: this.transaction.writer(table) };
    return this.#written.writer;
  }

  fetchSize({ id }: CollectionInfo): PartSize {
    const sizes = (this.#fetchSizes ??= new Map<number, PartSize>());
    if (!sizes.has(id)) sizes.set(id, newFetchSize());
    return sizes.get(id)!;
  }

  withNewestWrites<T>(work: () => Awaitable<T>): Awaitable<T> {
    const { transaction } = this;
    this.transaction = transaction.at(undefined);
    return andFinally(work, () => void (this.transaction = transaction));
  }

  outOfMemory(error: Error): void {
    this.#failure = error;
  }

  /** Releases the memory and removes the temporary files, also those of operators that were not closed. */
  close(): void {
    this.#snapshot?.close();
    this.#isClosed = true;
    this.memory.close();
    this.#settings.env.heap?.forget(this);
    this.#files?.close();
  }

  get context(): EvaluationContext {
    return (this.#context ??= new RunContext(this, this.#options, this.pausable.nowMs, false));
  }

  get spools(): ValueSpools {
    return (this.#spools ??= new RunSpools(this, this.#options.owner?.sharedSpools));
  }

  mayReplan(): boolean {
    return this.#options.owner?.mayReplan === true;
  }

  temporaryFile(): TemporaryFile {
    const { spill, holder } = this.#settings;
    this.#files ??= spill!.forQuery(holder);
    return this.#files.create();
  }

  get warningCount(): number {
    return this.warnings.length;
  }

  noteRowWise(rows: number): void {
    this.profiler?.noteRowWise(rows);
  }

  noteSpill(nodeId: number, bytes: number): void {
    if (bytes === 0) return;
    this.counters.spilledBytes += bytes;
    this.profiler?.noteSpill(nodeId, bytes);
  }

  checkpoint(): boolean {
    this.memory.takeTransient();
    return this.#slice.isOverAt(this.#check()) || this.pausable.mustPause;
  }

  async pause(): Promise<void> {
    await this.#slice.pause();
    this.pausable.beginTimeSlice();
    this.#check();
  }

  interrupted(error: unknown): void {
    if (!(error instanceof EvaluationSuspended)) throw error;
    this.#suspended = error;
    this.pausable.mustPause = true;
  }

  async advance(index: number, keepsValues = true): Promise<number> {
    const unfinished = this.#suspended;
    const { pausable } = this;
    let { replayLog } = pausable;
    pausable.replayLog = undefined;
    if (unfinished === undefined) {
      if (!keepsValues) this.memory.takeTransient();
      await this.pause();
      return index + 1;
    }
    this.#suspended = undefined;
    this.#hasRepeated = true;
    await this.pause();
    // Expressions are first evaluated without a replay log, because few ever pause. This one did pause,
    // so create a log and evaluate it again (see `runtime/steps.ts`).
    if (replayLog === undefined) replayLog = new ReplayLog();
    else replayLog.add(await this.finish(unfinished.steps));
    replayLog.rewind();
    pausable.replayLog = replayLog;
    // Forces a call to `advance` after this row, which discards the replay log.
    pausable.mustPause = true;
    return index;
  }

  evaluate<T>(compute: (context: EvaluationContext) => T): T | Promise<T> {
    return this.evaluateFor(callWith<T>, compute);
  }

  evaluateFor<T, Input>(
    compute: (input: Input, context: EvaluationContext) => T,
    input: Input,
  ): T | Promise<T> {
    const { pausable } = this;
    try {
      return compute(input, pausable);
    } catch (error) {
      if (!(error instanceof EvaluationSuspended)) throw error;
      this.#hasRepeated = true;
      return this.finish(resume(error, compute.bind(undefined, input, pausable), pausable));
    }
  }

  async finish<T>(steps: Steps<T>): Promise<T> {
    for (let next = steps.next(); ; next = steps.next()) {
      if (next.done === true) return next.value;
      const { sleepMs } = this.pausable;
      if (sleepMs !== undefined) await this.#sleep(sleepMs);
      await this.pause();
    }
  }

  sessionSettings(): object | undefined {
    return this.#options.sessionSettings?.values;
  }

  report(progress: string): void {
    this.progress = progress;
    this.#options.onProgress?.(progress);
  }

  allowance(): ReturnType<Execution['allowance']> {
    const { name, memoryLimit, deadlineMs, env } = this.#settings;
    const runtimeMs = Math.max(1, deadlineMs - env.clock.monotonicMs());
    return { text: name.text, runtimeMs, memoryBytes: memoryLimit };
  }

  shared<T>(nodeId: number, make: () => T): T {
    this.#shared ??= new Map();
    if (!this.#shared.has(nodeId)) this.#shared.set(nodeId, make());
    return this.#shared.get(nodeId) as T;
  }

  /** Whether `shared` has been called for a node. */
  hasShared(nodeId: number): boolean {
    return this.#shared?.has(nodeId) === true;
  }

  warn(code: string, message: string): void {
    const number = isErrorCode(code) ? errorSpec(code).arango : warningNumbers[code];
    if (this.#settings.failOnWarning) {
      throw themisError('AQL_WARNING', {
        message,
        details: { warning: code, ...(number === undefined ? {} : { warningErrorNum: number }) },
      });
    }
    if (this.warnings.length >= this.#settings.maxWarningCount) return;
    // An expression that was paused is evaluated again from its start, and may raise the same warning
    // twice.
    const isKnown = (known: QueryWarning): boolean =>
      known.code === code && known.message === message;
    if (this.#hasRepeated && this.warnings.some(isKnown)) return;
    this.warnings.push({ code, message, arangoErrorNum: number });
  }

  /** Sleeps in short intervals, so that a sleeping query can be killed. */
  async #sleep(delayMs: number): Promise<void> {
    const { clock, timers } = this.#settings.env;
    const endMs = clock.monotonicMs() + delayMs;
    this.pausable.sleepMs = undefined;
    for (let leftMs = delayMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
      this.#settings.scheduler.end();
      await timers.sleep(Math.min(leftMs, sleepMsMax));
      this.#check();
    }
  }

  #check(): number {
    this.#settings.scheduler.begin(this.#settings.name);
    const now = this.#settings.env.clock.monotonicMs();
    if (!this.#isClosed) this.#settings.env.heap?.sample(this.#options.heapConsumer ?? this, now);
    if (this.#failure !== undefined) throw this.#failure;
    if (now < this.#settings.deadlineMs) return now;
    throw pastDeadline(this.#settings.maxRuntimeMs);
  }
}

function callWith<T>(compute: (context: EvaluationContext) => T, context: EvaluationContext): T {
  return compute(context);
}

export function pastDeadline(maxRuntimeMs: number): Error {
  return themisError('QUERY_TIMEOUT', {
    message: `The query ran longer than the ${maxRuntimeMs} ms allowed.`,
    details: { maxRuntimeMs },
  });
}

/**
 * Translates V8's errors for a value that is too deep for the call stack or too long for a string. Queries can build
 * such values step by step, and checking every step would slow down all of them.
 */
export function asQueryError(error: unknown): unknown {
  if (!(error instanceof RangeError) || !/call stack|string length/.test(error.message))
    return error;
  return themisError('LIMIT_EXCEEDED', {
    message: 'A value of the query is nested too deeply, or is too large to process.',
    details: { limit: 'value' },
    cause: error,
  });
}

const warningNumbers: Readonly<Record<string, number>> = { AQL_INVALID_ARGUMENT_TYPE: 1542 };

/** @param reason That of the signal, if one has aborted the query. */
export function killed(reason: unknown): Error {
  const why = isThemisError(reason) ? `: ${reason.message}` : '.';
  return themisError('QUERY_KILLED', { message: `The query was killed${why}` });
}
