import { compareBytes } from '@themisdb/base';

/** The head of a key is its first 16 bytes, padded with zeros. */
const headWords = 4;
const wanted = new Uint32Array(headWords);

/**
 * Binary search over an immutable sorted list. After many searches it packs the key heads into one
 * array, because in a large map each comparison with a separate key object costs several CPU cache
 * misses.
 */
export class KeySearch<Item> {
  readonly #items: readonly Item[];
  readonly #keyOf: (item: Item) => Uint8Array;
  #heads: Uint32Array | undefined;
  #searches = 0;

  constructor(items: readonly Item[], keyOf: (item: Item) => Uint8Array) {
    this.#items = items;
    this.#keyOf = keyOf;
  }

  /** The index of the first item whose key is not below `key`. */
  lowerBound(key: Uint8Array): number {
    return this.#firstFrom(key, 0);
  }

  /** The index of the first item whose key is above `key`. */
  upperBound(key: Uint8Array): number {
    return this.#firstFrom(key, 1);
  }

  /** Finds the first item whose comparison with `key` gives at least `orderMin`. */
  #firstFrom(key: Uint8Array, orderMin: number): number {
    const items = this.#items;
    if (this.#heads === undefined && ++this.#searches > 8 + items.length / 2) this.#pack();
    const heads = this.#heads;
    if (heads !== undefined) writeHead(key, wanted, 0);
    let low = 0;
    for (let high = items.length; low < high;) {
      const middle = (low + high) >>> 1;
      const order = heads === undefined ? 0 : compareToWanted(heads, middle * headWords);
      if ((order || compareBytes(this.#keyOf(items[middle]!), key)) >= orderMin) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  #pack(): void {
    const heads = (this.#heads = new Uint32Array(this.#items.length * headWords));
    this.#items.forEach((item, i) => writeHead(this.#keyOf(item), heads, i * headWords));
  }
}

function writeHead(key: Uint8Array, out: Uint32Array, at: number): void {
  for (let i = 0, word = 0; i < 4 * headWords; i++) {
    word = (word << 8) | (i < key.length ? key[i]! : 0);
    if (i % 4 === 3) out[at + (i >> 2)] = word;
  }
}

function compareToWanted(heads: Uint32Array, at: number): number {
  for (let i = 0; i < headWords; i++)
    if (heads[at + i] !== wanted[i]) return heads[at + i]! < wanted[i]! ? -1 : 1;
  return 0;
}
