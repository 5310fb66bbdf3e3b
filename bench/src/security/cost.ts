import { makeDocument } from '../documents.ts';
import { load, percentile } from '../percentiles.ts';
import { StartedCluster } from './started-cluster.ts';

const inFlight = 64;
const rows = 1000;
const turns = 9;
const seconds = 2;

const workloads = [
  { name: 'W1 reads, coalesced', nodes: 1, writes: false, coalesceReads: true },
  { name: 'W1 reads, one request each', nodes: 1, writes: false, coalesceReads: false },
  { name: 'W2 durable writes', nodes: 1, writes: true, coalesceReads: false },
  { name: 'W12 writes to three nodes', nodes: 3, writes: true, coalesceReads: false },
] as const;

/**
 * Compares unsecured nodes with secured ones that use an API key. Runs alternate, so machine load
 * affects both equally.
 */
export async function measureCost(): Promise<void> {
  for (const nodes of [1, 3]) {
    const pair = [new StartedCluster(nodes, false), new StartedCluster(nodes, true)];
    try {
      await Promise.all(pair.map((cluster) => cluster.start()));
      for (const workload of workloads) if (workload.nodes === nodes) await compare(pair, workload);
    } finally {
      for (const cluster of pair) await cluster.stop();
    }
  }
}

async function compare(
  pair: readonly StartedCluster[],
  { name, writes, coalesceReads }: (typeof workloads)[number],
): Promise<void> {
  const documents = Array.from({ length: rows }, (_, n) => ({ ...makeDocument(n), _key: `k${n}` }));
  const sides = pair.map((cluster) => {
    const collection = cluster.client({ coalesceWrites: false, coalesceReads }).collection('c');
    return { cluster, collection, rates: [] as number[], micros: [] as number[] };
  });
  for (const { collection } of sides) await collection.batchPut(documents);
  // Negative rounds are the warm-up.
  for (let turn = -2; turn < turns; turn++) {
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
  const medians = (of: 'rates' | 'micros'): string =>
    sides.map((side) => percentile(side[of], 50).toFixed(0)).join(' open, ') + ' secured';
  console.log(
    `${name}: per second ${medians('rates')}; server CPU µs per request ${medians('micros')}`,
  );
}
