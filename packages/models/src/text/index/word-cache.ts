/** Longer words are not cached. */
const unitsMax = 12;
const entriesMax = 2 ** 18;
/** The limit keeps lookups fast in a full table, and for words that were chosen to collide. */
const probesMax = 8;

/**
 * A hash table from words to their ids, which needs no string allocation for a lookup. An entry
 * has three cells for the word's Latin-1 characters and one for its id.
 */
export class WordCache {
  readonly #compute: (written: string) => number;
  #cells = new Int32Array(4 * 256);
  #count = 0;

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
    const at = placeIn(cells, a, b, c);
    if (at >= 0 && cells[at] !== 0) return cells[at + 3]!;
    const number = this.#compute(text.slice(start, end));
    if (at < 0) return number;
    cells[at] = a;
    cells[at + 1] = b;
    cells[at + 2] = c;
    cells[at + 3] = number;
    if (++this.#count > cells.length / 8 && cells.length < 4 * entriesMax) this.#grow();
    return number;
  }

  #grow(): void {
    const old = this.#cells;
    const cells = (this.#cells = new Int32Array(2 * old.length));
    for (let from = 0; from < old.length; from += 4) {
      const at = old[from] === 0 ? -1 : placeIn(cells, old[from]!, old[from + 1]!, old[from + 2]!);
      for (let i = 0; at >= 0 && i < 4; i++) cells[at + i] = old[from + i]!;
    }
  }
}

/** Returns the offset of a word's entry, or of a free entry for it, or -1 if there is neither. */
function placeIn(cells: Int32Array, a: number, b: number, c: number): number {
  const hash = mixed(mixed(mixed(a) ^ b) ^ c);
  for (let probe = 0; probe < probesMax; probe++) {
    const at = ((hash + probe) << 2) & (cells.length - 1);
    if (cells[at] === 0 || (cells[at] === a && cells[at + 1] === b && cells[at + 2] === c))
      return at;
  }
  return -1;
}

function mixed(bits: number): number {
  const product = Math.imul(bits, 0x9e3779b1);
  return product ^ (product >>> 15);
}
