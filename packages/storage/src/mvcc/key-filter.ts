import { ownerOf, spaceOf } from '../format/keys.ts';
import { lastPeriodAt, periodOfKey } from '../format/timed-keys.ts';
import type { Timestamp } from '../contract/transaction.ts';

const firstCapacity = 1 << 14;
const growth = 4;
/** With four bits set per key in one 256-bit block, the false positive rate is 1 to 2%. */
const bitsPerKey = 12;
const blockWords = 8;

/**
 * A blocked Bloom filter (Bloom 1970; Putze et al. 2007) that grows by adding layers. It has no false
 * negatives.
 */
export class KeyFilter {
  readonly #layers: { readonly words: Uint32Array; left: number }[] = [];
  #bytes = 0;

  /** Memory taken. */
  get bytes(): number {
    return this.#bytes;
  }

  add(key: Uint8Array): void {
    this.addAt(key, 0, key.length);
  }

  /** Adds the key `bytes[start, end)`. */
  addAt(bytes: Uint8Array, start: number, end: number): void {
    const hash = hashOf(bytes, start, end);
    let layer = this.#layers[this.#layers.length - 1];
    if (layer === undefined || layer.left === 0) this.#layers.push((layer = this.#grow()));
    layer.left--;
    const { words } = layer;
    const block = blockOf(hash, words.length);
    let bits = mix(hash ^ 0x9e3779b9);
    for (let i = 0; i < 4; i++, bits >>>= 8) words[block + (bits & 7)]! |= 1 << ((bits >>> 3) & 31);
  }

  mayHave(key: Uint8Array): boolean {
    return this.mayHaveAt(key, 0, key.length);
  }

  mayHaveAt(bytes: Uint8Array, start: number, end: number): boolean {
    const hash = hashOf(bytes, start, end);
    const bits = mix(hash ^ 0x9e3779b9);
    for (let i = 0; i < this.#layers.length; i++)
      if (hasBits(this.#layers[i]!.words, hash, bits)) return true;
    return false;
  }

  #grow(): { readonly words: Uint32Array; left: number } {
    const capacity = firstCapacity * growth ** this.#layers.length;
    const words = new Uint32Array(Math.ceil((capacity * bitsPerKey) / 256) * blockWords);
    this.#bytes += words.byteLength;
    return { words, left: capacity };
  }
}

function hasBits(words: Uint32Array, hash: number, all: number): boolean {
  const block = blockOf(hash, words.length);
  let bits = all;
  for (let i = 0; i < 4; i++, bits >>>= 8)
    if ((words[block + (bits & 7)]! & (1 << ((bits >>> 3) & 31))) === 0) return false;
  return true;
}

function blockOf(hash: number, words: number): number {
  const blocks = words / blockWords;
  return Math.floor((hash / 0x1_0000_0000) * blocks) * blockWords;
}

/** FNV-1a over the key without its prefix, followed by a finalizer. */
function hashOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 0x811c9dc5;
  for (let i = start + 9; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return mix(hash);
}

/** The finaliser of MurmurHash3 (public domain). */
function mix(value: number): number {
  let hash = value;
  hash ^= hash >>> 16;
  hash = Math.imul(hash, 0x85ebca6b);
  hash ^= hash >>> 13;
  hash = Math.imul(hash, 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

const bytesMaxDefault: number = 64 * 1024 * 1024;

/**
 * Bloom filters for the collections and unique indexes that have been empty at some point since the
 * store was opened. Every key is added before it becomes visible and is never removed, so a key that the
 * filter rejects is in no snapshot. This saves most of the reads in a bulk import into a new collection.
 *
 * The newest periods of timed idempotency keys have filters too, so that a new key needs no read.
 */
export class KeyFilters {
  readonly #filters = new Map<number, KeyFilter>();
  readonly #bytesMax: number;
  readonly #periods = new Map<number, KeyFilter>();
  /** Every stored record of this period and of later ones has been added. */
  #firstCompletePeriod = Infinity;

  constructor(bytesMax: number = bytesMaxDefault) {
    this.#bytesMax = bytesMax;
  }

  /** Starts a filter for an empty collection or index. Every key written from now on must be added. */
  start(of: number, id: number): void {
    this.#filters.set(nameOf(of, id), new KeyFilter());
  }

  drop(of: number, id: number): void {
    this.#filters.delete(nameOf(of, id));
  }

  /** Returns the filter of a collection or index, if it has one. Call `shrink` after adding keys to it. */
  filterOf(of: number, id: number): KeyFilter | undefined {
    return this.#filters.get(nameOf(of, id));
  }

  /** Drops a filter that has grown too large. */
  shrink(of: number, id: number): void {
    const filter = this.filterOf(of, id);
    if (filter !== undefined && filter.bytes > this.#bytesMax) this.drop(of, id);
  }

  /** Drops all filters. */
  clear(): void {
    this.#filters.clear();
  }

  /** Call this when the shard has received records without `add`. Its state must be that of `timestamp`. */
  restartPeriods(timestamp: Timestamp): void {
    this.#firstCompletePeriod = timestamp === 0n ? 0 : lastPeriodAt(timestamp) + 1;
  }

  #addTimed(period: number, key: Uint8Array): void {
    if (period < this.#firstCompletePeriod) return;
    let filter = this.#periods.get(period);
    if (filter === undefined) {
      this.#periods.set(period, (filter = new KeyFilter()));
      this.#firstCompletePeriod = Math.max(this.#firstCompletePeriod, period - 1);
      for (const old of this.#periods.keys())
        if (old < this.#firstCompletePeriod) this.#periods.delete(old);
    }
    filter.add(key);
    if (filter.bytes > this.#bytesMax / 4) this.#firstCompletePeriod = period + 1;
  }

  add(key: Uint8Array): void {
    const period = periodOfKey(key);
    if (period !== undefined) return this.#addTimed(period, key);
    const name = nameOf(spaceOf(key), ownerOf(key));
    const filter = this.#filters.get(name);
    if (filter === undefined) return;
    filter.add(key);
    if (filter.bytes > this.#bytesMax) this.#filters.delete(name);
  }

  /** Returns true if no snapshot contains the key. If the result is false, the key must be looked up. */
  isSurelyAbsent(key: Uint8Array): boolean {
    const period = periodOfKey(key);
    if (period !== undefined)
      return (
        period >= this.#firstCompletePeriod && this.#periods.get(period)?.mayHave(key) !== true
      );
    const filter = this.#filters.get(nameOf(spaceOf(key), ownerOf(key)));
    return filter !== undefined && !filter.mayHave(key);
  }
}

function nameOf(of: number, id: number): number {
  return id * 256 + of;
}
