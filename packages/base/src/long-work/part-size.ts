/** How much larger than the last one a part can be. One large row among small ones thus comes with few others. */
export const partGrowth = 4;

/** Chooses how many rows to read next, by the sizes of the last ones. An engine tells the size of a row only by returning it. */
export class PartSize {
  #count: number;
  readonly #countMax: number;
  readonly #bytesMax: number;

  constructor(first: number, countMax: number, bytesMax: number) {
    this.#count = Math.min(first, countMax);
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
  }

  get count(): number {
    return this.#count;
  }

  /** @param isCut Whether the read has stopped at these rows because the further ones were large. */
  note(count: number, bytes: number, isCut: boolean = false): void {
    if (count === 0) return;
    const grown = partGrowth * (isCut ? count : this.#count);
    this.#count = Math.min(this.#countMax, grown, this.#fitting(count, bytes));
  }

  /** Lowers the count, so that a part fits even if all its rows have this size. */
  allowFor(rowBytes: number): void {
    this.#count = Math.min(this.#count, this.#fitting(1, rowBytes));
  }

  #fitting(count: number, bytes: number): number {
    return Math.ceil((count * this.#bytesMax) / Math.max(bytes, 1));
  }
}
