import type { ThemisClient } from '@themisdb/client';
import type { Transaction } from '../check/index.ts';
import type { ServerCluster } from './server-cluster.ts';

export interface List {
  readonly _key: string;
  readonly values: readonly number[];
}

const queries = [
  'FOR list IN lists SORT list._key RETURN list',
  'FOR key IN ["a", "b"] RETURN DOCUMENT(lists, key)',
];
const finalResultMs = 60_000;

/**
 * Subscribes to the lists of `ListClients`, and checks the guarantee of live queries:
 *
 * 1. Each result is the state at some snapshot. It joins the history as a read-only transaction.
 * 2. Results never go backwards.
 * 3. The final result arrives.
 */
export class LiveClients {
  readonly #cluster: ServerCluster;
  readonly #latest = new Map<string, readonly List[]>();
  readonly #stop = new AbortController();

  constructor(cluster: ServerCluster, client: ThemisClient, history: Transaction[]) {
    this.#cluster = cluster;
    for (const query of queries)
      this.#follow(client, query, history).catch((error: unknown) =>
        cluster.violations.report('a subscription survives faults', String(error)),
      );
  }

  /** Call this after the last write. It ends the subscriptions. */
  async check(client: ThemisClient): Promise<void> {
    const cluster = this.#cluster;
    const endMs = cluster.nowMs + finalResultMs;
    for (const query of queries) {
      const final = textOf(await client.query<List>(query).all());
      const latest = (): string => textOf(this.#latest.get(query) ?? []);
      while (latest() !== final && cluster.nowMs < endMs) await cluster.sleep(100);
      cluster.violations.check(
        latest() === final,
        'the final result of a live query arrives',
        () => `${latest()} instead of ${final}`,
      );
    }
    this.#stop.abort();
  }

  async #follow(client: ThemisClient, query: string, history: Transaction[]): Promise<void> {
    const cluster = this.#cluster;
    const call = cluster.nowMs;
    for await (const lists of client.live<List>(
      query,
      {},
      { signal: this.#stop.signal, retryTimeoutMs: Infinity },
    )) {
      const before = this.#latest.get(query) ?? [];
      cluster.violations.check(
        before.every(({ values }, i) => values.length <= (lists[i]?.values.length ?? -1)),
        'the results of a live query never go backwards',
        () => `${textOf(lists)} after ${textOf(before)}`,
      );
      this.#latest.set(query, lists);
      const steps = lists.map(({ _key: key, values }) => ({ type: 'read', key, values }) as const);
      history.push({
        process: `live${history.length}`,
        call,
        returned: cluster.nowMs,
        outcome: 'committed',
        steps,
      });
    }
  }
}

function textOf(lists: readonly List[]): string {
  return JSON.stringify(lists.map(({ values }) => values));
}
