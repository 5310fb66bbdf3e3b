import { makeDocument } from '@themisdb/testing/bulk-rows';
import { load, median } from '../../harness/percentiles.ts';
import { StartedCluster } from './started-cluster.ts';
import type { Context, Result, Workload } from '../../harness/workload.ts';

const inFlight = 64;
const rows = 1000;

const workloads = [
  { name: 'reads, coalesced', nodes: 1, writes: false, coalesceReads: true },
  { name: 'reads, one request each', nodes: 1, writes: false, coalesceReads: false },
  { name: 'durable writes', nodes: 1, writes: true, coalesceReads: false },
  { name: 'writes to three nodes', nodes: 3, writes: true, coalesceReads: false },
] as const;

/**
 * Compares unsecured nodes with secured ones that use an API key. Runs alternate, so machine load
 * affects both equally.
 */
export const securityCost: Workload = {
  name: 'security-cost',
  title: 'throughput with TLS, an API key and permission checks, and without them',
  defaults: { rounds: 9, seconds: 2 },
  async *run(context) {
    for (const nodes of [1, 3]) {
      const pair = [
        new StartedCluster(context, nodes, false),
        new StartedCluster(context, nodes, true),
      ];
      try {
        await Promise.all(pair.map((cluster) => cluster.start()));
        for (const workload of workloads)
          if (workload.nodes === nodes) yield* await compare(context, pair, workload);
      } finally {
        for (const cluster of pair) await cluster.stop();
      }
    }
  },
};

async function compare(
  { rounds, seconds }: Context,
  pair: readonly StartedCluster[],
  { name, writes, coalesceReads }: (typeof workloads)[number],
): Promise<Result[]> {
  const documents = Array.from({ length: rows }, (_, n) => ({ ...makeDocument(n), _key: `k${n}` }));
  const sides = pair.map((cluster) => {
    const collection = cluster.client({ coalesceWrites: false, coalesceReads }).collection('c');
    return { cluster, collection, rates: [] as number[], micros: [] as number[] };
  });
  for (const { collection } of sides) await collection.batchPut(documents);
  // Negative rounds are the warm-up.
  for (let turn = -2; turn < rounds; turn++) {
    for (const { cluster, collection, rates, micros } of sides) {
      const before = cluster.cpuSeconds();
      let count = 0;
      const { perSecond } = await load(inFlight, seconds, async () => {
        const document = documents[count++ % rows]!;
        await (writes ? collection.put(document._key, document) : collection.get(document._key));
      });
      if (turn < 0) continue;
      rates.push(perSecond);
      micros.push(((cluster.cpuSeconds() - before) / count) * 1e6);
    }
  }
  return sides
    .map(({ rates, micros }, n) => ({
      system: n === 0 ? 'open' : 'ThemisDB',
      what: name,
      value: median(rates),
      unit: 'calls/s',
      cpuMs: median(micros) / 1000,
    }))
    .reverse();
}
