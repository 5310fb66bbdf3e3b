import type { Env } from '@themisdb/base';
import type { Latencies, MetricsPoint, RequestKind } from '@themisdb/protocol';

/** The counters of a node since its start. */
export interface Totals {
  /** The number of requests in each latency bucket. The last bucket has no upper bound. */
  readonly durations: Readonly<Record<RequestKind, readonly number[]>>;
  readonly commits: number;
  readonly syncs: number;
  readonly errors: number;
  readonly cpuSeconds: number;
  readonly memoryBytes: number;
  readonly compactionBytes: number;
  readonly lagEntries: number;
  readonly liveSubscriptions: number;
  readonly liveRuns: number;
}

interface Sample extends Totals {
  readonly number: number;
  readonly atMs: number;
}

export const sampleMs = 5_000;
export const historyMs = 86_400_000;
/**
 * The number of samples kept at full resolution, which covers one hour. Older samples are thinned to one
 * per minute.
 */
const recentSamples = 720;
const samplesPerMinute = 12;

/**
 * Keeps a node's main metrics for the last day, in about 2 MB of memory. It stores counters rather than
 * rates, so that the percentiles of a long interval can be computed over all requests in that interval.
 */
export class MetricsHistory {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #boundsSeconds: readonly number[];
  #samples: Sample[] = [];

  constructor(env: Pick<Env, 'clock' | 'timers'>, boundsSeconds: readonly number[]) {
    this.#env = env;
    this.#boundsSeconds = boundsSeconds;
  }

  /** Takes samples until `stopping` aborts. */
  record(read: () => Totals, stopping: AbortSignal): void {
    if (stopping.aborted) return;
    const atMs = this.#env.clock.monotonicMs();
    const number = (this.#samples.at(-1)?.number ?? -1) + 1;
    this.#samples.push({ ...read(), number, atMs });
    this.#samples = this.#samples.filter(
      (old) =>
        old.atMs >= atMs - historyMs &&
        (old.number >= number - recentSamples || old.number % samplesPerMinute === 0),
    );
    this.#env.timers.after(sampleMs, () => this.record(read, stopping));
  }

  /** The points of the last `lastMs`, oldest first. The newest may cover less than a step. */
  points(lastMs: number, stepMs: number): MetricsPoint[] {
    const { clock } = this.#env;
    const nowMs = clock.monotonicMs();
    const offsetMs = clock.nowMs() - nowMs;
    const stepOf = ({ number }: Sample): number => Math.ceil((number * sampleMs) / stepMs);
    const ends = this.#samples
      .filter(({ atMs }) => atMs >= nowMs - lastMs)
      .filter(
        (sample, i, all) => i === 0 || i === all.length - 1 || stepOf(sample) < stepOf(all[i + 1]!),
      );
    return ends
      .slice(1)
      .map((end, i) => ({ at: Math.round(end.atMs + offsetMs), ...this.#between(ends[i]!, end) }));
  }

  #between(before: Sample, after: Sample): Omit<MetricsPoint, 'at'> {
    const rate = (count: number): number => rounded((1000 * count) / (after.atMs - before.atMs));
    const counts = (kind: RequestKind): number[] =>
      after.durations[kind].map((count, i) => count - before.durations[kind][i]!);
    const latencies = (share: number): Latencies =>
      byKind((kind) => quantileMs(counts(kind), this.#boundsSeconds, share)) as Latencies;
    return {
      rates: byKind((kind) => rate(sum(counts(kind)))),
      p50: latencies(0.5),
      p95: latencies(0.95),
      p99: latencies(0.99),
      commits: rate(after.commits - before.commits),
      syncs: rate(after.syncs - before.syncs),
      errors: rate(after.errors - before.errors),
      cpu: rate(100 * (after.cpuSeconds - before.cpuSeconds)),
      memory_bytes: after.memoryBytes,
      compaction_bytes: after.compactionBytes,
      lag_entries: after.lagEntries,
      live_subscriptions: after.liveSubscriptions,
      live_runs: rate(after.liveRuns - before.liveRuns),
    };
  }
}

/** Adds up the histories of several nodes, at the times of the longest one. A latency or lag is that of the slowest node. */
export function mergedPoints(
  histories: readonly (readonly MetricsPoint[])[],
  stepMs: number,
): MetricsPoint[] {
  const [longest = []] = histories.toSorted((a, b) => b.length - a.length);
  const positions = histories.map(() => 0);
  return longest.map(({ at }, n) => {
    const reachMs = Math.max(stepMs, at - (longest[n - 1]?.at ?? at));
    const near = histories.flatMap((points, i) => {
      const distance = (position: number): number =>
        Math.abs((points[position]?.at ?? Infinity) - at);
      while (distance(positions[i]! + 1) < distance(positions[i]!)) positions[i]!++;
      return distance(positions[i]!) <= reachMs ? points[positions[i]!]! : [];
    });
    const total = (valueOf: (point: MetricsPoint) => number): number =>
      rounded(sum(near.map(valueOf)));
    const slowest = (name: 'p50' | 'p95' | 'p99'): Latencies =>
      byKind(
        (kind) => Math.max(...near.map((point) => point[name][kind] ?? 0)) || undefined,
      ) as Latencies;
    return {
      at,
      rates: byKind((kind) => total(({ rates }) => rates[kind])),
      p50: slowest('p50'),
      p95: slowest('p95'),
      p99: slowest('p99'),
      commits: total(({ commits }) => commits),
      syncs: total(({ syncs }) => syncs),
      errors: total(({ errors }) => errors),
      cpu: total(({ cpu }) => cpu),
      memory_bytes: total(({ memory_bytes }) => memory_bytes),
      compaction_bytes: total(({ compaction_bytes }) => compaction_bytes),
      live_subscriptions: total(({ live_subscriptions }) => live_subscriptions),
      live_runs: total(({ live_runs }) => live_runs),
      lag_entries: Math.max(...near.map(({ lag_entries }) => lag_entries)),
    };
  });
}

export function byKind<T>(valueOf: (kind: RequestKind) => T): Record<RequestKind, T> {
  return { reads: valueOf('reads'), writes: valueOf('writes'), queries: valueOf('queries') };
}

/** Classifies a route for the metrics. Returns undefined for routes that neither read nor write data. */
export function kindOfRoute(method: string, route: string): RequestKind | undefined {
  if (method === 'SQL' || /^\/(query|api\/query|cursor|v1\/execute)/.test(route)) return 'queries';
  if (route === '/batch/get') return 'reads';
  if (/^\/batch\/|\/import$/.test(route)) return 'writes';
  if (/^\/entit(y|ies)\//.test(route)) return method === 'GET' ? 'reads' : 'writes';
  return undefined;
}

/**
 * Interpolates within a bucket, like Prometheus's histogram_quantile. Values above the last bound are
 * clamped to it.
 */
function quantileMs(
  counts: readonly number[],
  bounds: readonly number[],
  share: number,
): number | undefined {
  let left = share * sum(counts);
  if (left === 0) return undefined;
  for (const [i, upper] of bounds.entries()) {
    const lower = bounds[i - 1] ?? 0;
    if (counts[i]! >= left) return rounded(1000 * (lower + ((upper - lower) * left) / counts[i]!));
    left -= counts[i]!;
  }
  return 1000 * bounds.at(-1)!;
}

function sum(counts: readonly number[]): number {
  return counts.reduce((all, count) => all + count, 0);
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000;
}
