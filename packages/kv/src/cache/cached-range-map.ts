import { compareBytes } from '@themisdb/base';
import { SortedMap } from '../sorted-map.ts';
import type { CachedRange } from './cached-range.ts';

/** A key range of which nothing is cached. */
interface Uncached {
  readonly gte: Uint8Array | undefined;
  readonly lt: Uint8Array | undefined;
}

/** A commit writes to a few regions in turn, such as a collection, its indexes and its history. */
const uncachedMax = 4;
/** Remembering a range costs more than one search, so only one of this many searches does it. */
const searchesPerUncached = 32;

/**
 * The cached key ranges, ordered by key and never overlapping. When their size exceeds `bytesMax`,
 * ranges are evicted with the SIEVE algorithm (Zhang et al., NSDI 2024), which is cheap and keeps one large
 * scan from evicting the working set.
 */
export class CachedRangeMap {
  readonly #bytesMax: number;
  readonly #ranges = new SortedMap<CachedRange>();
  #bytes = 0;
  #newest: CachedRange | undefined;
  #oldest: CachedRange | undefined;
  #hand: CachedRange | undefined;
  /** Uncached ranges that were recently written. Further writes to them need no search. */
  readonly #uncached: Uncached[] = [];
  #searchesInVain = 0;
  evictions = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get freeBytes(): number {
    return this.#bytesMax - this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#newest === undefined;
  }

  /** Returns the range that contains `key`. */
  covering(key: Uint8Array): CachedRange | undefined {
    const range = this.#ranges.floor(key);
    if (range === undefined || !range.endsAbove(key)) return undefined;
    range.isVisited = true;
    return range;
  }

  /** Returns the last range that starts at or below `key`. It may also end below `key`. */
  floor(key: Uint8Array): CachedRange | undefined {
    return this.#ranges.floor(key);
  }

  /** Returns the range that covers the keys directly below `bound`, or the end of the key space. */
  coveringBelow(bound: Uint8Array | undefined): CachedRange | undefined {
    const range = this.#ranges.below(bound);
    if (range === undefined) return undefined;
    const reaches =
      range.to === undefined || (bound !== undefined && compareBytes(range.to, bound) >= 0);
    if (!reaches) return undefined;
    range.isVisited = true;
    return range;
  }

  /** Returns the ranges in [gte, lt) that are nearest to `gte`, or nearest to `lt` if `reverse` is set. */
  near(
    gte: Uint8Array | undefined,
    lt: Uint8Array | undefined,
    count: number,
    reverse: boolean,
  ): CachedRange[] {
    return this.#ranges.read(gte, lt, count, reverse).map(({ value }) => value);
  }

  /** Adds a range, dropping any ranges that it overlaps. */
  add(range: CachedRange): void {
    if (range.bytes > this.#bytesMax / 4) return;
    this.dropRange(range.from, range.to);
    this.#uncached.length = 0;
    this.#ranges.put(range.from, range);
    this.#bytes += range.bytes;
    range.older = this.#newest;
    if (this.#newest !== undefined) this.#newest.newer = range;
    this.#newest = range;
    this.#oldest ??= range;
    while (this.#bytes > this.#bytesMax) this.#evict();
  }

  dropKey(key: Uint8Array): void {
    for (let i = 0; i < this.#uncached.length; i++) {
      const { gte, lt } = this.#uncached[i]!;
      const isBelowEnd = lt === undefined || compareBytes(key, lt) < 0;
      if (isBelowEnd && (gte === undefined || compareBytes(key, gte) >= 0)) return;
    }
    const range = this.#ranges.floor(key);
    if (range?.endsAbove(key)) return this.#remove(range);
    if (++this.#searchesInVain % searchesPerUncached !== 0) return;
    this.#uncached.unshift({
      gte: range?.to,
      lt: this.#ranges.read(key, undefined, 1, false)[0]?.key,
    });
    if (this.#uncached.length > uncachedMax) this.#uncached.pop();
  }

  /** Drops every range that overlaps [gte, lt). */
  dropRange(gte: Uint8Array, lt: Uint8Array | undefined): void {
    if (this.isEmpty) return;
    this.dropKey(gte);
    for (const { value } of this.#ranges.read(gte, lt, Infinity, false)) this.#remove(value);
  }

  clear(): void {
    while (this.#oldest !== undefined) this.#remove(this.#oldest);
  }

  #evict(): void {
    let range = this.#hand ?? this.#oldest!;
    while (range.isVisited) {
      range.isVisited = false;
      range = range.newer ?? this.#oldest!;
    }
    this.#hand = range;
    this.evictions++;
    this.#remove(range);
  }

  #remove(range: CachedRange): void {
    if (this.#hand === range) this.#hand = range.newer;
    if (range.newer === undefined) this.#newest = range.older;
    else range.newer.older = range.older;
    if (range.older === undefined) this.#oldest = range.newer;
    else range.older.newer = range.newer;
    this.#ranges.delete(range.from);
    this.#bytes -= range.bytes;
  }
}
