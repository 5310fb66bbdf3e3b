import { thresholds } from '@themisdb/base';
import type { ValueKey } from './value-key.ts';

/**
 * A Map for millions of keys. A native Map rehashes all at once, which blocks the event loop for hundreds of
 * milliseconds at that size. Above `thresholds.entriesTogetherMax` entries, keys are therefore partitioned over many small maps.
 * The partitions have unequal shares, so that they rehash at different times.
 */
export class KeyTable<T> {
  #parts: Map<ValueKey, T>[] = [new Map()];

  get(key: ValueKey): T | undefined {
    return this.#partOf(key).get(key);
  }

  set(key: ValueKey, value: T): void {
    const part = this.#partOf(key);
    part.set(key, value);
    if (part.size <= thresholds.entriesTogetherMax || this.#parts.length > 1) return;
    this.#parts = Array.from({ length: partsCount }, () => new Map());
    for (const [each, its] of part) this.#partOf(each).set(each, its);
  }

  /** Removes and returns the entries, in no particular order. */
  *drain(): Generator<[ValueKey, T], void> {
    for (const part of this.#parts) {
      yield* part;
      part.clear();
    }
  }

  #partOf(key: ValueKey): Map<ValueKey, T> {
    return this.#parts.length === 1 ? this.#parts[0]! : this.#parts[partOf(key)]!;
  }
}

/** The Set counterpart of `KeyTable`. */
export class KeySet {
  #parts: Set<ValueKey>[] = [new Set()];

  get size(): number {
    return this.#parts.reduce((sum, part) => sum + part.size, 0);
  }

  has(key: ValueKey): boolean {
    return this.#partOf(key).has(key);
  }

  add(key: ValueKey): void {
    const part = this.#partOf(key);
    part.add(key);
    if (part.size <= thresholds.entriesTogetherMax || this.#parts.length > 1) return;
    this.#parts = Array.from({ length: partsCount }, () => new Set());
    for (const each of part) this.#partOf(each).add(each);
  }

  #partOf(key: ValueKey): Set<ValueKey> {
    return this.#parts.length === 1 ? this.#parts[0]! : this.#parts[partOf(key)]!;
  }
}

const partsCount = 64;

const slotBits = 12;
const slotsCount = 1 << slotBits;

/**
 * Maps a few bits of a key's hash to a partition. Later partitions get more hash values, up to twice as
 * many as the first, so that the partitions do not all rehash at once.
 */
const partOfSlot = Uint8Array.from({ length: slotsCount }, (_, slot) =>
  Math.floor(partsCount * Math.log2(1 + slot / slotsCount)),
);

function partOf(key: ValueKey): number {
  // The constant is 2^32 divided by the golden ratio (Knuth, The Art of Computer Programming, 6.4).
  return partOfSlot[Math.imul(hashOf(key), 0x9e3779b1) >>> (32 - slotBits)]!;
}

/** A 32-bit hash. Its low bits need not be uniformly distributed. */
function hashOf(key: ValueKey): number {
  switch (typeof key) {
    case 'number':
      // Multiplying mixes in a few bits of the fraction, and maps distinct 32-bit integers to distinct
      // hashes.
      return (key * 65_537) | 0;
    case 'string': {
      let hash = key.length;
      const step = 1 + (key.length >> 4);
      for (let i = key.length - 1; i >= 0; i -= step) hash = (hash * 31 + key.charCodeAt(i)) | 0;
      return hash;
    }
    case 'bigint':
      return Number(BigInt.asIntN(32, key));
    default:
      return 0;
  }
}
