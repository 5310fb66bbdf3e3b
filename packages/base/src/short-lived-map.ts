interface Cell<Item> {
  item: Item | undefined;
}

/**
 * A long-lived map for short-lived items, such as requests in flight. Keys should be numbers or short
 * strings.
 *
 * V8 rebuilds the table of a `Map` every few deletions, and the discarded tables of an old map keep
 * their items alive until the next full garbage collection. Every request would therefore be promoted to
 * the old generation, with everything it references. This map stores items in cells that are cleared on
 * deletion, so old tables retain nothing else.
 */
export class ShortLivedMap<Key, Item> {
  readonly #cells = new Map<Key, Cell<Item>>();

  get size(): number {
    return this.#cells.size;
  }

  has(key: Key): boolean {
    return this.#cells.has(key);
  }

  get(key: Key): Item | undefined {
    return this.#cells.get(key)?.item;
  }

  set(key: Key, item: Item): void {
    this.#cells.set(key, { item });
  }

  delete(key: Key): void {
    const cell = this.#cells.get(key);
    if (cell === undefined) return;
    cell.item = undefined;
    this.#cells.delete(key);
  }

  clear(): void {
    this.#cells.clear();
  }

  /** Iterates in insertion order. Items may be deleted during the iteration. */
  *values(): Generator<Item, void> {
    for (const { item } of this.#cells.values()) yield item!;
  }
}
