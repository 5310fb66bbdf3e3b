import type { Value } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';

/**
 * The MinHash signature of a set: the `count` smallest hashes of its elements (Broder, "On the resemblance and
 * containment of documents", 1997). The overlap of two signatures estimates that of the sets.
 */
export class MinHash {
  readonly #count: number;
  /** Sorted in ascending order, without duplicates. */
  readonly #smallest: string[] = [];

  constructor(count: number) {
    this.#count = count;
  }

  add(value: Value): void {
    const hash = hashOf(stringifyJson(value));
    const smallest = this.#smallest;
    if (smallest.length === this.#count && hash >= smallest.at(-1)!) return;
    let [low, high] = [0, smallest.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (smallest[middle]! < hash) low = middle + 1;
      else high = middle;
    }
    if (smallest[low] === hash) return;
    smallest.splice(low, 0, hash);
    if (smallest.length > this.#count) smallest.pop();
  }

  signature(): readonly string[] {
    return this.#smallest;
  }
}

/** Returns a 64-bit hash in hexadecimal, from two multiplicative hashes that are mixed at the end. */
function hashOf(text: string): string {
  let [a, b] = [0x9e37_79b9, 0x85eb_ca6b];
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    a = Math.imul(a ^ unit, 0x9e37_79b1);
    b = Math.imul(b ^ unit, 0x5bd1_e995);
  }
  a = Math.imul(a ^ (a >>> 16), 0x85eb_ca6b) ^ Math.imul(b ^ (b >>> 13), 0xc2b2_ae35);
  b = Math.imul(b ^ (b >>> 16), 0x85eb_ca6b) ^ Math.imul(a ^ (a >>> 13), 0xc2b2_ae35);
  return [a, b].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
}
