import { compareBytes, emptyBytes, isThemisError } from '@themisdb/base';
import { failShared } from '@themisdb/base/shared-state';
import type { KvBatch, KvEngine, KvEntry, KvOperation, KvRange, KvSnapshot } from '../engine.ts';
import { plainOperations } from '../batch.ts';
import { boundedScan, compareAt } from '../runs/block.ts';
import type { Regions } from '../runs/pack.ts';
import { SortedMap } from '../sorted-map.ts';
import { innerRegionBytes, keyOfInner, spanOf, type Span } from './inner-keys.ts';
import { prefixHash } from './manifest.ts';

export interface DeltaCacheOptions extends Pick<Regions, 'regionBytes'> {
  /** Whether the region of a key is mostly read by short scans. */
  isIndex(key: Uint8Array): boolean;
  /** The memory for the deltas of these regions. */
  readonly deltaCacheBytes: number;
}

/** A snapshot of the inner engine that has exactly the first `batches` batches. */
export interface NumberedSnapshot {
  readonly snapshot: KvSnapshot;
  readonly batches: number;
}

interface Source {
  readonly inner: KvEngine;
  hold(): NumberedSnapshot;
  release(view: NumberedSnapshot): void;
}

type Change = Pick<KvEntry, 'key'> & Partial<KvEntry>;

interface CachedDelta extends Span {
  readonly hash: number;
  readonly entries: SortedMap<Uint8Array>;
  /** The latest states, oldest first. Each holds from its batch until the next one. Empty during the load. */
  readonly versions: { readonly batches: number; readonly entries: SortedMap<Uint8Array> }[];
  /** The writes that `entries` still lacks. */
  readonly pending: Change[];
  /** Includes replaced entries, which older versions and shared buffers keep alive. */
  bytes: number;
  /** The delta is dropped after this many further writes. That frees those entries, and ends the upkeep of an unread index. */
  writesLeft: number;
}

const versionsMax = 8;
const deltasMax = 4096;
const writesMin = 32_768;
/** The memory for the objects of one entry, or of one buffer. */
const overheadBytes = 256;
/** Opening an iterator costs at least as much as loading this many entries. */
const creditPerMiss = 32;
const creditPerLoad = 256;
const creditMax = 65_536;

/**
 * Keeps whole deltas of indexes in sorted maps, so that a short scan opens no iterator of the inner engine. An index without
 * layers counts as one delta. Unlike a range in the read cache, a cached delta survives writes.
 *
 * A scan that misses starts a load in the background. Loads spend a credit that misses earn, so deltas that do not fit
 * cannot make the scans much more expensive than they are without the cache.
 *
 * Invariants:
 * 1. A version has exactly the entries of its delta after its batch. `noteBatch` must therefore see every batch before
 *    a snapshot can include it.
 * 2. Snapshots keep no version in memory. One that is older than all versions reads the inner engine.
 */
export class DeltaCache {
  bytes = 0;
  readonly #source: Source;
  readonly #options: DeltaCacheOptions;
  readonly #prefixBytes: (key: Uint8Array) => number;
  /** By the hash of their prefix. The least recently read comes first. */
  readonly #deltas = new Map<number, CachedDelta>();
  #batches = 0;
  #credit = creditMax;
  #isLoading = false;

  constructor(source: Source, options: DeltaCacheOptions) {
    this.#source = source;
    this.#options = options;
    this.#prefixBytes = innerRegionBytes(options.regionBytes);
  }

  /** The number of batches that have been written. */
  get batches(): number {
    return this.#batches;
  }

  /** Returns a map that equals a snapshot within a range of the inner engine, if there is one. */
  find({ gte, lt }: KvRange, view: NumberedSnapshot): SortedMap<Uint8Array> | undefined {
    if (gte === undefined || lt === undefined) return undefined;
    const delta = this.#deltaOf(gte);
    if (delta === undefined) this.#noteMiss(gte);
    if (delta === undefined || compareBytes(lt, delta.lt) > 0) return undefined;
    this.#deltas.delete(delta.hash);
    this.#deltas.set(delta.hash, delta);
    return delta.versions.findLast(({ batches }) => batches <= view.batches)?.entries;
  }

  noteBatch(batch: KvBatch): void {
    this.#batches++;
    if (this.#deltas.size === 0) return;
    const changed = new Set<CachedDelta>();
    for (const write of plainOperations(batch)) {
      const delta = this.#noteWrite(write);
      if (delta !== undefined && delta.versions.length > 0) changed.add(delta);
    }
    for (const delta of changed) this.#publish(delta);
  }

  /** Call this instead of `noteBatch` if it is unknown whether a batch was written. */
  clear(): void {
    this.#batches++;
    for (const delta of this.#deltas.values()) this.#drop(delta);
  }

  #deltaOf(key: Uint8Array): CachedDelta | undefined {
    const length = this.#prefixBytes(key);
    const delta = key.length < length ? undefined : this.#deltas.get(prefixHash(key, length));
    return delta && compareAt(delta.gte, 0, delta.gte.length, key, 0, length) === 0
      ? delta
      : undefined;
  }

  #noteWrite(write: KvOperation): CachedDelta | undefined {
    if (write.type === 'deleteRange') {
      for (const delta of this.#deltas.values())
        if (compareBytes(write.gte, delta.lt) < 0 && compareBytes(delta.gte, write.lt) < 0)
          this.#drop(delta);
      return undefined;
    }
    const delta = this.#deltaOf(write.key);
    if (delta === undefined) return undefined;
    delta.pending.push(write);
    if (--delta.writesLeft === 0) this.#drop(delta);
    return delta;
  }

  #noteMiss(key: Uint8Array): void {
    const length = this.#prefixBytes(key);
    if (key.length < length || !this.#options.isIndex(keyOfInner(key))) return;
    this.#credit = Math.min(creditMax, this.#credit + creditPerMiss);
    if (this.#credit > 0 && !this.#isLoading)
      this.#load(Uint8Array.from(key.subarray(0, length)), this.#source.hold()).catch(failShared);
  }

  async #load(prefix: Uint8Array, view: NumberedSnapshot): Promise<void> {
    const delta = this.#add(prefix);
    this.#credit -= creditPerLoad;
    this.#isLoading = true;
    try {
      for await (const entries of boundedScan(this.#source.inner, spanOf(prefix), view)) {
        this.#credit -= entries.length;
        delta.writesLeft += entries.length;
        if (!this.#tryApply(delta, entries)) return;
      }
      this.#publish(delta);
    } catch (error) {
      // The engine is closed or damaged. The scans of these keys will report that.
      if (!isThemisError(error)) throw error;
      this.#drop(delta);
    } finally {
      this.#isLoading = false;
      this.#source.release(view);
    }
  }

  #add(prefix: Uint8Array): CachedDelta {
    const hash = prefixHash(prefix, prefix.length);
    const colliding = this.#deltas.get(hash);
    if (colliding !== undefined) this.#drop(colliding);
    const delta: CachedDelta = {
      ...spanOf(prefix),
      hash,
      entries: new SortedMap(),
      versions: [],
      pending: [],
      bytes: 0,
      writesLeft: writesMin,
    };
    this.#deltas.set(hash, delta);
    return delta;
  }

  /** Turns the pending writes into a version. */
  #publish(delta: CachedDelta): void {
    const { pending, versions, entries } = delta;
    if (!this.#tryApply(delta, pending.splice(0))) return;
    if (versions.push({ batches: this.#batches, entries: entries.fork() }) > versionsMax)
      versions.shift();
  }

  /** Copies the entries, because they may be views of much larger buffers. Returns false if the delta has been dropped. */
  #tryApply(delta: CachedDelta, changes: readonly Change[]): boolean {
    const puts = changes.filter((change): change is KvEntry => change.value !== undefined);
    const length = puts.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    if (!this.#tryCharge(delta, length + (puts.length + 1) * overheadBytes)) return false;
    const buffer = new Uint8Array(length);
    let end = 0;
    const copy = (bytes: Uint8Array): Uint8Array => {
      if (bytes.length === 0) return emptyBytes;
      buffer.set(bytes, end);
      end += bytes.length;
      return buffer.subarray(end - bytes.length, end);
    };
    for (const { key, value } of changes)
      if (value === undefined) delta.entries.delete(key);
      else delta.entries.put(copy(key), copy(value));
    return true;
  }

  /** A single delta may take half of the memory. */
  #tryCharge(delta: CachedDelta, bytes: number): boolean {
    const { deltaCacheBytes } = this.#options;
    if (delta.bytes + bytes > deltaCacheBytes / 2) this.#drop(delta);
    if (!this.#has(delta)) return false;
    delta.bytes += bytes;
    this.bytes += bytes;
    while (this.bytes > deltaCacheBytes || this.#deltas.size > deltasMax)
      this.#drop(this.#deltas.values().next().value!);
    return this.#has(delta);
  }

  #has(delta: CachedDelta): boolean {
    return this.#deltas.get(delta.hash) === delta;
  }

  #drop(delta: CachedDelta): void {
    if (!this.#has(delta)) return;
    this.#deltas.delete(delta.hash);
    this.bytes -= delta.bytes;
  }
}
