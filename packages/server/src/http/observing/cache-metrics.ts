import type { KvStats } from '@themisdb/kv';
import type { ResultCacheStats } from '@themisdb/query';
import type { MetricsRegistry, Reader } from './metrics-registry.ts';

export interface Caches {
  /** The memory engine has none. */
  readonly entities: () => KvStats['cache'];
  readonly results: () => ResultCacheStats;
}

/** Registers the metrics of the caches on the read path. What both have carries the label `cache`. */
export function watchCaches(registry: MetricsRegistry, { entities, results }: Caches): void {
  const each =
    (name: 'hits' | 'misses' | 'evictions' | 'bytes'): Reader =>
    () =>
      Object.entries({ entities: entities(), results: results() }).flatMap(([cache, stats]) =>
        stats === undefined ? [] : [['cache', cache, stats[name]] as const],
      );
  registry.counted('themis_cache_hits_total', 'Reads that a cache answered.', each('hits'));
  registry.counted(
    'themis_cache_misses_total',
    'Reads that a cache could not answer.',
    each('misses'),
  );
  registry.counted(
    'themis_cache_evictions_total',
    'Entries given up for lack of room.',
    each('evictions'),
  );
  registry.gauge('themis_cache_bytes', 'Memory that a cache holds.', each('bytes'));
  registry.counted(
    'themis_cache_negative_hits_total',
    'Keys that the cache of entities knew to be absent.',
    () => entities()?.negativeHits,
  );
  registry.counted(
    'themis_cache_bypasses_total',
    'Queries that asked for the cache and whose result could not be kept.',
    () => results().bypasses,
  );
  registry.counted(
    'themis_cache_coalesced_total',
    'Queries that waited for the result of an equal one.',
    () => results().coalesced,
  );
  registry.counted(
    'themis_cache_coalesce_wait_seconds_total',
    'Time that queries waited for the result of an equal one.',
    () => results().coalescedMs / 1000,
  );
}
