import { objectFrom, type Value } from '@themisdb/base';
import type { Vector } from '@themisdb/columnar';
import type { Execution } from '../operator.ts';
import { hashesOf } from './hash-table.ts';

const wordsMax = 2 ** 18;

/** A set of join keys that can be sent to other nodes. It passes about 1 % of other keys too. Each key has three bits in one word. */
export class BloomFilter {
  readonly #seed: number;
  readonly #words: Int32Array;

  private constructor(seed: number, words: Int32Array) {
    this.#seed = seed;
    this.#words = words;
  }

  static forKeys(count: number, run: Execution): BloomFilter {
    return new BloomFilter(
      (run.pausable.random() * 2 ** 32) | 0,
      new Int32Array(Math.min(wordsMax, 16 + (count >> 1))),
    );
  }

  static from(value: Value): BloomFilter {
    const { seed, words } = value as { seed: number; words: number[] };
    return new BloomFilter(seed, new Int32Array(words));
  }

  toValue(): Value {
    return objectFrom({ seed: this.#seed, words: [...this.#words] });
  }

  async add(keys: readonly Vector[], length: number, run: Execution): Promise<void> {
    for (const hash of await hashesOf(keys, length, this.#seed, run))
      this.#words[this.#wordOf(hash)]! |= bitsOf(hash);
  }

  /** Returns the positions of the rows whose keys may have been added. */
  async passing(keys: readonly Vector[], length: number, run: Execution): Promise<Int32Array> {
    const hashes = await hashesOf(keys, length, this.#seed, run);
    let count = 0;
    for (let i = 0; i < length; i++)
      if ((~this.#words[this.#wordOf(hashes[i]!)]! & bitsOf(hashes[i]!)) === 0) hashes[count++] = i;
    return hashes.subarray(0, count);
  }

  #wordOf(hash: number): number {
    return Math.floor(((hash >>> 0) / 2 ** 32) * this.#words.length);
  }
}

function bitsOf(hash: number): number {
  const mixed = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17));
}
