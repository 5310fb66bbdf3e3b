/** Longer words are not cached. */
const unitsMax = 12;
const entriesMax = 2 ** 16;

/**
 * A direct-mapped cache from words to their ids, which needs no string allocation for a lookup. An entry
 * has three cells for the word's Latin-1 characters and one for its id.
 */
export class WordCache {
  readonly #compute: (written: string) => number;
  #cells = new Int32Array(4 * 256);
  #misses = 0;

  constructor(compute: (written: string) => number) {
    this.#compute = compute;
  }

  get bytes(): number {
    return this.#cells.byteLength;
  }

  numberOf(text: string, start: number, end: number): number {
    let a = 0;
    let b = 0;
    let c = 0;
    for (let i = 0; i < end - start; i++) {
      const unit = text.charCodeAt(start + i);
      if (unit > 0xff || i === unitsMax) return this.#compute(text.slice(start, end));
      if (i < 4) a = (a << 8) | unit;
      else if (i < 8) b = (b << 8) | unit;
      else c = (c << 8) | unit;
    }
    const cells = this.#cells;
    const at = (mixed(mixed(mixed(a) ^ b) ^ c) << 2) & (cells.length - 1);
    if (cells[at] === a && cells[at + 1] === b && cells[at + 2] === c) return cells[at + 3]!;
    const number = this.#compute(text.slice(start, end));
    cells.set([a, b, c, number], at);
    const entries = cells.length / 4;
    if (++this.#misses > entries && entries < entriesMax)
      this.#cells = new Int32Array(4 * cells.length);
    return number;
  }
}

function mixed(bits: number): number {
  const product = Math.imul(bits, 0x9e3779b1);
  return product ^ (product >>> 15);
}
