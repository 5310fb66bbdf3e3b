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
