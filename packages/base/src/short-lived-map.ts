interface Cell<Item> {
  item: Item | undefined;
}

/**
 * A map that lives long, for items that do not, such as the requests under way. Keys should be numbers or short
 * strings.
 *
 * V8 rebuilds the table of a `Map` after every few deletions, and the discarded tables of an old map keep their items
 * alive until the next full collection. So every request would be copied into the old generation, with all that it
 * refers to. Here those tables keep only empty cells.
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

  /** In the order of insertion. Items may be deleted meanwhile. */
  *values(): Generator<Item, void> {
    for (const { item } of this.#cells.values()) yield item!;
  }
}
