/**
 * A value or a promise of it. Lets a function avoid the cost of a promise when it has nothing to wait
 * for.
 */
export type Awaitable<T> = T | Promise<T>;

// `andThen` and `orElse` pass their last arguments on to their callbacks. Code that runs for every key or row uses this
// instead of a closure, which would be allocated even if nothing has to wait.

type Callback = (...given: never[]) => unknown;
type Untyped = (value: unknown, a?: unknown, b?: unknown, c?: unknown) => unknown;

function withArguments(callback: Callback, a: unknown, b?: unknown, c?: unknown): Untyped {
  return callWith.bind(callback as Untyped, a, b, c);
}

function callWith(this: Untyped, a: unknown, b: unknown, c: unknown, value: unknown): unknown {
  return this(value, a, b, c);
}

/**
 * Like `Promise.then`, but calls `next` synchronously if `value` is not a promise. It can therefore
 * throw as well as reject.
 */
export function andThen<T, R>(value: Awaitable<T>, next: (value: T) => Awaitable<R>): Awaitable<R>;
export function andThen<T, R, Rest extends [unknown, unknown?, unknown?]>(
  value: Awaitable<T>,
  next: (value: T, ...rest: Rest) => Awaitable<R>,
  ...rest: Rest
): Awaitable<R>;
export function andThen(
  value: unknown,
  next: Callback,
  a?: unknown,
  b?: unknown,
  c?: unknown,
): unknown {
  if (!(value instanceof Promise)) return (next as Untyped)(value, a, b, c);
  return value.then(
    a === undefined && b === undefined && c === undefined
      ? (next as Untyped)
      : withArguments(next, a, b, c),
  );
}

/** Returns `result` once `waiting` has ended. */
export function thenReturn<R>(waiting: Awaitable<unknown>, result: R): Awaitable<R> {
  return andThen(waiting, second<R>, result);
}

const second = <R>(_: unknown, result: R): R => result;

/** Like `try` and `catch` around `await work()`, but without a promise unless `work` returns one. */
export function orElse<T, State = undefined>(
  work: (state: State) => Awaitable<T>,
  recover: (error: unknown, state: State) => Awaitable<T>,
  state?: State,
): Awaitable<T> {
  let result: Awaitable<T>;
  try {
    result = work(state!);
  } catch (error) {
    return recover(error, state!);
  }
  if (!(result instanceof Promise)) return result;
  return result.catch(withArguments(recover, state) as (error: unknown) => Awaitable<T>);
}

/** Like `try` and `finally` around `await work()`, but without a promise unless `work` returns one. */
export function andFinally<T>(work: () => Awaitable<T>, cleanUp: () => void): Awaitable<T> {
  let result: Awaitable<T> | undefined;
  try {
    result = work();
  } finally {
    if (!(result instanceof Promise)) cleanUp();
  }
  return result instanceof Promise ? cleanUpAfter(result, cleanUp) : result;
}

/** `Promise.finally` would create three promises. */
function cleanUpAfter<T>(result: Promise<T>, cleanUp: () => void): Promise<T> {
  return result.then(
    (value) => {
      cleanUp();
      return value;
    },
    (error: unknown) => {
      cleanUp();
      throw error;
    },
  );
}

/** Calls `work`, and turns an exception into a rejected promise, as an async function would. */
export function rejecting<T>(work: () => Awaitable<T>): Awaitable<T> {
  try {
    return work();
  } catch (error) {
    return Promise.reject(error as Error);
  }
}

/** Like `Promise.then` with two handlers, which needs one promise less than `andThen` around `orElse`. */
export function settle<T, R>(
  work: () => Awaitable<T>,
  next: (value: T) => Awaitable<R>,
  recover: (error: unknown) => Awaitable<R>,
): Awaitable<R> {
  let result: Awaitable<T>;
  try {
    result = work();
  } catch (error) {
    return recover(error);
  }
  return result instanceof Promise ? result.then(next, recover) : next(result);
}

/**
 * Sequential code that seldom has to wait. It reads like an async function, with `yield* awaited(x)` for `await x`, but
 * creates no promise until it waits. `perform` runs it, and `yield*` runs it within another task.
 */
export type Task<T> = Generator<Promise<unknown>, T, unknown>;

/** The `await` of a `Task`. */
export function* awaited<T>(value: Awaitable<T>): Task<T> {
  return value instanceof Promise ? ((yield value) as T) : value;
}

/** Runs a task, synchronously up to its first wait. It can therefore throw as well as reject. */
export function perform<T>(task: Task<T>): Awaitable<T> {
  const step = task.next();
  if (step.done === true) return step.value;
  // Most tasks that wait do so only once, which then costs a single promise.
  return step.value.then(
    (value) => resume(task, task.next(value)),
    (error: unknown) => resume(task, task.throw(error)),
  );
}

type TaskStep<T> = IteratorResult<Promise<unknown>, T>;

function resume<T>(task: Task<T>, step: TaskStep<T>): Awaitable<T> {
  return step.done === true ? step.value : finish(task, step);
}

/** A chain of `then` would retain a promise for each wait. */
async function finish<T>(task: Task<T>, step: TaskStep<T>): Promise<T> {
  while (step.done !== true) {
    let value: unknown;
    try {
      value = await step.value;
    } catch (error) {
      step = task.throw(error);
      continue;
    }
    step = task.next(value);
  }
  return step.value;
}

/** Like `Promise.all`, but waits for all calls, so that none is still in flight after an error. */
export function allOrFirstError(calls: readonly unknown[]): Awaitable<void> {
  const pending = calls.filter((call) => call instanceof Promise);
  if (pending.length <= 1) return pending[0];
  return Promise.allSettled(pending).then((settled) => {
    for (const each of settled) if (each.status === 'rejected') throw each.reason;
  });
}
