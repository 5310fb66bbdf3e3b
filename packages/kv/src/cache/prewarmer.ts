import { failShared } from '@themisdb/base/shared-state';
import { isThemisError, prefixEnd, PartSize } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange } from '../engine.ts';
import { hashKey } from '../hash-key.ts';
import { contentBytes } from './cached-range.ts';
import { successor } from './scan-filler.ts';

export interface PrewarmerOptions {
  /** The cached engine. Scanning it fills the cache. */
  readonly engine: Pick<KvEngine, 'scan' | 'approximateSize'>;
  readonly prefixBytes: number;
  readonly freeBytes: () => number;
  readonly pause: (() => Promise<void>) | undefined;
}

interface Region {
  /** The number of missed entries, minus a penalty for each write. */
  misses: number;
  /** The miss count at which the region is next considered for prewarming. */
  missesDue: number;
}

const missesMin = 1024;
/** A region is loaded into the cache once it has had one cache miss for every this many bytes of its size. */
const bytesPerMiss = 32 * 1024;
/**
 * The number of misses that one write cancels out. A write invalidates a whole cached key range, so loading a
 * frequently written region does not pay off.
 */
const missesPerWrite = 64;
const regionsMax = 4096;
/** One step blocks the event loop for about a millisecond. */
const stepEntriesMax = 256;
const stepBytes = 256 * 1024;

/**
 * Loads a region into the cache in the background if it is often missed, seldom written, and fits in the
 * free space. A region is the set of keys with one prefix, such as a collection. Without
 * prewarming, caching a million entities would take two million misses, each waiting for another thread.
 */
export class Prewarmer {
  readonly #options: PrewarmerOptions;
  /** Keyed by the hash of the prefix. Regions that collide merely share their counters. */
  readonly #regions = new Map<number, Region>();
  #isBusy = false;

  constructor(options: PrewarmerOptions) {
    this.#options = options;
  }

  /** Records that a key had to be read from the underlying engine. */
  missed(key: Uint8Array): void {
    const { prefixBytes } = this.#options;
    if (this.#isBusy || key.length < prefixBytes) return;
    const hash = hashKey(key, prefixBytes);
    let region = this.#regions.get(hash);
    if (region === undefined) {
      if (this.#regions.size === regionsMax) this.#forgetLeastMissed();
      this.#regions.set(hash, (region = { misses: 0, missesDue: missesMin }));
    }
    region.misses++;
    if (region.misses >= region.missesDue)
      this.#consider(region, key.slice(0, prefixBytes)).catch(failShared);
  }

  written(key: Uint8Array): void {
    const { prefixBytes } = this.#options;
    if (this.#regions.size === 0 || key.length < prefixBytes) return;
    const region = this.#regions.get(hashKey(key, prefixBytes));
    if (region !== undefined) region.misses = Math.max(0, region.misses - missesPerWrite);
  }

  #forgetLeastMissed(): void {
    const regions = [...this.#regions].sort(([, a], [, b]) => a.misses - b.misses);
    for (const [hash] of regions.slice(0, regionsMax / 2)) this.#regions.delete(hash);
  }

  async #consider(region: Region, prefix: Uint8Array): Promise<void> {
    const { engine, freeBytes } = this.#options;
    const range = { gte: prefix, lt: prefixEnd(prefix) };
    this.#isBusy = true;
    // Back off exponentially, in case prewarming does not help.
    region.missesDue *= 2;
    try {
      const bytes = await engine.approximateSize(range);
      if (region.misses * bytesPerMiss < bytes || bytes > freeBytes()) return;
      await this.#read(range, region);
      region.misses = 0;
    } catch (error) {
      // The engine is closed or corrupt. Foreground reads of these keys will report that.
      if (!isThemisError(error)) throw error;
    } finally {
      this.#isBusy = false;
    }
  }

  /**
   * Reads a region with a new scan for each step, because the cache rejects the results of a scan if too
   * many writes have happened since it began.
   */
  async #read({ gte, lt }: KvRange, region: Region): Promise<void> {
    const { engine, freeBytes, pause } = this.#options;
    const size = new PartSize(4, stepEntriesMax, stepBytes);
    for (let from = gte; region.misses > 0 && freeBytes() > stepBytes;) {
      const limit = size.count;
      const entries: KvEntry[] = [];
      for await (const batch of engine.scan({ gte: from, lt }, { limit })) entries.push(...batch);
      if (entries.length < limit) return;
      from = successor(entries.at(-1)!.key);
      size.note(limit, contentBytes(entries));
      await pause?.();
    }
  }
}
