/** What a request for data is counted as. */
export type RequestKind = 'reads' | 'writes' | 'queries';

/** Milliseconds; a kind of which there was no request is absent. */
export type Latencies = Readonly<Partial<Record<RequestKind, number>>>;

/** What a node did in the step of time that ends `at`. Rates are per second. */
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
}
