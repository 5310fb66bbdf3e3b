import { makeDocument } from '@themisdb/testing/bulk-rows';
import { makeTransport } from '@themisdb/client';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { Latencies, load } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import type { Workload, Result } from '../../harness/workload.ts';

const shards = 8;
const inFlight = 64;

interface Way {
  readonly place: string;
  /** The process that the client talks to. */
  readonly entry: ServerProcess;
}

type Read = (way: Way) => Promise<void>;

export const forwarding: Workload = {
  name: 'forwarding',
  title: `what a hop adds to the strong read of one document, ${shards} shards`,
  async *run(context) {
    const { nodes, seconds } = context;
    const cluster = await startThemisCluster(context, Math.max(2, nodes), { shards });
    // Use the raw transport, because the SDK would route to the leader.
    const transport = makeTransport({ connectionsMax: inFlight });
    const read: Read = async ({ entry }) => {
      const signal = new AbortController().signal;
      const response = await transport.send({
        method: 'GET',
        origin: entry.url,
        path: '/entity/entries/doc-0',
        headers: {},
        signal,
      });
      const text = await response.text();
      if (response.status !== 200) throw new Error(`a read failed: ${text}`);
    };
    try {
      const ways = await prepare(cluster);
      for (const way of ways) yield await throughput(way, read, seconds);
      yield* await latency(ways, read, seconds);
    } finally {
      await transport.close();
      await cluster.stop();
    }
  },
};

async function prepare(cluster: ThemisCluster): Promise<Way[]> {
  const { client, nodes } = cluster;
  const router = await cluster.startRouter();
  await cluster.createCollection('entries');
  await client.put('entries/doc-0', makeDocument(0));
  const { shard_id } = await client.request<{ shard_id: string }>(
    'GET',
    '/v1/shard-for-key?key=entries/doc-0',
  );
  const leader = await cluster.leader(Number(shard_id.slice('shard-'.length)));
  return [
    { place: 'at the leader', entry: leader },
    { place: 'at another node', entry: nodes.find((node) => node !== leader)! },
    { place: 'at a router', entry: router },
  ];
}

async function throughput(way: Way, read: Read, seconds: number): Promise<Result> {
  await load(inFlight, seconds / 2, () => read(way));
  const before = way.entry.cpuSeconds();
  const { perSecond, calls } = await load(inFlight, seconds, () => read(way));
  const note = `${Math.round((1e6 * (way.entry.cpuSeconds() - before)) / calls)} µs of CPU time per read in that process`;
  return {
    system: 'ThemisDB',
    what: `${inFlight} in flight ${way.place}`,
    value: perSecond,
    unit: 'reads/s',
    note,
  };
}

/** Alternates between the routes, so that background load affects them equally. */
async function latency(ways: readonly Way[], read: Read, seconds: number): Promise<Result[]> {
  const all = ways.map(() => new Latencies());
  await load(1, seconds, async (_, n) => {
    const startedMs = performance.now();
    await read(ways[n % ways.length]!);
    all[n % ways.length]!.add(performance.now() - startedMs);
  });
  return ways.map(({ place }, n) => {
    const [p50Ms, p99Ms] = [all[n]!.percentile(50), all[n]!.percentile(99)];
    return {
      system: 'ThemisDB',
      what: place,
      value: p50Ms - all[0]!.percentile(50),
      unit: 'ms added',
      p50Ms,
      p99Ms,
    };
  });
}
