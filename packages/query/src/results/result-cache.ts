import { LRUCache } from 'lru-cache';
import type { Value } from '@themisdb/base';
import type { QueryWarning } from '@themisdb/planner';
import type { ResultCacheStats, ResultCacheUse } from '../contract/query-engine.ts';

/** Collection versions by collection id. */
export type CollectionVersions = ReadonlyMap<number, string | undefined>;

export interface CachedResult {
  readonly values: readonly Value[];
  readonly warnings: readonly QueryWarning[];
  readonly fullCount: number;
  /** The versions of all collections that were read. The result is valid in any snapshot with the same versions. */
  readonly collectionVersions: CollectionVersions;
  readonly bytes: number;
}

const counterOf = { hit: 'hits', miss: 'misses', bypass: 'bypasses' } as const;

/** An engine's LRU cache of query results, bounded in bytes. `CachedRun` decides whether an entry is valid. */
export class ResultCache {
  readonly #bytesMax: number;
  readonly #results: LRUCache<string, CachedResult>;
  /** In-flight computations by key and collection versions. Each promise resolves on success or failure. */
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
    this.#results = new LRUCache({
      maxSize: Math.max(Math.floor(bytesMax), 1),
      sizeCalculation: (result) => Math.ceil(result.bytes),
      dispose: (_result, _key, reason) => {
        if (reason === 'evict') this.stats.evictions++;
      },
    });
  }

  /** The size limit for one result. A larger one would evict too many others. */
  get resultBytesMax(): number {
    return this.#bytesMax / 16;
  }

  get(key: string): CachedResult | undefined {
    return this.#results.get(key);
  }

  set(key: string, result: CachedResult): void {
    this.#results.set(key, result);
    this.stats.bytes = this.#results.calculatedSize;
  }

  count(use: ResultCacheUse): void {
    this.stats[counterOf[use]]++;
  }
}
