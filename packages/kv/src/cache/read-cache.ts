import { andThen, compareBytes, hasCode, merge, type Awaitable } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { PagedCursor } from '../cursors.ts';
import type {
  KvBatch,
  KvEngine,
  KvEntry,
  KvRange,
  KvSnapshot,
  KvStats,
  ReadOptions,
  ScanOptions,
  CursorOptions,
  KvCursor,
  KvSpan,
} from '../engine.ts';
import { Gaps } from './gaps.ts';
import { Prewarmer } from './prewarmer.ts';
import { Remainder, type RangeSource, type View } from './remainder.ts';
import { CachedRange } from './cached-range.ts';
import { CachedRangeMap } from './cached-range-map.ts';
import { ScanFiller } from './scan-filler.ts';
import { WriteLog } from './write-log.ts';

export interface ReadCacheOptions {
  /** The memory limit for keys, values and bookkeeping. */
  readonly bytesMax: number;
  /**
   * Awaited periodically during a fully cached scan, to yield to the event loop. Without it, such a scan
   * never yields.
   */
  readonly pause?: (() => Promise<void>) | undefined;
  /** The length of the key prefix that defines a region for `Prewarmer` and `Gaps`. Default: neither is used. */
  readonly regionPrefixBytes?: number | undefined;
}

/**
 * Wraps an engine in a read cache. The cache holds key ranges with all their entries, so
 * it can serve scans and lookups of absent keys too. All reads and writes must go through the returned
 * engine.
 *
 * Writes are numbered in call order. These rules keep the cache coherent:
 * 1. A write invalidates every range that it touches when it is called, before the engine sees it.
 * 2. The result of a read is cached only if no write that was pending when the read began, and no later
 *    write, touched its keys. Each range is therefore valid from the write numbered `validFrom` until now.
 * 3. A snapshot may use a range if the snapshot includes write `validFrom`. An older snapshot may use the range
 *    if none of the writes that the snapshot lacks touched the range's keys.
 * 4. A multiGet or scan that combines ranges with engine reads takes a snapshot in the same event loop turn as
 *    its first cache lookup, so it never sees part of a batch.
 *
 * @example
 * const engine = withReadCache(makeMemoryEngine(), { bytesMax: 64 * 2 ** 20 });
 */
export function withReadCache(engine: KvEngine, options: ReadCacheOptions): KvEngine {
  return new CachedEngine(engine, options);
}

class CachedSnapshot implements KvSnapshot, View {
  readonly owner: CachedEngine;
  readonly snapshot: KvSnapshot;
  readonly since: number;
  isReleased = false;

  constructor(owner: CachedEngine, snapshot: KvSnapshot, since: number) {
    this.owner = owner;
    this.snapshot = snapshot;
    this.since = since;
  }

  release(): void {
    this.isReleased = true;
    this.snapshot.release();
  }
}

const unknown = Symbol('unknown');
/**
 * A scan of the underlying engine switches back to the cache only for a cached range with at least this many
 * entries.
 */
const resumeEntriesMin = 32;
const resumeRangesTried = 4;
const pauseEntries = 4096;

class CachedEngine implements KvEngine {
  readonly #engine: KvEngine;
  readonly #options: ReadCacheOptions;
  readonly #ranges: CachedRangeMap;
  readonly #prewarmer: Prewarmer | undefined;
  readonly #gaps: Gaps | undefined;
  readonly #log = new WriteLog();
  #writesCalled = 0;
  #writesResolved = 0;
  /** After a close or failure, every call goes to the underlying engine, which usually throws. */
  #isOff = false;
  #gets = 0;
  #scans = 0;
  #hits = 0;
  #negativeHits = 0;
  #misses = 0;

  constructor(engine: KvEngine, options: ReadCacheOptions) {
    this.#engine = engine;
    this.#options = options;
    this.#ranges = new CachedRangeMap(options.bytesMax);
    const { regionPrefixBytes: prefixBytes, pause } = options;
    const freeBytes = (): number => (this.#isOff ? 0 : this.#ranges.freeBytes);
    if (prefixBytes === undefined) return;
    this.#gaps = new Gaps(prefixBytes);
    this.#prewarmer = new Prewarmer({ engine: this, prefixBytes, freeBytes, pause });
  }

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    this.#gets++;
    const view = this.#view(options);
    const known = this.#lookUp(key, view);
    if (known !== unknown) {
      this.#hits++;
      if (known === undefined) this.#negativeHits++;
      return known;
    }
    this.#misses++;
    return andThen(this.#engine.get(key, view), (value) => {
      if (value !== undefined) this.#prewarmer?.missed(key);
      return value;
    });
  }

  multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Awaitable<(Uint8Array | undefined)[]> {
    this.#gets += keys.length;
    const view = this.#view(options);
    const values: (Uint8Array | undefined)[] = [];
    const wanted: Uint8Array[] = [];
    const places: number[] = [];
    for (let at = 0; at < keys.length; at++) {
      const key = keys[at]!;
      const known = this.#lookUp(key, view);
      values.push(known === unknown ? undefined : known);
      if (known === undefined) this.#negativeHits++;
      if (known !== unknown) continue;
      wanted.push(key);
      places.push(at);
    }
    this.#hits += keys.length - wanted.length;
    this.#misses += wanted.length;
    if (wanted.length === 0 && !this.#isOff) return values;
    return andThen(this.#readMissing(wanted, view, wanted.length < keys.length), (found) => {
      for (let i = 0; i < wanted.length; i++) {
        values[places[i]!] = found[i];
        if (found[i] !== undefined) this.#prewarmer?.missed(wanted[i]!);
      }
      return values;
    });
  }

  async *scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    this.#scans++;
    const { limit = Infinity, reverse = false, keysOnly = false, batchEntries = 256 } = options;
    const rest = new Remainder(range, { limit, reverse, keysOnly });
    let view = this.#view(options);
    let own: KvSnapshot | undefined;
    let sincePause = 0;
    try {
      for (;;) {
        const batch = rest.take(this.#source(view), batchEntries);
        const resume = rest.isDone ? undefined : this.#resumePoint(rest, view);
        const isMixed = batch.length > 0 || resume !== undefined;
        if (!rest.isDone && isMixed && view.snapshot === undefined) {
          own = this.#engine.snapshot();
          view = { snapshot: own, since: this.#writesResolved };
        }
        if (batch.length > 0) {
          this.#hits++;
          yield batch;
        }
        if (rest.isDone) break;
        sincePause += batch.length;
        if (batch.length < batchEntries || this.#isOff) {
          yield* this.#scanBelow(rest, resume, view, options);
          sincePause = 0;
          if (rest.isDone) break;
        } else if (sincePause >= pauseEntries) {
          sincePause = 0;
          await this.#options.pause?.();
        }
      }
    } finally {
      own?.release();
    }
  }

  cursor(range: KvSpan, options: CursorOptions): KvCursor {
    this.#scans++;
    const rest = new Remainder(range, {
      limit: Infinity,
      reverse: options.reverse,
      keysOnly: false,
    });
    const source = this.#source(this.#view(options));
    return new PagedCursor((count) => {
      const page = rest.take(source, count);
      return page.length > 0 || rest.isDone ? page : undefined;
    });
  }

  async write(batch: KvBatch): Promise<void> {
    const number = ++this.#writesCalled;
    this.#log.add(number, batch);
    this.#drop(batch);
    try {
      await this.#engine.write(batch);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) this.#switchOff();
      throw error;
    } finally {
      this.#writesResolved = Math.max(this.#writesResolved, number);
    }
  }

  snapshot(): KvSnapshot {
    return new CachedSnapshot(this, this.#engine.snapshot(), this.#writesResolved);
  }

  async flush(): Promise<void> {
    try {
      await this.#engine.flush();
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) this.#switchOff();
      throw error;
    }
  }

  compact(range?: KvRange): Promise<void> {
    return this.#engine.compact(range);
  }

  async purge(signal: AbortSignal): Promise<void> {
    await this.#engine.purge?.(signal);
  }

  approximateSize(range: KvRange): Promise<number> {
    return this.#engine.approximateSize(range);
  }

  async scrub(pause: (bytes: number) => Promise<void>): Promise<void> {
    await this.#engine.scrub?.(pause);
  }

  async isCompactionPending(): Promise<boolean> {
    return (await this.#engine.isCompactionPending?.()) ?? false;
  }

  stats(): KvStats {
    return {
      ...this.#engine.stats(),
      gets: this.#gets,
      scans: this.#scans,
      cache: {
        hits: this.#hits,
        negativeHits: this.#negativeHits,
        misses: this.#misses,
        evictions: this.#ranges.evictions,
        bytes: this.#ranges.bytes,
      },
    };
  }

  close(): Promise<void> {
    this.#switchOff();
    return this.#engine.close();
  }

  #switchOff(): void {
    this.#isOff = true;
    this.#ranges.clear();
  }

  #view(options?: ReadOptions): View {
    const snapshot = options?.snapshot;
    if (snapshot === undefined) return { snapshot: undefined, since: this.#writesResolved };
    const isOurs = snapshot instanceof CachedSnapshot && snapshot.owner === this;
    assert(isOurs, 'a foreign snapshot was read');
    assert(!snapshot.isReleased || this.#isOff, 'a released snapshot was read');
    return snapshot;
  }

  #source(view: View): RangeSource {
    return {
      covering: (key) => this.#covering(key, view),
      coveringBelow: (bound) => this.#fitting(this.#ranges.coveringBelow(bound), view),
    };
  }

  /** Returns the cached value, undefined for an absent key, or `unknown` on a cache miss. */
  #lookUp(key: Uint8Array, view: View): Uint8Array | undefined | typeof unknown {
    const range = this.#ranges.floor(key);
    const value = range?.get(key);
    // A key that was found is within the range. Reading the range's bound would cost further CPU cache misses.
    const isInRange = range !== undefined && (value !== undefined || range.endsAbove(key));
    if (!isInRange || this.#fitting(range, view) === undefined) return unknown;
    range.isVisited = true;
    return value;
  }

  #covering(key: Uint8Array, view: View): CachedRange | undefined {
    return this.#fitting(this.#ranges.covering(key), view);
  }

  #fitting(range: CachedRange | undefined, view: View): CachedRange | undefined {
    if (range === undefined || view.snapshot === undefined) return range;
    if (range.validFrom <= view.since) return range;
    return this.#log.touchedSince(view.since, range.from, range.to) ? undefined : range;
  }

  #readMissing(
    keys: readonly Uint8Array[],
    view: View,
    isMixed: boolean,
  ): Awaitable<(Uint8Array | undefined)[]> {
    if (!isMixed || view.snapshot !== undefined) return this.#engine.multiGet(keys, view);
    const snapshot = this.#engine.snapshot();
    try {
      return this.#engine.multiGet(keys, { snapshot });
    } finally {
      snapshot.release();
    }
  }

  /** Scans the underlying engine up to `resume`, or to the end. */
  async *#scanBelow(
    rest: Remainder,
    resume: Uint8Array | undefined,
    view: View,
    options: ScanOptions,
  ): AsyncIterableIterator<KvEntry[]> {
    const gte = rest.reverse ? (resume ?? rest.lo) : rest.lo;
    const lt = rest.reverse ? rest.hi : (resume ?? rest.hi);
    const filler = new ScanFiller(gte, lt, {
      reverse: rest.reverse,
      bytesMax: this.#options.bytesMax / 2,
      admit: (from, to, entries) => this.#admit(from, to, entries, view.since),
    });
    const isFilling = !rest.keysOnly;
    let isStopped = true;
    let entries = 0;
    // Without a snapshot, the engine could see a put that arrives after the gap was looked up.
    const gaps = rest.reverse || view.snapshot === undefined ? undefined : this.#gaps;
    const start = gaps?.skip(gte, view.since) ?? gte;
    const range = { gte: lt !== undefined && compareBytes(start, lt) > 0 ? lt : start, lt };
    try {
      const below = merge(options, { limit: rest.left, snapshot: view.snapshot });
      for await (const batch of this.#engine.scan(range, below)) {
        if (entries === 0) this.#noteEmpty(gaps, gte, batch[0]!.key, view.since);
        this.#misses++;
        rest.left -= batch.length;
        entries += batch.length;
        if (isFilling) filler.add(batch);
        yield batch;
      }
      isStopped = rest.left <= 0;
      if (!isStopped && entries === 0 && lt !== undefined)
        this.#noteEmpty(gaps, gte, lt, view.since);
    } finally {
      if (isFilling && isStopped) filler.stop();
      else if (isFilling) filler.finish();
    }
    if (resume === undefined) rest.finish();
    else if (rest.reverse) rest.hi = resume;
    else rest.lo = resume;
  }

  #noteEmpty(gaps: Gaps | undefined, gte: Uint8Array, lt: Uint8Array, since: number): void {
    if (gaps?.isWanted(gte) === true && !this.#log.touchedSince(since, gte, lt))
      gaps.learn(gte, lt, since);
  }

  /** Finds the first key after a gap from which enough consecutive entries are cached. */
  #resumePoint(rest: Remainder, view: View): Uint8Array | undefined {
    const ranges = this.#ranges.near(rest.lo, rest.hi, resumeRangesTried, rest.reverse);
    const range = ranges.find(
      (each) => each.count >= resumeEntriesMin && this.#fitting(each, view) !== undefined,
    );
    return rest.reverse ? range?.to : range?.from;
  }

  #drop(batch: KvBatch): void {
    for (const operation of batch) {
      if (operation.type === 'deleteRange') {
        this.#ranges.dropRange(operation.gte, operation.lt);
      } else if (operation.type === 'delete') {
        this.#gaps?.noteDelete(operation.key);
        this.#dropKey(operation.key);
      } else if (operation.type === 'put') {
        this.#gaps?.notePut(operation.key);
        this.#dropKey(operation.key);
      }
    }
  }

  #dropKey(key: Uint8Array): void {
    this.#prewarmer?.written(key);
    if (!this.#ranges.isEmpty) this.#ranges.dropKey(key);
  }

  #admit(
    from: Uint8Array,
    to: Uint8Array | undefined,
    entries: readonly KvEntry[],
    since: number,
  ): void {
    if (this.#isOff || this.#log.touchedSince(since, from, to)) return;
    this.#ranges.add(new CachedRange(from, to, entries, since));
  }
}
