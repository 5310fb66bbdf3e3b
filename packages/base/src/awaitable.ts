/** A result that needs a promise only if there was something to wait for. */
export type Awaitable<T> = T | Promise<T>;

/** Goes on at once where the value is there already. `next` may therefore throw as well as reject. */
export function andThen<T, R>(value: Awaitable<T>, next: (value: T) => Awaitable<R>): Awaitable<R> {
  return value instanceof Promise ? value.then(next) : next(value);
}
