import type { LiveQueries } from '@themisdb/database';
import type { MetricsRegistry } from './metrics-registry.ts';

/** Registers the metrics of live queries. */
export function watchLiveQueries(registry: MetricsRegistry, live: LiveQueries): void {
  const { stats, queue } = live;
  registry.gauge(
    'themis_live_subscriptions',
    'Open subscriptions to live queries.',
    () => live.subscriptions,
  );
  registry.gauge('themis_live_queued', 'Live queries that are waiting to run.', () => queue.size);
  registry.counted('themis_live_runs_total', 'Runs of live queries.', () => stats.runs);
  registry.counted(
    'themis_live_run_seconds_total',
    'Time that live queries have run.',
    () => stats.runMs / 1000,
  );
  registry.counted(
    'themis_live_updates_total',
    'Results sent to subscribers.',
    () => stats.updates,
  );
  registry.counted(
    'themis_live_errors_total',
    'Subscriptions that an error has ended.',
    () => stats.errors,
  );
}
