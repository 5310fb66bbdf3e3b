/** The place of an item in an `InFlightList`. */
export interface InFlightLink<Item> {
  item: Item | undefined;
  previous: InFlightLink<Item> | undefined;
  next: InFlightLink<Item> | undefined;
}

/**
 * A doubly linked list for items that come and go at a high rate and are rarely listed, such as requests in flight.
 * Unlike a `ShortLivedMap`, it hashes nothing.
 */
export class InFlightList<Item> {
  #last: InFlightLink<Item> | undefined;

  add(item: Item): InFlightLink<Item> {
    const link = { item, previous: this.#last, next: undefined };
    if (this.#last !== undefined) this.#last.next = link;
    return (this.#last = link);
  }

  /** Removes an item. Doing so twice has no effect. */
  remove(link: InFlightLink<Item>): void {
    const { item, previous, next } = link;
    if (item === undefined) return;
    if (previous !== undefined) previous.next = next;
    if (next !== undefined) next.previous = previous;
    else this.#last = previous;
    link.item = link.previous = link.next = undefined;
  }

  /** Returns the items, oldest first. */
  values(): Item[] {
    const items: Item[] = [];
    for (let link = this.#last; link !== undefined; link = link.previous) items.push(link.item!);
    return items.reverse();
  }
}
