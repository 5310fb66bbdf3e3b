import { join } from 'node:path';
import { startEtcd, type Etcd } from '@themisdb/testing/etcd-process';
import { measureFailover, type FailoverSystem } from '../../harness/failover.ts';
import { percentile } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import type { Context, Workload, Result } from '../../harness/workload.ts';

const clients = 16;
const value = 'v'.repeat(256);

/** Both systems are accessed over HTTP. etcd uses its JSON gateway and its default settings. */
export const failover: Workload = {
  name: 'failover',
  title: `time to the next acknowledged write after the leader is killed, frozen or cut off, ${clients} clients`,
  async *run(context) {
    if (context.nodes < 3) {
      console.error('  skipped: failover needs three nodes');
      return;
    }
    yield* measureThemis(context);
    yield* await measureEtcd(context);
  },
};

async function* measureThemis(context: Context): AsyncIterable<Result> {
  const cluster = await startThemisCluster(context, context.nodes, { hasProxies: true });
  try {
    await cluster.createCollection('entries');
    const killed = themisSystem(cluster);
    yield* await measure('ThemisDB', killed, context);
    const [nodes, network] = [cluster.nodes, cluster.network!];
    const restart = (): void => network.heal();
    const faults: Record<string, Pick<FailoverSystem, 'kill' | 'restart'>> = {
      frozen: {
        kill: (n) => nodes[n]!.signal('SIGSTOP'),
        restart: (n) => nodes[n]!.signal('SIGCONT'),
      },
      'cannot send': { kill: (n) => network.cutOutgoing(n), restart },
      'cannot receive': { kill: (n) => network.cutIncoming(n), restart },
    };
    for (const [name, fault] of Object.entries(faults)) {
      await cluster.client.request('PUT', '/collections/entries/truncate');
      yield* await measure('ThemisDB', { ...killed, ...fault }, context, name);
    }
  } finally {
    await cluster.stop();
  }
}

async function measureEtcd(context: Context): Promise<Result[]> {
  const etcd = await startEtcd(join(context.folder, 'etcd'), context.nodes);
  if (etcd === undefined) return [];
  try {
    return await measure('etcd', etcdSystem(etcd), context);
  } finally {
    await etcd.stop();
  }
}

async function measure(
  system: string,
  under: FailoverSystem,
  { rounds }: Context,
  fault = 'killed',
): Promise<Result[]> {
  const options = { rounds, clients, attemptTimeoutMs: 1000, restMs: 1500 };
  const { failoverMs, firstMs, acknowledged, lost } = await measureFailover(under, options);
  if (lost > 0) throw new Error(`${system} lost ${lost} acknowledged writes`);
  const note = `${rounds} failures, ${acknowledged} acknowledged writes, none lost`;
  const result = (what: string, times: readonly number[]): Result => ({
    system,
    what,
    value: percentile(times, 99),
    unit: 'ms',
    p50Ms: percentile(times, 50),
    p99Ms: percentile(times, 99),
    note,
  });
  return [
    result(`${fault}, p99`, failoverMs),
    result(`${fault}, p99 of the first client`, firstMs),
  ];
}

function themisSystem({ nodes, leader }: ThemisCluster): FailoverSystem {
  return {
    nodes: nodes.length,
    put: (node, key, signal) =>
      succeeds(`${nodes[node]!.url}/entity/entries%2F${key}`, 'PUT', { value }, signal),
    leader: async () => nodes.indexOf(await leader()),
    kill: (node) => nodes[node]!.kill(),
    restart: async (node) => {
      nodes[node]!.start();
      await nodes[node]!.untilReady();
    },
    keys: async () => {
      const body = {
        query: 'FOR d IN entries RETURN d._key',
        options: { batchSize: 100_000 },
      };
      const keys = new Set<string>();
      const { url } = nodes[0]!;
      let page = await post<Page>(`${url}/query/aql`, body);
      for (;;) {
        for (const key of page.results) keys.add(key);
        if (page.cursor === undefined) return keys;
        page = (await (await fetch(`${url}/cursor/${page.cursor}`)).json()) as Page;
      }
    },
  };
}

interface Page {
  readonly results: readonly string[];
  readonly cursor?: string;
}

function etcdSystem({ members, leader }: Etcd): FailoverSystem {
  const encode = (text: string): string => Buffer.from(text).toString('base64');
  return {
    nodes: members.length,
    put: (node, key, signal) => {
      const body = { key: encode(key), value: encode(value) };
      return succeeds(`http://${members[node]!.endpoint}/v3/kv/put`, 'POST', body, signal);
    },
    leader: async () => members.indexOf(await leader()),
    kill: (node) => members[node]!.end('SIGKILL'),
    restart: async (node) => {
      members[node]!.restart();
      await members[node]!.untilHealthy();
    },
    keys: async () => {
      // A zero byte as both the start and the end of the range selects all keys.
      const all = { key: 'AA==', range_end: 'AA==', keys_only: true };
      const { kvs } = await post<{ kvs: { key: string }[] }>(
        `http://${members[0]!.endpoint}/v3/kv/range`,
        all,
      );
      return new Set(kvs.map(({ key }) => Buffer.from(key, 'base64').toString()));
    },
  };
}

async function succeeds(
  url: string,
  method: string,
  body: object,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const response = await fetch(url, {
      method,
      signal,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    // The request was refused, aborted or timed out, so the client tries another node.
    return false;
  }
}

async function post<Body>(url: string, body: object): Promise<Body> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`POST ${url}: ${response.status} ${await response.text()}`);
  return (await response.json()) as Body;
}
