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
