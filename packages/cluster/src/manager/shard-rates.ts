import type { NodeStatus } from '../nodes/topology.ts';

interface Sample {
  readonly atMs: number;
  /** For each node, the number of requests per shard since the node started. */
  readonly counts: ReadonlyMap<number, readonly number[]>;
}

/**
 * The number of samples over which rates are averaged. The manager takes one sample per periodic run, so a
 * brief burst of requests does not make a shard count as hot.
 */
const samplesKept = 10;

/** Computes the requests per second of each shard from the counters of all nodes. */
export class ShardRates {
  #samples: Sample[] = [];

  /** Whether there are enough samples to act on the rates. */
  get isSettled(): boolean {
    return this.#samples.length === samplesKept;
  }

  /** Shards without requests are left out. */
  get rates(): ReadonlyMap<number, number> {
    const rates = new Map<number, number>();
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || last.atMs === first.atMs) return rates;
    for (const [node, counts] of last.counts) {
      const before = first.counts.get(node) ?? [];
      counts.forEach((count, n) => {
        // The difference is negative if the node has restarted, which resets its counters.
        const added = count - (before[n] ?? count);
        if (added > 0)
          rates.set(n + 1, (rates.get(n + 1) ?? 0) + (1000 * added) / (last.atMs - first.atMs));
      });
    }
    return rates;
  }

  note(atMs: number, statuses: readonly NodeStatus[]): void {
    const counts = new Map(statuses.map(({ id, shard_requests = [] }) => [id, shard_requests]));
    this.#samples = [...this.#samples, { atMs, counts }].slice(-samplesKept);
  }

  clear(): void {
    this.#samples = [];
  }
}
