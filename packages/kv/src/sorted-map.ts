import { compareBytes, concatBytes, emptyBytes } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from './engine.ts';
import { KeySearch } from './key-search.ts';

const chunkEntriesMax = 128;
const nearbyEntries = 8;

export interface MapEntry<V> {
  readonly key: Uint8Array;
  readonly value: V;
}

interface Chunk<V> {
  /** Identifies the map that may modify this chunk in place. Any other map must copy the chunk first. */
  readonly owner: Generation;
  readonly entries: MapEntry<V>[];
  /** A search structure over the entries. It is discarded when they change. */
  search?: KeySearch<MapEntry<V>> | undefined;
}

const keyOf = (entry: MapEntry<unknown>): Uint8Array => entry.key;
const lastKeyOf = <V>({ entries }: Chunk<V>): Uint8Array => entries[entries.length - 1]!.key;
const searchOf = <V>(chunk: Chunk<V>): KeySearch<MapEntry<V>> =>
  (chunk.search ??= new KeySearch<MapEntry<V>>(chunk.entries, keyOf));

/** An identity token for copy-on-write ownership. */
type Generation = object;

/** A position in the map: entry `at` of chunk `chunk`. */
interface Position {
  chunk: number;
  at: number;
}

/** Takes the entries between two positions from one end. */
export class EntryIterator<V> {
  readonly #chunks: readonly Chunk<V>[];
  readonly #start: Position;
  readonly #end: Position;
  readonly #reverse: boolean;

  constructor(chunks: readonly Chunk<V>[], start: Position, end: Position, reverse: boolean) {
    this.#chunks = chunks;
    this.#start = start;
    this.#end = end;
    this.#reverse = reverse;
  }

  next(): MapEntry<V> | undefined {
    const start = this.#start;
    const end = this.#end;
    if (start.chunk > end.chunk || (start.chunk === end.chunk && start.at >= end.at))
      return undefined;
    if (this.#reverse) {
      if (end.at === 0) end.at = this.#chunks[--end.chunk]!.entries.length;
      return this.#chunks[end.chunk]!.entries[--end.at];
    }
    const { entries } = this.#chunks[start.chunk]!;
    const entry = entries[start.at++];
    if (start.at === entries.length) {
      start.chunk++;
      start.at = 0;
    }
    return entry;
  }
}

/**
 * A copy-on-write sorted map with byte string keys, stored as a list of short sorted chunks. `fork()` takes
 * constant time, and the two resulting maps share all chunks. A map copies the list of chunks on its first
 * write, and each chunk when it first modifies that chunk.
 *
 * Invariants: no chunk is empty; entries ascend strictly inside and across chunks.
 */
export class SortedMap<V> {
  #generation: Generation = {};
  #ownsList = true;
  #chunks: Chunk<V>[] = [];
  /** A search structure over the chunks. It is discarded when any chunk changes. */
  #search: KeySearch<Chunk<V>> | undefined;

  fork(): SortedMap<V> {
    const copy = new SortedMap<V>();
    copy.#chunks = this.#chunks;
    copy.#ownsList = false;
    this.#ownsList = false;
    this.#generation = {};
    return copy;
  }

  get(key: Uint8Array): V | undefined {
    const { chunk, at } = this.#seek(key);
    const entry = this.#chunks[chunk]?.entries[at];
    return entry !== undefined && compareBytes(entry.key, key) === 0 ? entry.value : undefined;
  }

  /** The value at the greatest key not above `key`. */
  floor(key: Uint8Array): V | undefined {
    const chunk = this.#searchOfChunks().upperBound(key);
    const found = this.#chunks[chunk];
    return this.#before(chunk, found === undefined ? 0 : searchOf(found).upperBound(key))?.value;
  }

  /** Returns the value at the greatest key below `key`. If `key` is undefined, returns the last value. */
  below(key: Uint8Array | undefined): V | undefined {
    if (key === undefined) return this.#before(this.#chunks.length, 0)?.value;
    const { chunk, at } = this.#seek(key);
    return this.#before(chunk, at)?.value;
  }

  put(key: Uint8Array, value: V): void {
    const place = this.#seek(key);
    this.#ownList();
    if (this.#chunks.length === 0) {
      this.#chunks.push({ owner: this.#generation, entries: [{ key, value }] });
      return;
    }
    if (place.chunk === this.#chunks.length) this.#toEndOfPrevious(place);
    const entries = this.#ownChunk(place.chunk);
    const found = entries[place.at];
    const replaces = found !== undefined && compareBytes(found.key, key) === 0;
    entries.splice(place.at, replaces ? 1 : 0, { key, value });
    if (entries.length > chunkEntriesMax) this.#split(place.chunk);
  }

  delete(key: Uint8Array): void {
    const { chunk, at } = this.#seek(key);
    const entry = this.#chunks[chunk]?.entries[at];
    if (entry === undefined || compareBytes(entry.key, key) !== 0) return;
    this.#ownList();
    const entries = this.#ownChunk(chunk);
    entries.splice(at, 1);
    if (entries.length === 0) this.#chunks.splice(chunk, 1);
  }

  /** Removes every key in [gte, lt). */
  deleteRange(gte: Uint8Array, lt: Uint8Array): void {
    if (compareBytes(gte, lt) >= 0) return;
    const from = this.#seek(gte);
    const to = this.#seek(lt);
    if (from.chunk === to.chunk && from.at === to.at) return;
    this.#ownList();
    const kept: Chunk<V>[] = [];
    const head = this.#chunks[from.chunk]!.entries.slice(0, from.at);
    const tail = this.#chunks[to.chunk]?.entries.slice(to.at) ?? [];
    if (head.length > 0) kept.push({ owner: this.#generation, entries: head });
    if (tail.length > 0) kept.push({ owner: this.#generation, entries: tail });
    this.#chunks.splice(from.chunk, to.chunk - from.chunk + 1, ...kept);
  }

  /**
   * Up to `count` entries of [gte, lt) in ascending order, or in descending order from its end.
   * Callers page by narrowing the range.
   */
  read(
    gte: Uint8Array | undefined,
    lt: Uint8Array | undefined,
    count: number,
    reverse: boolean,
  ): MapEntry<V>[] {
    const entries = this.iterate({ gte, lt }, reverse);
    const out: MapEntry<V>[] = [];
    for (let entry; out.length < count && (entry = entries.next()) !== undefined;) out.push(entry);
    return out;
  }

  /** Steps through a range. The map must not change meanwhile. */
  iterate({ gte, lt }: KvRange, reverse: boolean): EntryIterator<V> {
    const chunks = this.#chunks;
    const start = gte === undefined ? { chunk: 0, at: 0 } : this.#seek(gte);
    const end = lt === undefined ? { chunk: chunks.length, at: 0 } : this.#seekFrom(start, lt);
    return new EntryIterator(chunks, start, end, reverse);
  }

  /** The position of the first key at or above `key`, or one past the last chunk if there is none. */
  #seek(key: Uint8Array): Position {
    const chunk = this.#searchOfChunks().lowerBound(key);
    const found = this.#chunks[chunk];
    return { chunk, at: found === undefined ? 0 : searchOf(found).lowerBound(key) };
  }

  /** Like `#seek`, but not before `start`. Most ranges are short, and their reader fetches these keys anyway. */
  #seekFrom({ chunk, at }: Position, key: Uint8Array): Position {
    const entries = this.#chunks[chunk]?.entries;
    if (entries === undefined) return { chunk, at };
    for (let i = at; i < Math.min(entries.length, at + nearbyEntries); i++)
      if (compareBytes(entries[i]!.key, key) >= 0) return { chunk, at: i };
    return this.#seek(key);
  }

  #searchOfChunks(): KeySearch<Chunk<V>> {
    return (this.#search ??= new KeySearch(this.#chunks, lastKeyOf));
  }

  #before(chunk: number, at: number): MapEntry<V> | undefined {
    if (at > 0) return this.#chunks[chunk]!.entries[at - 1];
    return this.#chunks[chunk - 1]?.entries.at(-1);
  }

  #toEndOfPrevious(place: Position): void {
    place.chunk--;
    place.at = this.#chunks[place.chunk]!.entries.length;
  }

  #ownList(): void {
    this.#search = undefined;
    if (this.#ownsList) return;
    this.#chunks = this.#chunks.slice();
    this.#ownsList = true;
  }

  #ownChunk(index: number): MapEntry<V>[] {
    const chunk = this.#chunks[index]!;
    chunk.search = undefined;
    if (chunk.owner === this.#generation) return chunk.entries;
    const entries = chunk.entries.slice();
    this.#chunks[index] = { owner: this.#generation, entries };
    return entries;
  }

  #split(index: number): void {
    const { entries } = this.#chunks[index]!;
    // Appends are the common case, so split the last chunk unevenly and leave its left part full.
    const isLast = index === this.#chunks.length - 1;
    const keep = isLast ? chunkEntriesMax - 8 : entries.length >> 1;
    const right = entries.splice(keep);
    this.#chunks.splice(index + 1, 0, { owner: this.#generation, entries: right });
  }
}

const zeroByte = Uint8Array.of(0);

/** Implements `KvEngine.scan` on a map that does not change meanwhile. */
export function* scanMap(
  map: SortedMap<Uint8Array>,
  range: KvRange,
  { limit = Infinity, reverse = false, batchEntries = 256, keysOnly = false }: ScanOptions,
): Generator<KvEntry[], void> {
  let { gte, lt } = range;
  for (let left = limit; left > 0; left -= batchEntries) {
    const batch = map.read(gte, lt, Math.min(left, batchEntries), reverse);
    if (batch.length === 0) return;
    const isLast = batch.length < batchEntries;
    const last = batch.at(-1)!.key;
    yield keysOnly ? batch.map(({ key }) => ({ key, value: emptyBytes })) : batch;
    if (isLast) return;
    if (reverse) lt = last;
    else gte = concatBytes(last, zeroByte);
  }
}
