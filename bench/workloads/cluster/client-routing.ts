import { makeDocument } from '@themisdb/testing/bulk-rows';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { makeTransport, ThemisClient, type Transport } from '@themisdb/client';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { load } from '../../harness/percentiles.ts';
import type { Workload, Result } from '../../harness/workload.ts';

const shards = 8;
const inFlight = 64;
const keys = 2000;

type Work = (client: ThemisClient, n: number) => Promise<unknown>;

const works: Readonly<Record<string, Work>> = {
  put: (client, n) => client.put(`routed/doc-${n}`, makeDocument(n)),
  'get, one request each': (client, n) => client.get(`routed/doc-${n}`, {}),
  'get, coalesced': (client, n) => client.get(`routed/doc-${n}`),
};

export const clientRouting: Workload = {
  name: 'client-routing',
  title: `the SDK with and without the shard map, ${shards} shards, ${inFlight} in flight`,
  async *run({ folder, command, nodes: count, seconds }) {
    const variablesOf = (): Record<string, string> => ({ THEMIS_CLUSTER_SHARDS: String(shards) });
    const nodes = await makeServerCluster({
      folder: join(folder, 'routing'),
      nodes: count,
      variablesOf,
      command,
    });
    const urls = nodes.map(({ url }) => url);
    const clients = {
      ThemisDB: new ThemisClient({ urls }),
      'without map': new ThemisClient({ urls, transport: withoutHints() }),
    };
    try {
      for (const node of nodes) node.start();
      await Promise.all(nodes.map((node) => node.untilReady()));
      await prepare(clients.ThemisDB, count);
      for (const [what, work] of Object.entries(works)) {
        for (const [system, client] of Object.entries(clients)) {
          await measure(nodes, seconds / 2, (n) => work(client, n));
          const figures = await measure(nodes, seconds, (n) => work(client, n));
          yield { system, what, unit: 'calls/s', ...figures };
        }
      }
    } finally {
      await Promise.all(Object.values(clients).map((client) => client.close()));
      await Promise.all(nodes.map((node) => node.kill()));
    }
  },
};

/** Loads the documents, and waits until the leaders have spread. */
async function prepare(client: ThemisClient, nodes: number): Promise<void> {
  const collection = await client.createCollection({ name: 'routed' });
  await collection.batchPut(Array.from({ length: keys }, (_, n) => makeDocument(n)));
  for (; ; await sleep(500)) {
    const { ranges } = await client.request<{ ranges: { leader_url?: string }[] }>(
      'GET',
      '/v1/shard-map',
    );
    if (new Set(ranges.map((range) => range.leader_url)).size >= Math.min(nodes, shards)) return;
  }
}

async function measure(
  nodes: readonly ServerProcess[],
  seconds: number,
  once: (n: number) => Promise<unknown>,
): Promise<Pick<Result, 'value' | 'note'>> {
  const cpuSeconds = (): number => nodes.reduce((sum, node) => sum + node.cpuSeconds(), 0);
  const before = cpuSeconds();
  let calls = 0;
  const { perSecond } = await load(
    inFlight,
    seconds,
    async () => void (await once(calls++ % keys)),
  );
  const micros = Math.round((1e6 * (cpuSeconds() - before)) / calls);
  return { value: perSecond, note: `${micros} µs of node CPU time per call` };
}

/** Hides the routing header, so that the client treats the database as a single shard. */
function withoutHints(): Transport {
  const real = makeTransport({ connectionsMax: 16 });
  return {
    close: () => real.close(),
    async send(request) {
      const response = await real.send(request);
      const header = response.header.bind(response);
      response.header = (name) => (name === 'x-themis-shard-map' ? undefined : header(name));
      return response;
    },
  };
}
