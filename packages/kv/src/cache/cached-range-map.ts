import { compareBytes } from '@themisdb/base';
import { SortedMap } from '../sorted-map.ts';
import type { Run } from './run.ts';

/** A key range without runs. */
interface Uncached {
  readonly gte: Uint8Array | undefined;
  readonly lt: Uint8Array | undefined;
}

/** A commit writes to a few regions in turn, such as a collection, its indexes and its history. */
const uncachedMax = 4;
/** Remembering a range costs more than one search, so only one of this many searches does it. */
const searchesPerUncached = 32;

/**
 * The cached key ranges (runs), ordered by key and never overlapping. When their size exceeds `bytesMax`,
 * runs are evicted with the SIEVE algorithm (Zhang et al., NSDI 2024), which is cheap and keeps one large
 * scan from evicting the working set.
 */
export class RunMap {
  readonly #bytesMax: number;
  readonly #runs = new SortedMap<Run>();
  #bytes = 0;
  #newest: Run | undefined;
  #oldest: Run | undefined;
  #hand: Run | undefined;
  /** Ranges without runs that were recently written. Further writes to them need no search. */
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

  /** Returns the run whose range contains `key`. */
  covering(key: Uint8Array): Run | undefined {
    const run = this.#runs.floor(key);
    if (run === undefined || !run.endsAbove(key)) return undefined;
    run.isVisited = true;
    return run;
  }

  /** Returns the last run that starts at or below `key`. It may also end below `key`. */
  floor(key: Uint8Array): Run | undefined {
    return this.#runs.floor(key);
  }

  /** Returns the run that covers the keys directly below `bound`, or the end of the key space. */
  coveringBelow(bound: Uint8Array | undefined): Run | undefined {
    const run = this.#runs.below(bound);
    if (run === undefined) return undefined;
    const reaches =
      run.to === undefined || (bound !== undefined && compareBytes(run.to, bound) >= 0);
    if (!reaches) return undefined;
    run.isVisited = true;
    return run;
  }

  /** Returns the runs in [gte, lt) that are nearest to `gte`, or nearest to `lt` if `reverse` is set. */
  near(
    gte: Uint8Array | undefined,
    lt: Uint8Array | undefined,
    count: number,
    reverse: boolean,
  ): Run[] {
    return this.#runs.read(gte, lt, count, reverse).map(({ value }) => value);
  }

  /** Adds a run, dropping any runs that it overlaps. */
  add(run: Run): void {
    if (run.bytes > this.#bytesMax / 4) return;
    this.dropRange(run.from, run.to);
    this.#uncached.length = 0;
    this.#runs.put(run.from, run);
    this.#bytes += run.bytes;
    run.older = this.#newest;
    if (this.#newest !== undefined) this.#newest.newer = run;
    this.#newest = run;
    this.#oldest ??= run;
    while (this.#bytes > this.#bytesMax) this.#evict();
  }

  dropKey(key: Uint8Array): void {
    for (const { gte, lt } of this.#uncached) {
      const isBelowEnd = lt === undefined || compareBytes(key, lt) < 0;
      if (isBelowEnd && (gte === undefined || compareBytes(key, gte) >= 0)) return;
    }
    const run = this.#runs.floor(key);
    if (run?.endsAbove(key)) return this.#remove(run);
    if (++this.#searchesInVain % searchesPerUncached !== 0) return;
    this.#uncached.unshift({ gte: run?.to, lt: this.#runs.read(key, undefined, 1, false)[0]?.key });
    if (this.#uncached.length > uncachedMax) this.#uncached.pop();
  }

  /** Drops every run that overlaps [gte, lt). */
  dropRange(gte: Uint8Array, lt: Uint8Array | undefined): void {
    if (this.isEmpty) return;
    this.dropKey(gte);
    for (const { value } of this.#runs.read(gte, lt, Infinity, false)) this.#remove(value);
  }

  clear(): void {
    while (this.#oldest !== undefined) this.#remove(this.#oldest);
  }

  #evict(): void {
    let run = this.#hand ?? this.#oldest!;
    while (run.isVisited) {
      run.isVisited = false;
      run = run.newer ?? this.#oldest!;
    }
    this.#hand = run;
    this.evictions++;
    this.#remove(run);
  }

  #remove(run: Run): void {
    if (this.#hand === run) this.#hand = run.newer;
    if (run.newer === undefined) this.#newest = run.older;
    else run.newer.older = run.older;
    if (run.older === undefined) this.#oldest = run.newer;
    else run.older.newer = run.newer;
    this.#runs.delete(run.from);
    this.#bytes -= run.bytes;
  }
}
