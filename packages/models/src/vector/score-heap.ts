/** A binary min-heap of numbers, keyed by score, that allocates no object per entry. */
export class ScoreHeap {
  size = 0;
  #scores: Float64Array;
  #items: Int32Array;
  readonly #winsTie: ((a: number, b: number) => boolean) | undefined;

  /** @param winsTie Whether an item comes before another of the same score. */
  constructor(winsTie?: (a: number, b: number) => boolean, capacity: number = 64) {
    this.#winsTie = winsTie;
    this.#scores = new Float64Array(capacity);
    this.#items = new Int32Array(capacity);
  }

  get lowest(): number {
    return this.size === 0 ? Infinity : this.#scores[0]!;
  }

  clear(): void {
    this.size = 0;
  }

  push(item: number, score: number): void {
    if (this.size === this.#items.length) this.#grow();
    const scores = this.#scores;
    const items = this.#items;
    let at = this.size++;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!this.#isBefore(item, score, items[parent]!, scores[parent]!)) break;
      scores[at] = scores[parent]!;
      items[at] = items[parent]!;
      at = parent;
    }
    scores[at] = score;
    items[at] = item;
  }

  /** Removes the item with the lowest score. */
  pop(): number {
    const scores = this.#scores;
    const items = this.#items;
    const top = items[0]!;
    const size = --this.size;
    const score = scores[size]!;
    const item = items[size]!;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= size) break;
      const other = child + 1;
      if (
        other < size &&
        this.#isBefore(items[other]!, scores[other]!, items[child]!, scores[child]!)
      )
        child = other;
      if (!this.#isBefore(items[child]!, scores[child]!, item, score)) break;
      scores[at] = scores[child]!;
      items[at] = items[child]!;
      at = child;
    }
    scores[at] = score;
    items[at] = item;
    return top;
  }

  #isBefore(a: number, scoreOfA: number, b: number, scoreOfB: number): boolean {
    return scoreOfA < scoreOfB || (scoreOfA === scoreOfB && this.#winsTie?.(a, b) === true);
  }

  #grow(): void {
    const scores = new Float64Array(this.#scores.length * 2);
    scores.set(this.#scores);
    this.#scores = scores;
    const items = new Int32Array(this.#items.length * 2);
    items.set(this.#items);
    this.#items = items;
  }
}
