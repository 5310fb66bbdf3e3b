/** An index that can write its segments in memory to disk early. */
export interface Sealable {
  sealEarly(): void;
}

/** Sizes are relative to the size at which an index seals its segments on its own. */
const totalMax = 2;
/** The limit that includes the indexes that are being sealed. */
const withSealingMax = 3;
const sealedMin = 1 / 8;

/**
 * Bounds the unsealed writes of all indexes of a node together, because a restart has to index them again. Without it,
 * the time of a restart would grow with the number of shards and collections.
 */
export class UnsealedWrites {
  readonly #sizes = new Map<Sealable, number>();
  #total = 0;
  readonly #sealings = new Map<Promise<unknown>, () => number>();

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

  /** Counts the writes of an index that is being sealed, until the sealing has succeeded or failed. */
  noteSealing(sealing: Promise<void>, size: () => number): void {
    const ended: Promise<unknown> = Promise.allSettled([sealing]).then(() =>
      this.#sealings.delete(ended),
    );
    this.#sealings.set(ended, size);
  }

  /**
   * Returns a promise if the writers of an index have to wait for a sealing.
   * @param size The size of the writes since its last sealing began. An index that receives few writes is never held up by others.
   */
  throttle(size: number): Promise<unknown> | undefined {
    if (this.#sealings.size === 0 || size < sealedMin) return undefined;
    let total = this.#total;
    for (const sizeOf of this.#sealings.values()) total += sizeOf();
    return total < withSealingMax ? undefined : Promise.race(this.#sealings.keys());
  }
}
