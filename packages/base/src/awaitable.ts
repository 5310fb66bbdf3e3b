/**
 * A value or a promise of it. Lets a function avoid the cost of a promise when it has nothing to wait
 * for.
 */
export type Awaitable<T> = T | Promise<T>;

/**
 * Like `Promise.then`, but calls `next` synchronously if `value` is not a promise. It can therefore
 * throw as well as reject.
 */
export function andThen<T, R>(value: Awaitable<T>, next: (value: T) => Awaitable<R>): Awaitable<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** Like `try` and `catch` around `await work()`, but without a promise unless `work` returns one. */
export function orElse<T>(
  work: () => Awaitable<T>,
  recover: (error: unknown) => Awaitable<T>,
): Awaitable<T> {
  let result: Awaitable<T>;
  try {
    result = work();
  } catch (error) {
    return recover(error);
  }
  return result instanceof Promise ? result.catch(recover) : result;
}

/** Like `try` and `finally` around `await work()`, but without a promise unless `work` returns one. */
export function andFinally<T>(work: () => Awaitable<T>, cleanUp: () => void): Awaitable<T> {
  let result: Awaitable<T> | undefined;
  try {
    result = work();
  } finally {
    if (!(result instanceof Promise)) cleanUp();
  }
  if (!(result instanceof Promise)) return result;
  // `Promise.finally` would create three promises.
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

/** Like `while (condition()) await step()`, but without a promise until a step returns one. */
export function repeatWhile(
  condition: () => boolean,
  step: () => Awaitable<void>,
): Awaitable<void> {
  while (condition()) {
    const waiting = step();
    if (waiting instanceof Promise) return repeatAfter(waiting, condition, step);
  }
  return undefined;
}

async function repeatAfter(
  first: Promise<void>,
  condition: () => boolean,
  step: () => Awaitable<void>,
): Promise<void> {
  await first;
  while (condition()) {
    const waiting = step();
    if (waiting instanceof Promise) await waiting;
  }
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
  return resume(task, task.next());
}

function resume<T>(task: Task<T>, step: IteratorResult<Promise<unknown>, T>): Awaitable<T> {
  if (step.done === true) return step.value;
  return step.value.then(
    (value) => resume(task, task.next(value)),
    (error: unknown) => resume(task, task.throw(error)),
  );
}
