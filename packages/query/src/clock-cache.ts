interface Entry<Item> {
  readonly item: Item;
  readonly weight: number;
  wasUsed: boolean;
}

/** Keeps items up to a total weight. The oldest goes first, unless it was used: then it gets a second chance (CLOCK). */
export class ClockCache<Item> {
  readonly #weightMax: number;
  readonly #entries = new Map<string, Entry<Item>>();
  #weight = 0;

  constructor(weightMax: number) {
    this.#weightMax = weightMax;
  }

  get(key: string): Item | undefined {
    const entry = this.#entries.get(key);
    if (entry !== undefined) entry.wasUsed = true;
    return entry?.item;
  }

  /** The newest item is kept whatever it weighs. */
  set(key: string, item: Item, weight: number): void {
    this.#weight += weight - (this.#entries.get(key)?.weight ?? 0);
    this.#entries.delete(key);
    for (const [oldest, entry] of this.#entries) {
      if (this.#weight <= this.#weightMax) break;
      this.#entries.delete(oldest);
      if (entry.wasUsed) this.#entries.set(oldest, { ...entry, wasUsed: false });
      else this.#weight -= entry.weight;
    }
    this.#entries.set(key, { item, weight, wasUsed: false });
  }
}
