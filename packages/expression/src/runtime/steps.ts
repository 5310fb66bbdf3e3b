import type { Value, Steps } from '@themisdb/base';
import type { Evaluate, EvaluationContext, Row } from './contract.ts';

/**
 * Suspension and replay of expressions. Compiled expressions are plain functions, which cannot pause. A long
 * computation inside one is therefore written as `Steps` and called through `settle`. It usually finishes within the
 * time slice. Otherwise:
 *
 * 1. `settle` throws `EvaluationSuspended`, which unwinds the whole expression.
 * 2. The caller finishes the steps, yielding to the event loop in between, and appends the result to a `ReplayLog`.
 * 3. The expression is replayed from its start, and `settle` takes the result from the log.
 *
 * Invariants:
 *
 * 1. A replay takes the same path as the evaluation before it. Nondeterministic values, such as random numbers, are
 *    therefore logged too (see `once`).
 * 2. The caller has no side effects for a row until all expressions of that row have a value.
 */
export class EvaluationSuspended extends Error {
  override readonly name = 'Unfinished';
  readonly steps: Steps<unknown>;

  constructor(steps: Steps<unknown>) {
    super('expression evaluation was suspended, and the caller must resume it');
    this.steps = steps;
  }
}

/** The intermediate results of a replayed expression, in the order in which it requests them. */
export class ReplayLog {
  readonly #values: unknown[] = [];
  /**
   * The subexpressions (see `pausingAfter`) that have been fully evaluated, keyed by the log position at
   * which each began.
   */
  readonly #parts = new Map<number, { run: Evaluate; value: Value; end: number }>();
  #position = 0;

  add(value: unknown): void {
    this.#values.push(value);
  }

  /** Called before each replay. */
  rewind(): void {
    this.#position = 0;
  }

  /**
   * Evaluates a subexpression. If an earlier attempt has already completed it, returns the saved value
   * and skips the log entries that belong to it.
   */
  recallPart(run: Evaluate, row: Row, context: EvaluationContext): Value {
    const start = this.#position;
    const known = this.#parts.get(start);
    if (known?.run === run) {
      this.#position = known.end;
      return known.value;
    }
    const value = run(row, context);
    this.#parts.set(start, { run, value, end: this.#position });
    return value;
  }

  /** Returns the next logged result, or computes and logs a new one. */
  recall<T>(context: EvaluationContext, compute: () => T): T {
    if (this.#position < this.#values.length) return this.#values[this.#position++] as T;
    // Nested computations must not write to this log, because a replay skips them.
    context.replayLog = undefined;
    try {
      const value = compute();
      this.#values.push(value);
      this.#position++;
      return value;
    } finally {
      context.replayLog = this;
    }
  }
}

/** Runs `steps` inside an expression. Throws `EvaluationSuspended` if they outlast the time slice. */
export function settle<T>(steps: Steps<T>, context: EvaluationContext): T {
  const { replayLog } = context;
  if (replayLog === undefined) return runFirstSlice(steps, context);
  return replayLog.recall(context, () => runFirstSlice(steps, context));
}

/** Like `settle`, for the steps of an SQL routine, which yield wherever they could be interrupted. */
export function settleCall<T>(steps: Steps<T>, context: EvaluationContext): T {
  return settle(inTimeSlices(steps, context), context);
}

function* inTimeSlices<T>(steps: Steps<T>, context: EvaluationContext): Steps<T> {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
    if (context.work(0)) yield;
  }
}

function runFirstSlice<T>(steps: Steps<T>, context: EvaluationContext): T {
  let next = steps.next();
  while (next.done !== true) {
    if (context.canPause) throw new EvaluationSuspended(steps);
    context.nextTimeSlice();
    next = steps.next();
  }
  return next.value;
}

/**
 * Wraps a subexpression so that evaluation can be suspended after it. Otherwise, an expression with many
 * short parts could block the event loop for their combined duration.
 */
export function pausingAfter(run: Evaluate): Evaluate {
  return (row, context) => {
    const { replayLog } = context;
    const value =
      replayLog === undefined ? run(row, context) : replayLog.recallPart(run, row, context);
    if (replayLog !== undefined || context.work(0)) settle(pauseIfDue(context), context);
    return value;
  };
}

export function* pauseIfDue(context: EvaluationContext): Steps<void> {
  if (context.work(0)) yield;
}

/** Computes a nondeterministic value, such as a random number, so that a replay sees the same value. */
export function once<T>(context: EvaluationContext, compute: () => T): T {
  return context.replayLog === undefined ? compute() : context.replayLog.recall(context, compute);
}

/**
 * Recovers from an `EvaluationSuspended` thrown by `evaluate`: replays it and finishes its long computations. Any other
 * `error` is rethrown.
 */
export function* resume<T>(
  error: unknown,
  evaluate: () => T,
  context: EvaluationContext,
): Steps<T> {
  if (!(error instanceof EvaluationSuspended)) throw error;
  const replayLog = new ReplayLog();
  for (;;) {
    yield;
    const outcome = attempt(evaluate, replayLog, context);
    if (!(outcome instanceof EvaluationSuspended)) return outcome;
    replayLog.add(yield* outcome.steps);
  }
}

function attempt<T>(
  evaluate: () => T,
  replayLog: ReplayLog,
  context: EvaluationContext,
): T | EvaluationSuspended {
  replayLog.rewind();
  context.replayLog = replayLog;
  try {
    return evaluate();
  } catch (error) {
    if (error instanceof EvaluationSuspended) return error;
    throw error;
  } finally {
    context.replayLog = undefined;
  }
}
