import { prefixEnd, thresholds } from '@themisdb/base';
import type { KvBatch } from '../engine.ts';
import { hashKey } from '../hash-key.ts';
import { compareAt } from '../runs/block.ts';
import { DroppedRanges } from './dropped-ranges.ts';

/** The result of `RowSlots.find` for a key that has no slot. */
export const noSlot: unique symbol = Symbol('no slot');

/** A part of the memory. Slots are appended to the newest segment, and evicted with the oldest. */
interface Segment {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

/**
 * The offsets in a slot, whose key and value follow its header.
 *
 * - `since`: the first generation of the engine that is known to have the value. All later ones have it too.
 * - `checkedUpTo`: no range that was dropped up to this generation has the key.
 * - `valueLength` is −1 if the key is known to be absent.
 */
const header = { since: 0, checkedUpTo: 8, valueLength: 16, keyLength: 20, end: 24 } as const;

/** The numbers in a place of the hash table. Segments count from 1. The first place of a set also has its last miss. */
const field = { hash: 0, segment: 1, offset: 2, missed: 3, end: 4 } as const;
/** A set of four places fills one line of the processor's cache. */
const setNumbers = 4 * field.end;

const slotBytesExpected = 160;
const segmentBytesMax = 256 * 1024;
const segmentsMin = 8;
/** The bounds of dropped ranges may take about 2 % of the memory. */
const setsPerBound = 16;
const boundsMin = 8;

/**
 * The values that an engine stores under single keys, such as rows. A hit passes by all of its layers. Each write to the
 * engine begins a new generation, and the owner must report it before anything reads that generation.
 *
 * A lookup of a random row costs as much as its misses of the processor's caches. A slot is therefore no object, but a few
 * adjacent bytes, which one line of a hash table points to. A value never changes in place, so a caller can keep its view.
 *
 * Once half of the memory is used, a key gets a slot only at its second miss, so that keys which are read once, as by a large
 * join, do not displace useful ones. A slot that is read shortly before its eviction moves to the newest segment.
 */
export class RowSlots {
  readonly counts = { hits: 0, negativeHits: 0, evictions: 0, bytes: 0 };
  readonly #table: Int32Array;
  readonly #setMask: number;
  readonly #segmentBytes: number;
  /** A ring. The segment with the number n is at n modulo its length. */
  readonly #segments: (Segment | undefined)[];
  #newest = 0;
  /** The end of the last slot in the newest segment. */
  #end: number;
  /** The slots of a dropped range stay until they are read or evicted, because a sweep of the table could take seconds. */
  #dropped = new DroppedRanges();

  constructor(bytesMax: number) {
    const places = Math.min(bytesMax / slotBytesExpected, thresholds.rowSlotsMax);
    const sets = 2 ** Math.max(0, Math.floor(Math.log2(places / 4)));
    this.#table = new Int32Array(sets * setNumbers);
    this.#setMask = sets - 1;
    const left = Math.max(0, bytesMax - this.#table.byteLength);
    this.#end = this.#segmentBytes = Math.min(segmentBytesMax, Math.floor(left / segmentsMin));
    const count = Math.max(segmentsMin, Math.floor(left / segmentBytesMax));
    this.#segments = Array<Segment | undefined>(count).fill(undefined);
  }

  /** Returns the value of a key, or undefined if it is absent. A value that is newer than `generation` counts as `noSlot`. */
  find(key: Uint8Array, hash: number, generation: number): Uint8Array | undefined | typeof noSlot {
    const place = this.#placeOf(key, hash);
    if (place < 0) return noSlot;
    const number = this.#table[place + field.segment]!;
    const at = this.#table[place + field.offset]!;
    const { bytes, view } = this.#segmentAt(number);
    const checkedUpTo = view.getFloat64(at + header.checkedUpTo, true);
    if (checkedUpTo < this.#dropped.newest) {
      if (this.#dropped.generationOf(key) > checkedUpTo) {
        this.#table[place + field.segment] = 0;
        return noSlot;
      }
      view.setFloat64(at + header.checkedUpTo, this.#dropped.newest, true);
    }
    const since = view.getFloat64(at + header.since, true);
    if (since > generation) return noSlot;
    const length = view.getInt32(at + header.valueLength, true);
    const value =
      length < 0 ? undefined : new Uint8Array(bytes.buffer, at + header.end + key.length, length);
    this.counts.hits++;
    if (value === undefined) this.counts.negativeHits++;
    if (this.#newest - number >= 0.75 * this.#segments.length)
      this.#add(key, hash, value, since, view.getFloat64(at + header.checkedUpTo, true));
    return value;
  }

  /**
   * Offers a value that was just read from the newest generation.
   *
   * @param isAmongMany Whether it belongs to a large lookup, whose keys are seldom read again.
   */
  noteMiss(
    key: Uint8Array,
    hash: number,
    value: Uint8Array | undefined,
    generation: number,
    isAmongMany: boolean,
  ): void {
    const missed = this.#setOf(hash) + field.missed;
    const isSecond = this.#table[missed] === hash;
    this.#table[missed] = hash;
    if (isSecond || (!isAmongMany && value !== undefined && this.#hasRoom(hash)))
      this.#add(key, hash, value, generation, generation);
  }

  /**
   * Notes the write that begins a generation.
   *
   * @param isRow Whether a key is likely to be read after it was written. It then gets a slot if that displaces none.
   */
  noteBatch(batch: KvBatch, generation: number, isRow: (key: Uint8Array) => boolean): void {
    for (const write of batch) {
      if (write.type === 'put' || write.type === 'delete') {
        const hash = hashKey(write.key);
        const hadSlot = this.#drop(write.key, hash);
        // A range that follows in this batch can still delete the key.
        if (write.type === 'put' && (hadSlot || (isRow(write.key) && this.#hasRoom(hash))))
          this.#add(write.key, hash, write.value, generation, generation - 1);
      } else if (write.type === 'deleteRange') this.#dropRange(write.gte, write.lt, generation);
      else this.dropRegion(write.region, generation);
    }
  }

  /** Forgets the keys with a prefix, whose values may be different from `generation` on. */
  dropRegion(prefix: Uint8Array, generation: number): void {
    this.#dropRange(prefix, prefixEnd(prefix)!, generation);
  }

  #dropRange(gte: Uint8Array, lt: Uint8Array, generation: number): void {
    if (this.#newest === 0) return;
    this.#dropped.add(gte, lt, generation);
    if (this.#dropped.bounds <= Math.max(boundsMin, this.#setMask / setsPerBound)) return;
    // An empty table needs no ranges.
    this.#table.fill(0);
    this.#dropped = new DroppedRanges();
  }

  #hasRoom(hash: number): boolean {
    return 2 * this.#newest < this.#segments.length && !this.#isUsed(this.#victim(hash));
  }

  #add(
    key: Uint8Array,
    hash: number,
    value: Uint8Array | undefined,
    since: number,
    checkedUpTo: number,
  ): void {
    const length = header.end + key.length + (value?.length ?? 0);
    if (length > this.#segmentBytes / 2) return;
    this.#drop(key, hash);
    if (this.#end + length > this.#segmentBytes) this.#beginSegment();
    const { bytes, view } = this.#segmentAt(this.#newest);
    const at = this.#end;
    this.#end += length;
    view.setFloat64(at + header.since, since, true);
    view.setFloat64(at + header.checkedUpTo, checkedUpTo, true);
    view.setInt32(at + header.valueLength, value?.length ?? -1, true);
    view.setInt32(at + header.keyLength, key.length, true);
    bytes.set(key, at + header.end);
    if (value !== undefined) bytes.set(value, at + header.end + key.length);
    const place = this.#victim(hash);
    if (this.#table[place + field.segment] !== 0) this.counts.evictions++;
    this.#table[place + field.hash] = hash;
    this.#table[place + field.segment] = this.#newest;
    this.#table[place + field.offset] = at;
  }

  /** The memory of the evicted segment is not reused, because callers can have views of it. */
  #beginSegment(): void {
    const bytes = new Uint8Array(this.#segmentBytes);
    this.#segments[++this.#newest % this.#segments.length] = {
      bytes,
      view: new DataView(bytes.buffer),
    };
    this.#end = 0;
    this.counts.bytes =
      this.#table.byteLength + Math.min(this.#newest, this.#segments.length) * this.#segmentBytes;
  }

  /** Returns whether the key had a slot. */
  #drop(key: Uint8Array, hash: number): boolean {
    const place = this.#placeOf(key, hash);
    if (place >= 0) this.#table[place + field.segment] = 0;
    return place >= 0;
  }

  #placeOf(key: Uint8Array, hash: number): number {
    const table = this.#table;
    const first = this.#setOf(hash);
    for (let place = first; place < first + setNumbers; place += field.end) {
      if (table[place + field.hash] !== hash || !this.#isUsed(place)) continue;
      const { bytes, view } = this.#segmentAt(table[place + field.segment]!);
      const at = table[place + field.offset]!;
      const start = at + header.end;
      if (
        compareAt(
          bytes,
          start,
          start + view.getInt32(at + header.keyLength, true),
          key,
          0,
          key.length,
        ) === 0
      )
        return place;
    }
    return -1;
  }

  /** Returns a free place of a set, or else the one with the oldest slot. */
  #victim(hash: number): number {
    const first = this.#setOf(hash);
    let oldest = first;
    for (let place = first + field.end; place < first + setNumbers; place += field.end)
      if (this.#table[place + field.segment]! < this.#table[oldest + field.segment]!)
        oldest = place;
    return oldest;
  }

  #isUsed(place: number): boolean {
    return this.#table[place + field.segment]! > Math.max(0, this.#newest - this.#segments.length);
  }

  #setOf(hash: number): number {
    return (hash & this.#setMask) * setNumbers;
  }

  #segmentAt(number: number): Segment {
    return this.#segments[number % this.#segments.length]!;
  }
}
