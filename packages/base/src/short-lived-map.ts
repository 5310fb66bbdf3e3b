interface Cell<Item> {
  item: Item | undefined;
}

/**
 * A long-lived map for short-lived items, such as requests in flight. Keys should be numbers or short
 * strings.
 *
 * A plain `Map` is a poor fit. V8 rebuilds the hash table of a `Map` every few deletions. If the map is
 * long-lived, the discarded tables keep their items alive until the next full garbage collection. Every
 * request, with everything it references, would then be promoted to the old generation.
 *
 * This map wraps each item in a cell and clears the cell on deletion, so a discarded table retains only
 * empty cells.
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
