import type { KvStats } from '@themisdb/kv';
import type { ResultCacheStats } from '@themisdb/query';
import type { MetricsRegistry, Reader } from './metrics-registry.ts';

export interface Caches {
  /** Statistics of the entity cache. The memory engine has no such cache. */
  readonly entities: () => KvStats['cache'];
  readonly results: () => ResultCacheStats;
}

/**
 * Registers the metrics of the entity cache and the result cache. Shared metrics have the label `cache`.
 */
export function watchCaches(registry: MetricsRegistry, { entities, results }: Caches): void {
  const each =
    (
      valueOf: (stats: Record<'hits' | 'misses' | 'evictions' | 'bytes', number>) => number,
    ): Reader =>
    () =>
      Object.entries({ entities: entities(), results: results() }).flatMap(([cache, stats]) =>
        stats === undefined ? [] : [['cache', cache, valueOf(stats)] as const],
      );
  registry.counted(
    'themis_cache_hits_total',
    'Reads served from the cache.',
    each(({ hits }) => hits),
  );
  registry.counted(
    'themis_cache_misses_total',
    'Reads that missed the cache.',
    each(({ misses }) => misses),
  );
  registry.counted(
    'themis_cache_evictions_total',
    'Entries evicted to free memory.',
    each(({ evictions }) => evictions),
  );
  registry.gauge(
    'themis_cache_hit_ratio',
    'Hits as a fraction of all reads since startup.',
    each(({ hits, misses }) => hits / (hits + misses || 1)),
  );
  registry.gauge(
    'themis_cache_bytes',
    'Memory that a cache holds.',
    each(({ bytes }) => bytes),
  );
  registry.counted(
    'themis_cache_negative_hits_total',
    'Lookups for which the entity cache knew that the key does not exist.',
    () => entities()?.negativeHits,
  );
  registry.counted(
    'themis_cache_bypasses_total',
    'Queries that requested caching but whose result was not cacheable.',
    () => results().bypasses,
  );
  registry.counted(
    'themis_cache_coalesced_total',
    'Queries that waited for the result of an identical query.',
    () => results().coalesced,
  );
  registry.counted(
    'themis_cache_coalesce_wait_seconds_total',
    'Time that queries waited for the result of an identical query.',
    () => results().coalescedMs / 1000,
  );
}
