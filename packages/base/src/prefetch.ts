/** Produces the next item while the caller processes the current one. */
export async function* prefetch<T>(items: AsyncIterable<T>): AsyncIterableIterator<T> {
  const iterator = items[Symbol.asyncIterator]();
  const next = (): Promise<IteratorResult<T>> => {
    const made = iterator.next();
    // Avoid an unhandled rejection. The error is still thrown when the item is awaited.
    made.catch(() => undefined);
    return made;
  };
  let coming = next();
  try {
    for (;;) {
      const { done, value } = await coming;
      if (done === true) return;
      coming = next();
      yield value as T;
    }
  } finally {
    await iterator.return?.();
  }
}
