/** The category under which a data request is counted. */
export type RequestKind = 'reads' | 'writes' | 'queries';

/** Latencies in milliseconds. Kinds without any requests are absent. */
export type Latencies = Readonly<Partial<Record<RequestKind, number>>>;

/** A node's metrics for the interval that ends at `at`. Rates are per second. */
export interface MetricsPoint {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly rates: Readonly<Record<RequestKind, number>>;
  readonly p50: Latencies;
  readonly p95: Latencies;
  readonly p99: Latencies;
  readonly commits: number;
  readonly syncs: number;
  readonly errors: number;
  /** Use of one core, in percent. */
  readonly cpu: number;
  readonly memory_bytes: number;
  /** The bytes that the storage engine still has to compact. */
  readonly compaction_bytes: number;
  /** The committed log entries that the slowest replica lacks, among the node's own and their followers. */
  readonly lag_entries: number;
  readonly live_subscriptions: number;
  /** Runs of live queries per second. */
  readonly live_runs: number;
}
