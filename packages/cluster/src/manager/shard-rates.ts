import type { NodeStatus } from '../nodes/topology.ts';

/** By shard. */
type Counts = ReadonlyMap<number, number>;

interface Sample {
  readonly atMs: number;
  /** For each node, its counts since it started. */
  readonly counts: ReadonlyMap<number, Counts>;
}

/**
 * The number of samples over which rates are averaged. The manager takes one sample per periodic run, so a
 * brief burst of requests does not make a shard count as hot.
 */
const samplesKept = 10;

/** Computes a rate per second for each shard from the counters of all nodes. */
export class ShardRates {
  readonly #countsOf: (status: NodeStatus) => Counts;
  #samples: Sample[] = [];

  constructor(countsOf: (status: NodeStatus) => Counts) {
    this.#countsOf = countsOf;
  }

  /** Whether there are enough samples to act on the rates. */
  get isSettled(): boolean {
    return this.#samples.length === samplesKept;
  }

  /** Idle shards are left out. */
  get rates(): ReadonlyMap<number, number> {
    const rates = new Map<number, number>();
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || last.atMs === first.atMs) return rates;
    for (const [node, counts] of last.counts) {
      for (const [shard, count] of counts) {
        // The difference is negative if the node has restarted, which resets its counters.
        const added = count - (first.counts.get(node)?.get(shard) ?? count);
        if (added > 0)
          rates.set(shard, (rates.get(shard) ?? 0) + (1000 * added) / (last.atMs - first.atMs));
      }
    }
    return rates;
  }

  note(atMs: number, statuses: readonly NodeStatus[]): void {
    const counts = new Map(statuses.map((status) => [status.id, this.#countsOf(status)]));
    this.#samples = [...this.#samples, { atMs, counts }].slice(-samplesKept);
  }

  clear(): void {
    this.#samples = [];
  }
}
