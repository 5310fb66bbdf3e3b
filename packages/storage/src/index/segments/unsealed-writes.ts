/** An index that can write its segments in memory to disk early. */
export interface Sealable {
  sealEarly(): void;
}

/** Sizes are relative to the size at which an index seals its segments on its own. */
const totalMax = 2;
const sealedMin = 1 / 8;

/**
 * Bounds the unsealed writes of all indexes of a node together, because a restart has to index them again. Without it,
 * the time of a restart would grow with the number of shards and collections.
 */
export class UnsealedWrites {
  readonly #sizes = new Map<Sealable, number>();
  #total = 0;

  /** Notes the size of an index's unsealed writes, and has the largest ones sealed if the total is too high. */
  note(index: Sealable, size: number): void {
    this.#total += size - (this.#sizes.get(index) ?? 0);
    if (size === 0) this.#sizes.delete(index);
    else this.#sizes.set(index, size);
    if (size === 0 || this.#total <= totalMax) return;
    let [largest, most] = [index, size];
    for (const [other, its] of this.#sizes) if (its > most) [largest, most] = [other, its];
    if (most >= sealedMin) largest.sealEarly();
  }
}
