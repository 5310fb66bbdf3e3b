import { compareBytes, equalBytes } from '@themisdb/base';

export interface Point {
  readonly key: Uint8Array;
  /** Undefined if the key is known to be absent. */
  readonly value: Uint8Array | undefined;
  /** The sequence number of the last write that this entry reflects; see `CachedRange`. */
  readonly validFrom: number;
  readonly bytes: number;
}

interface Dropped {
  readonly number: number;
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

const bookkeepingBytes = 250;
const pointBytesExpected = 400;
const droppedMax = 32;

/**
 * A two-way set-associative cache of single keys: each key hashes to a set of two slots. Lookups, inserts and
 * evictions are very cheap, which suits random reads of a data set that is larger than the cache. A new key
 * evicts another only on its second miss, so keys that are read once do not displace useful ones.
 */
export class PointMap {
  readonly #bytesMax: number;
  readonly #mask: number;
  readonly #points: (Point | undefined)[];
  /** The hashes of the keys in `#points`, which rule out most mismatches without comparing bytes. */
  readonly #hashes: Uint32Array;
  readonly #wasUsed: Uint8Array;
  /** For each set, the hash of the last key that missed. */
  readonly #missed: Uint32Array;
  /** Recently deleted ranges. Their entries are swept out when this list is full. */
  #dropped: Dropped[] = [];
  #bytes = 0;
  #hand = 0;
  evictions = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    const places = 2 ** Math.max(1, Math.floor(Math.log2(bytesMax / pointBytesExpected)));
    this.#mask = places - 1;
    // For a million slots, `Array.from` would delay the start of a server by a tenth of a second.
    this.#points = Array<Point | undefined>(places).fill(undefined);
    this.#hashes = new Uint32Array(places);
    this.#wasUsed = new Uint8Array(places);
    this.#missed = new Uint32Array(places / 2);
  }

  get bytes(): number {
    return this.#bytes;
  }

  find(key: Uint8Array, hash: number): Point | undefined {
    const slot = this.#slotOf(key, hash);
    if (slot < 0) return undefined;
    const point = this.#points[slot]!;
    if (this.#dropped.length > 0 && this.#isDropped(point)) {
      this.#clearSlot(slot);
      return undefined;
    }
    this.#wasUsed[slot] = 1;
    return point;
  }

  /** Whether a key that just missed should be admitted. */
  isWanted(hash: number): boolean {
    const pair = (hash & this.#mask) >>> 1;
    const isSecond = this.#missed[pair] === hash;
    this.#missed[pair] = hash;
    return isSecond;
  }

  /** Whether a key can be added without evicting another. Half of the memory is kept for keys that were read. */
  hasRoom(hash: number): boolean {
    return 2 * this.#bytes < this.#bytesMax && this.#points[hash & this.#mask] === undefined;
  }

  add(key: Uint8Array, hash: number, value: Uint8Array | undefined, validFrom: number): void {
    const bytes = key.length + (value?.length ?? 0) + bookkeepingBytes;
    if (bytes > this.#bytesMax / 16) return;
    let slot = this.#slotOf(key, hash);
    const known = slot < 0 ? undefined : this.#points[slot]!.key;
    if (slot < 0) this.#evict((slot = this.#victim(hash & this.#mask)));
    else this.#clearSlot(slot);
    // Copy the key and the value. Either may be a view into a larger buffer, which would be costly to
    // retain.
    this.#points[slot] = { key: known ?? key.slice(), value: value?.slice(), validFrom, bytes };
    this.#hashes[slot] = hash;
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax) this.#evict(this.#hand++ & this.#mask);
  }

  drop(key: Uint8Array, hash: number): void {
    const slot = this.#slotOf(key, hash);
    if (slot >= 0) this.#clearSlot(slot);
  }

  /** Invalidates a range deleted by write `number`. Entries cached after that write stay valid. */
  dropRange(gte: Uint8Array, lt: Uint8Array, number: number): void {
    this.#dropped.push({ number, gte, lt });
    if (this.#dropped.length < droppedMax) return;
    for (let slot = 0; slot <= this.#mask; slot++) {
      const point = this.#points[slot];
      if (point !== undefined && this.#isDropped(point)) this.#clearSlot(slot);
    }
    this.#dropped = [];
  }

  clear(): void {
    for (let slot = 0; slot <= this.#mask; slot++) this.#clearSlot(slot);
  }

  #slotOf(key: Uint8Array, hash: number): number {
    const slot = hash & this.#mask;
    if (this.#holds(slot, key, hash)) return slot;
    return this.#holds(slot ^ 1, key, hash) ? slot ^ 1 : -1;
  }

  #holds(slot: number, key: Uint8Array, hash: number): boolean {
    if (this.#hashes[slot] !== hash) return false;
    const point = this.#points[slot];
    return point !== undefined && equalBytes(point.key, key);
  }

  /**
   * Picks which of a set's two slots to evict: the one that has not been used since the previous eviction.
   */
  #victim(slot: number): number {
    const other = slot ^ 1;
    if (this.#points[slot] === undefined || this.#wasUsed[slot] === 0) return slot;
    this.#wasUsed[slot] = 0;
    if (this.#points[other] === undefined || this.#wasUsed[other] === 0) return other;
    this.#wasUsed[other] = 0;
    return slot;
  }

  #evict(slot: number): void {
    if (this.#points[slot] !== undefined) this.evictions++;
    this.#clearSlot(slot);
  }

  #clearSlot(slot: number): void {
    this.#bytes -= this.#points[slot]?.bytes ?? 0;
    this.#points[slot] = undefined;
    this.#wasUsed[slot] = 0;
  }

  #isDropped({ key, validFrom }: Point): boolean {
    return this.#dropped.some(
      ({ number, gte, lt }) =>
        number > validFrom && compareBytes(key, gte) >= 0 && compareBytes(key, lt) < 0,
    );
  }
}

/** A 32-bit FNV-1a hash of the first `length` bytes, with a final mixing step. */
export function hashKey(key: Uint8Array, length: number = key.length): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ key[i]!, 0x01000193);
  hash ^= hash >>> 15;
  return Math.imul(hash, 0x2c1b3c6d) >>> 0;
}
