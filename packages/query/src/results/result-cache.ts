import type { Value } from '@themisdb/base';
import type { QueryWarning, ResultCacheStats, ResultCacheUse } from '../query-engine.ts';

/** Editions by the id of their collection. */
export type EditionMap = ReadonlyMap<number, string | undefined>;

export interface CachedResult {
  readonly values: readonly Value[];
  readonly warnings: readonly QueryWarning[];
  readonly fullCount: number;
  /** The editions of all collections that were read: the result holds for whoever sees the same. */
  readonly editions: EditionMap;
  readonly bytes: number;
}

const counterOf = { hit: 'hits', miss: 'misses', bypass: 'bypasses' } as const;

/** The results that one engine keeps; those unused for longest make room. `CachedRun` says when one may be used. */
export class ResultCache {
  readonly #bytesMax: number;
  /** Oldest use first. */
  readonly #results = new Map<string, CachedResult>();
  /** Results that are being computed, by key and editions. Each resolves when that has ended, in whichever way. */
  readonly flights: Map<string, Promise<void>> = new Map<string, Promise<void>>();
  readonly stats: { -readonly [Name in keyof ResultCacheStats]: number } = {
    hits: 0,
    misses: 0,
    bypasses: 0,
    evictions: 0,
    coalesced: 0,
    coalescedMs: 0,
    bytes: 0,
  };

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** A larger result would push out too many others. */
  get resultBytesMax(): number {
    return this.#bytesMax / 16;
  }

  get(key: string): CachedResult | undefined {
    const result = this.#results.get(key);
    if (result !== undefined) this.set(key, result);
    return result;
  }

  set(key: string, result: CachedResult): void {
    this.#delete(key);
    this.#results.set(key, result);
    this.stats.bytes += result.bytes;
    for (const oldest of this.#results.keys()) {
      if (this.stats.bytes <= this.#bytesMax) break;
      this.#delete(oldest);
      this.stats.evictions++;
    }
  }

  count(use: ResultCacheUse): void {
    this.stats[counterOf[use]]++;
  }

  #delete(key: string): void {
    this.stats.bytes -= this.#results.get(key)?.bytes ?? 0;
    this.#results.delete(key);
  }
}
