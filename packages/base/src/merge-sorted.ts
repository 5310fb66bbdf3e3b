/**
 * Merges sources that yield sorted batches. An empty batch means that a source is still working, and is
 * passed on to the caller.
 */
export async function* mergeSorted<T>(
  sources: readonly AsyncGenerator<readonly T[], void>[],
  compare: (a: T, b: T) => number,
): AsyncGenerator<T[], void> {
  let cursors = sources.map((source) => new Cursor(source));
  try {
    while (cursors.length > 0) {
      const used = cursors.filter(({ head }) => head === undefined);
      await Promise.all(used.map((cursor) => cursor.fill()));
      cursors = cursors.filter(({ isAtEnd }) => !isAtEnd);
      yield readyItems(cursors, compare);
    }
  } finally {
    await Promise.all(sources.map((source) => source.return()));
  }
}

/** Takes items in order until some source needs its next batch. */
function readyItems<T>(cursors: readonly Cursor<T>[], compare: (a: T, b: T) => number): T[] {
  const out: T[] = [];
  if (cursors.length === 0 || cursors.some(({ head }) => head === undefined)) return out;
  for (;;) {
    let first = cursors[0]!;
    for (const cursor of cursors)
      if (cursor !== first && compare(cursor.head!, first.head!) < 0) first = cursor;
    out.push(first.head!);
    first.at++;
    if (first.head === undefined) return out;
  }
}

class Cursor<T> {
  readonly #source: AsyncGenerator<readonly T[], void>;
  #items: readonly T[] = [];
  at = 0;
  isAtEnd = false;

  constructor(source: AsyncGenerator<readonly T[], void>) {
    this.#source = source;
  }

  get head(): T | undefined {
    return this.#items[this.at];
  }

  async fill(): Promise<void> {
    const next = await this.#source.next();
    this.isAtEnd = next.done === true;
    this.#items = next.done === true ? [] : next.value;
    this.at = 0;
  }
}
