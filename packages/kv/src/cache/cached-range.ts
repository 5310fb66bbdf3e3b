import { compareBytes, emptyBytes } from '@themisdb/base';
import type { KvEntry } from '../engine.ts';

const bookkeepingBytes = 300;

/**
 * A cached key range: [from, to) contains exactly these entries. Keys and values are packed into one
 * block, so the garbage collector sees one object per range instead of two per entry. Views are created on
 * access.
 */
export class CachedRange {
  readonly from: Uint8Array;
  /** Undefined if the range extends to the end of the key space. */
  readonly to: Uint8Array | undefined;
  readonly count: number;
  /** The number of the last write that the range reflects. No later write has touched it. */
  readonly validFrom: number;
  readonly bytes: number;
  readonly #buffer: ArrayBuffer;
  readonly #block: Uint8Array;
  /** For each entry, the end offsets of its key and its value. */
  readonly #ends: Uint32Array;
  /** The length of the prefix that all keys share. A binary search compares it only once. */
  readonly #sharedBytes: number;
  /** For each key, the four bytes after the shared prefix. Searching them causes fewer CPU cache misses. */
  readonly #heads: Uint32Array;

  // State of the eviction queue.
  isVisited = false;
  newer: CachedRange | undefined = undefined;
  older: CachedRange | undefined = undefined;

  constructor(
    from: Uint8Array,
    to: Uint8Array | undefined,
    entries: readonly KvEntry[],
    validFrom: number,
  ) {
    // Copy the bounds, because a key may be a view into a larger shared buffer.
    this.from = from.slice();
    this.to = to?.slice();
    this.count = entries.length;
    this.validFrom = validFrom;
    this.#sharedBytes = sharedPrefixBytes(entries[0]?.key, entries.at(-1)?.key);
    this.#heads = new Uint32Array(entries.length);
    this.#ends = new Uint32Array(2 * entries.length);
    this.#buffer = new ArrayBuffer(contentBytes(entries));
    this.#block = new Uint8Array(this.#buffer);
    let at = 0;
    for (let i = 0; i < entries.length; i++) {
      const { key, value } = entries[i]!;
      this.#heads[i] = headOf(key, this.#sharedBytes);
      this.#block.set(key, at);
      at += key.length;
      this.#ends[2 * i] = at;
      this.#block.set(value, at);
      at += value.length;
      this.#ends[2 * i + 1] = at;
    }
    this.bytes = at + 12 * this.count + from.length + (to?.length ?? 0) + bookkeepingBytes;
  }

  endsAbove(key: Uint8Array): boolean {
    return this.to === undefined || compareBytes(key, this.to) < 0;
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const at = this.lowerBound(key);
    return at < this.count && this.#compareAt(at, key, 0) === 0 ? this.#value(at) : undefined;
  }

  /** Index of the first entry not below `key`. */
  lowerBound(key: Uint8Array): number {
    const block = this.#block;
    const heads = this.#heads;
    const shared = this.#sharedBytes;
    for (let i = 0; i < shared; i++) {
      if (i === key.length || key[i]! < block[i]!) return 0;
      if (key[i]! > block[i]!) return this.count;
    }
    const head = headOf(key, shared);
    let low = 0;
    for (let high = this.count; low < high;) {
      const middle = (low + high) >>> 1;
      if ((heads[middle]! - head || this.#compareAt(middle, key, shared)) >= 0) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  keyAt(index: number): Uint8Array {
    return this.#view(this.#start(index), this.#ends[2 * index]!);
  }

  entryAt(index: number, keysOnly: boolean): KvEntry {
    return { key: this.keyAt(index), value: keysOnly ? emptyBytes : this.#value(index) };
  }

  #value(index: number): Uint8Array {
    return this.#view(this.#ends[2 * index]!, this.#ends[2 * index + 1]!);
  }

  /** Creating views dominates the cost of a cached scan, and the values of most index entries are empty. */
  #view(start: number, end: number): Uint8Array {
    return start === end ? emptyBytes : new Uint8Array(this.#buffer, start, end - start);
  }

  #start(index: number): number {
    return index === 0 ? 0 : this.#ends[2 * index - 1]!;
  }

  /** Compares the key of an entry with `key`, given that their first `equalBytes` bytes are equal. */
  #compareAt(index: number, key: Uint8Array, equalBytes: number): number {
    const block = this.#block;
    const start = this.#start(index);
    const length = this.#ends[2 * index]! - start;
    const common = length < key.length ? length : key.length;
    for (let i = equalBytes; i < common; i++) {
      const difference = block[start + i]! - key[i]!;
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }
}

/** Returns four bytes of a key, padded with zeros. */
function headOf(key: Uint8Array, start: number): number {
  let head = 0;
  for (let i = start; i < start + 4; i++) head = (head << 8) | (i < key.length ? key[i]! : 0);
  return head >>> 0;
}

function sharedPrefixBytes(a: Uint8Array = emptyBytes, b: Uint8Array = emptyBytes): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return length;
}

export function contentBytes(entries: readonly KvEntry[]): number {
  let bytes = 0;
  for (const { key, value } of entries) bytes += key.length + value.length;
  return bytes;
}
