/** The place of something that was read from a run file. The cache empties it when it needs the memory. */
export class Cached<Item> {
  item: Item | undefined;
  /** The read in flight, which concurrent callers share. */
  loading: Promise<Item> | undefined;
  bytes = 0;
  wasUsed = false;
  onEvicted: (() => void) | undefined;
}

const overheadBytes = 500;

/** Bounds the memory of blocks, indexes and filters. It evicts in order of arrival, with a second chance (CLOCK). */
export class BlockCache {
  bytes = 0;
  readonly bytesMax: number;
  #newer: Cached<unknown>[] = [];
  /** The oldest is last. */
  #older: Cached<unknown>[] = [];

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax;
  }

  add<Item>(place: Cached<Item>, item: Item, bytes: number): Item {
    place.item = item;
    this.bytes += place.bytes = bytes + overheadBytes;
    this.#newer.push(place);
    while (this.bytes > this.bytesMax) this.#visitOldest();
    return item;
  }

  #visitOldest(): void {
    if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), []];
    const place = this.#older.pop()!;
    if (place.wasUsed) this.#newer.push(place);
    else {
      this.bytes -= place.bytes;
      place.item = undefined;
      place.onEvicted?.();
    }
    place.wasUsed = false;
  }
}
