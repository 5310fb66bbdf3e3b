import { compareBytes } from '@themisdb/base';
import type { KvEntry, KvRange, KvSnapshot } from '../engine.ts';
import type { CachedRange } from './cached-range.ts';

/** The state being read: the live one, or a snapshot of the underlying engine. */
export interface View {
  readonly snapshot: KvSnapshot | undefined;
  /** The number of the last write that the view is known to include. */
  readonly since: number;
}

/** Finds the cached key ranges that are valid for the state being read. */
export interface RangeSource {
  covering(key: Uint8Array): CachedRange | undefined;
  coveringBelow(bound: Uint8Array | undefined): CachedRange | undefined;
}

/** The part of a range that is still to be scanned. */
export class Remainder {
  lo: Uint8Array;
  hi: Uint8Array | undefined;
  left: number;
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  #isFinished = false;

  constructor(
    range: KvRange,
    options: { readonly limit: number; readonly reverse: boolean; readonly keysOnly: boolean },
  ) {
    this.lo = range.gte ?? new Uint8Array(0);
    this.hi = range.lt;
    this.left = options.limit;
    this.reverse = options.reverse;
    this.keysOnly = options.keysOnly;
  }

  get isDone(): boolean {
    if (this.#isFinished || this.left <= 0) return true;
    return this.hi !== undefined && compareBytes(this.lo, this.hi) >= 0;
  }

  /** Marks the whole range as scanned. */
  finish(): void {
    this.#isFinished = true;
  }

  /** Takes up to `count` entries from adjacent cached ranges, stopping at the first gap in the cache. */
  take(ranges: RangeSource, count: number): KvEntry[] {
    const out: KvEntry[] = [];
    const most = Math.min(count, this.left);
    while (out.length < most && !this.isDone) {
      const range = this.reverse ? ranges.coveringBelow(this.hi) : ranges.covering(this.lo);
      if (range === undefined) break;
      if (this.reverse) this.#takeDown(range, most, out);
      else this.#takeUp(range, most, out);
    }
    this.left -= out.length;
    return out;
  }

  #takeUp(range: CachedRange, most: number, out: KvEntry[]): void {
    const isLastRange =
      range.to === undefined || (this.hi !== undefined && compareBytes(range.to, this.hi) >= 0);
    const first = range.lowerBound(this.lo);
    const end = isLastRange && this.hi !== undefined ? range.lowerBound(this.hi) : range.count;
    const stop = Math.min(end, first + most - out.length);
    for (let i = first; i < stop; i++) out.push(range.entryAt(i, this.keysOnly));
    if (stop < end) this.lo = range.keyAt(stop);
    else if (isLastRange) this.finish();
    else this.lo = range.to!;
  }

  #takeDown(range: CachedRange, most: number, out: KvEntry[]): void {
    const isLastRange = compareBytes(range.from, this.lo) <= 0;
    const end = this.hi === undefined ? range.count : range.lowerBound(this.hi);
    const first = isLastRange ? range.lowerBound(this.lo) : 0;
    const stop = Math.max(first, end - (most - out.length));
    for (let i = end - 1; i >= stop; i--) out.push(range.entryAt(i, this.keysOnly));
    if (stop > first) this.hi = range.keyAt(stop);
    else if (isLastRange) this.finish();
    else this.hi = range.from;
  }
}
