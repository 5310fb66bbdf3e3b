import type { NodeStatus } from '../nodes/topology.ts';

interface Sample {
  readonly atMs: number;
  /** By node: what each shard has been asked there since the node started. */
  readonly counts: ReadonlyMap<number, readonly number[]>;
}

/** A burst that is shorter than so many rounds of the manager does not make a shard hot. */
const samplesKept = 10;

/** The requests a second that each shard gets, from the counters of all nodes. */
export class ShardRates {
  #samples: Sample[] = [];

  /** Whether the rates stand on enough samples to act on them. */
  get isSettled(): boolean {
    return this.#samples.length === samplesKept;
  }

  get rates(): ReadonlyMap<number, number> {
    const rates = new Map<number, number>();
    const [first, last] = [this.#samples[0], this.#samples.at(-1)];
    if (first === undefined || last === undefined || last.atMs === first.atMs) return rates;
    for (const [node, counts] of last.counts)
      for (const [n, count] of counts.entries()) {
        // The counters of a node begin anew when it is restarted.
        const added = Math.max(0, count - (first.counts.get(node)?.[n] ?? count));
        rates.set(n + 1, (rates.get(n + 1) ?? 0) + (1000 * added) / (last.atMs - first.atMs));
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
