import type { Env, Value } from '@themisdb/base';
import { isErrorCode, errorSpec, themisError } from '@themisdb/protocol';
import type { Transaction } from '@themisdb/storage';
import type { EvaluationContext } from '../expression/contract.ts';
import type { KeyTable } from '../expression/key-table.ts';
import { Recent } from '../expression/recent.ts';
import type { SteadyList } from '../expression/steady-list.ts';
import { Answers, resume, Unfinished, type Steps } from '../expression/steps.ts';
import type { QueryName, QueryWarning } from '../query-engine.ts';
import { Meter, type MemoryPool } from './memory.ts';
import type { Counters, Run } from './operator.ts';
import type { Profiler } from './profile.ts';
import { RunContext } from './run-context.ts';
import type { Turns } from './turns.ts';

export interface ExecutionOptions {
  readonly transaction: Transaction;
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly turns: Turns;
  readonly name: QueryName;
  readonly namespace: string;
  /** The name of whoever asks, if there are users. */
  readonly user?: string | null | undefined;
  readonly memoryLimit: number;
  readonly pool: MemoryPool;
  /** On the monotonic clock; Infinity for none. */
  readonly deadlineMs: number;
  readonly maxRuntimeMs: number;
  readonly batchRows: number;
  readonly failOnWarning: boolean;
  readonly maxWarningCount: number;
  readonly profiler: Profiler | undefined;
  /** What DATE_NOW() tells. Default: the time now. */
  readonly nowMs?: number;
}

/** How long a query may keep the loop before it lets others have a turn. */
const sliceMs = 5;

/** How long a sleeping query takes at most to notice that it was killed. */
const sleepMsMax = 50;

/** One attempt at running a query. */
export class Execution implements Run {
  readonly transaction: Transaction;
  readonly memory: Meter;
  readonly profiler: Profiler | undefined;
  readonly batchRows: number;
  readonly context: EvaluationContext;
  readonly pausable: RunContext;
  readonly warnings: QueryWarning[] = [];
  progress: string | undefined;
  readonly counters: Counters = {
    scannedFull: 0,
    scannedIndex: 0,
    filtered: 0,
    documentLookups: 0,
    writesExecuted: 0,
    writesIgnored: 0,
    fullCount: 0,
  };
  readonly #options: ExecutionOptions;
  readonly #shared = new Map<number, unknown>();
  #sliceEndMs: number;
  #killed = false;
  #unfinished: Unfinished | undefined;
  #hasRepeated = false;

  constructor(options: ExecutionOptions) {
    const { env } = options;
    this.#options = options;
    options.turns.begin(options.name);
    this.transaction = options.transaction;
    this.memory = new Meter(options.memoryLimit, options.pool);
    this.batchRows = options.batchRows;
    this.profiler = options.profiler;
    this.#sliceEndMs = env.clock.monotonicMs() + sliceMs;
    const services = {
      nowMs: options.nowMs ?? env.clock.nowMs(),
      namespace: options.namespace,
      user: options.user,
      random: () => env.random.float(),
      randomBytes: (length: number) => env.random.bytes(length),
      warn: (code: string, message: string) => this.warn(code, message),
      charge: (bytes: number) => this.memory.chargeTransient(bytes),
      nextTurn: () => void this.#check(),
      listIndexes: new Recent<readonly Value[], KeyTable<number>>(this.memory),
      steadyLists: new Recent<object, SteadyList>(this.memory),
    };
    this.context = new RunContext(services, false);
    this.pausable = new RunContext(services, true);
  }

  kill(): void {
    this.#killed = true;
  }

  checkpoint(): boolean {
    this.memory.takeTransient();
    return this.#check() >= this.#sliceEndMs || this.pausable.mustPause;
  }

  async pause(): Promise<void> {
    const { env, turns } = this.#options;
    await turns.next();
    this.#sliceEndMs = env.clock.monotonicMs() + sliceMs;
    this.pausable.beginTurn();
    this.#check();
  }

  interrupted(error: unknown): void {
    if (!(error instanceof Unfinished)) throw error;
    this.#unfinished = error;
    this.pausable.mustPause = true;
  }

  async advance(index: number): Promise<number> {
    const unfinished = this.#unfinished;
    const { pausable } = this;
    let { answers } = pausable;
    pausable.answers = undefined;
    if (unfinished === undefined) {
      await this.pause();
      return index + 1;
    }
    this.#unfinished = undefined;
    this.#hasRepeated = true;
    if (answers === undefined) {
      // The first evaluation kept no answers: it starts afresh, with a whole turn.
      answers = new Answers();
      await this.pause();
    } else answers.add(await this.finish(unfinished.steps));
    answers.rewind();
    pausable.answers = answers;
    // So that the answers are forgotten after this row.
    pausable.mustPause = true;
    return index;
  }

  evaluate<T>(compute: (context: EvaluationContext) => T): T | Promise<T> {
    const { pausable } = this;
    try {
      return compute(pausable);
    } catch (error) {
      if (!(error instanceof Unfinished)) throw error;
      this.#hasRepeated = true;
      return this.finish(resume(error, () => compute(pausable), pausable));
    }
  }

  async finish<T>(steps: Steps<T>): Promise<T> {
    for (let next = steps.next(); ; next = steps.next()) {
      if (next.done === true) return next.value;
      if (typeof next.value === 'number') await this.#sleep(next.value);
      await this.pause();
    }
  }

  report(progress: string): void {
    this.progress = progress;
  }

  allowance(): ReturnType<Run['allowance']> {
    const { name, memoryLimit, deadlineMs, env } = this.#options;
    const runtimeMs = Math.max(1, deadlineMs - env.clock.monotonicMs());
    return { text: name.text, runtimeMs, memoryBytes: memoryLimit };
  }

  shared<T>(nodeId: number, make: () => T): T {
    if (!this.#shared.has(nodeId)) this.#shared.set(nodeId, make());
    return this.#shared.get(nodeId) as T;
  }

  warn(code: string, message: string): void {
    const number = isErrorCode(code) ? errorSpec(code).arango : warningNumbers[code];
    if (this.#options.failOnWarning) {
      throw themisError('AQL_WARNING', {
        message,
        details: { warning: code, ...(number === undefined ? {} : { warningErrorNum: number }) },
      });
    }
    if (this.warnings.length >= this.#options.maxWarningCount) return;
    // An expression that was evaluated again may warn again.
    const isKnown = (known: QueryWarning): boolean =>
      known.code === code && known.message === message;
    if (this.#hasRepeated && this.warnings.some(isKnown)) return;
    this.warnings.push({ code, message, arangoErrorNum: number });
  }

  /** Looks up now and then, so that a query that sleeps can be killed. */
  async #sleep(delayMs: number): Promise<void> {
    const { clock, timers } = this.#options.env;
    const endMs = clock.monotonicMs() + delayMs;
    for (let leftMs = delayMs; leftMs > 0; leftMs = endMs - clock.monotonicMs()) {
      this.#options.turns.end();
      await timers.sleep(Math.min(leftMs, sleepMsMax));
      this.#check();
    }
  }

  #check(): number {
    if (this.#killed) throw themisError('QUERY_KILLED', { message: 'The query was killed.' });
    this.#options.turns.begin(this.#options.name);
    const now = this.#options.env.clock.monotonicMs();
    if (now < this.#options.deadlineMs) return now;
    throw pastDeadline(this.#options.maxRuntimeMs);
  }
}

export function pastDeadline(maxRuntimeMs: number): Error {
  return themisError('QUERY_TIMEOUT', {
    message: `The query ran longer than the ${maxRuntimeMs} ms allowed.`,
    details: { maxRuntimeMs },
  });
}

const warningNumbers: Readonly<Record<string, number>> = { AQL_INVALID_ARGUMENT_TYPE: 1542 };
