import { isThemisError, prefixEnd } from '@themisdb/base';
import type { KvEngine, KvEntry, KvRange } from '../engine.ts';
import { hashKey } from './point-map.ts';
import { contentBytes } from './run.ts';
import { successor } from './scan-filler.ts';

export interface PrewarmerOptions {
  /** The cached engine: what is scanned enters the cache. */
  readonly engine: Pick<KvEngine, 'scan' | 'approximateSize'>;
  readonly prefixBytes: number;
  readonly freeBytes: () => number;
  readonly pause: (() => Promise<void>) | undefined;
}

interface Region {
  /** Entries that were missed, less what writes have taken off. */
  misses: number;
  /** The region is looked at when it has so many. */
  missesDue: number;
}

const missesMin = 1024;
/** A region is read once it has had a miss for every so many of its bytes. */
const bytesPerMiss = 32 * 1024;
/** A write throws a whole run out of the cache, so it outweighs many misses. */
const missesPerWrite = 64;
const regionsMax = 4096;
/** A step keeps the event loop for about a millisecond. */
const stepEntriesMax = 256;
const stepBytes = 256 * 1024;

/**
 * Reads a region into the cache as a whole, in the background, if it is often missed, seldom written, and fits into what is
 * free. A region is all keys with one prefix, such as a collection or an index. Read key by key, a million entities would
 * need two million misses to get there, each of which waits for another thread.
 */
export class Prewarmer {
  readonly #options: PrewarmerOptions;
  /** By the hash of their prefix. Two that collide are merely judged together. */
  readonly #regions = new Map<number, Region>();
  #isBusy = false;

  constructor(options: PrewarmerOptions) {
    this.#options = options;
  }

  /** So many entries near `key` had to be fetched from the engine below. */
  missed(key: Uint8Array, entries: number): void {
    const { prefixBytes } = this.#options;
    if (this.#isBusy || key.length < prefixBytes) return;
    const hash = hashKey(key, prefixBytes);
    let region = this.#regions.get(hash);
    if (region === undefined) {
      if (this.#regions.size === regionsMax) this.#forgetLeastMissed();
      this.#regions.set(hash, (region = { misses: 0, missesDue: missesMin }));
    }
    region.misses += entries;
    if (region.misses >= region.missesDue) void this.#consider(region, key.slice(0, prefixBytes));
  }

  written(key: Uint8Array): void {
    const { prefixBytes } = this.#options;
    if (key.length < prefixBytes) return;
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
    // Attempts that do not help become rarer.
    region.missesDue *= 2;
    try {
      const bytes = await engine.approximateSize(range);
      if (region.misses * bytesPerMiss < bytes || bytes > freeBytes()) return;
      await this.#read(range, region);
      region.misses = 0;
    } catch (error) {
      // The engine was closed, or has damage that is reported to whoever asks for those keys.
      if (!isThemisError(error)) throw error;
    } finally {
      this.#isBusy = false;
    }
  }

  /** Each step is a scan of its own, because the cache refuses what a scan read before many writes. */
  async #read({ gte, lt }: KvRange, region: Region): Promise<void> {
    const { engine, freeBytes, pause } = this.#options;
    for (let from = gte, limit = 4; region.misses > 0 && freeBytes() > stepBytes;) {
      const entries: KvEntry[] = [];
      for await (const batch of engine.scan({ gte: from, lt }, { limit })) entries.push(...batch);
      if (entries.length < limit) return;
      from = successor(entries.at(-1)!.key);
      limit = Math.min(
        stepEntriesMax,
        2 * limit,
        Math.ceil((limit * stepBytes) / contentBytes(entries)),
      );
      await pause?.();
    }
  }
}
