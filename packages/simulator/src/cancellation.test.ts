import { ThemisClient, type TransportRequest, type TransportResponse } from '@themisdb/client';
import { longTest } from '@themisdb/testing/effort';
import { beforeAll, expect, test } from 'vitest';
import { ServerCluster } from './servers/server-cluster.ts';
import { urlOf } from './world/sim-server.ts';

const cluster = new ServerCluster({ seed: 1, nodes: 3, shards: 4 });
const query = 'FOR i IN 1..100 RETURN i';

beforeAll(() => cluster.run(() => cluster.start()));

function serve(
  node: number,
  request: Omit<TransportRequest, 'origin'>,
): Promise<TransportResponse> {
  return cluster.servers[node - 1]!.serve(request);
}

/** The cursors, transactions and queries on all nodes, once the requests in flight have ended. */
async function openOnServers(): Promise<number> {
  await cluster.sleep(100);
  let count = 0;
  for (const { id } of cluster.servers) {
    const get = async (path: string): Promise<string> =>
      (await serve(id, { method: 'GET', path, headers: {} })).text();
    const gauges = [
      ...(await get('/metrics')).matchAll(/^themis_(?:cursors|transactions)_open\S* (\d+)$/gm),
    ];
    expect(gauges).toHaveLength(2);
    for (const [, value] of gauges) count += Number(value);
    count += (JSON.parse(await get('/queries')) as { queries: unknown[] }).queries.length;
  }
  return count;
}

/** A client whose calls that open something go through `opening`, and all others to node 3. */
function clientWith(
  opening: (request: TransportRequest) => Promise<TransportResponse>,
): ThemisClient {
  const send = (request: TransportRequest): Promise<TransportResponse> =>
    request.method === 'POST' ? opening(request) : serve(3, request);
  return new ThemisClient({ timeoutMs: 50, transport: { send, close: () => Promise.resolve() } });
}

function untilAborted({ signal }: TransportRequest): Promise<never> {
  return new Promise((_, reject) => {
    signal!.throwIfAborted();
    signal!.addEventListener('abort', () => reject(signal!.reason as Error));
  });
}

/** The shard keys make some of the calls run on another node than the one that receives them. */
const shardKeys = ['a', 'b', 'c', 'd', 'e', 'f'];

const openings: Record<string, (client: ThemisClient, shardKey: string) => Promise<unknown>> = {
  cursor: (client, shardKey) => client.query(query, {}, { batchSize: 5, shardKey }).all(),
  transaction: (client, shardKey) => client.begin({ shardKey }),
};

test('a query that is aborted at any moment leaves no cursor open', longTest, () =>
  cluster.run(async () => {
    const client = cluster.client({ urls: [urlOf(1)] });
    for (const shardKey of shardKeys)
      for (let delayMs = 0; delayMs < 0.8; delayMs += 0.1) {
        const stop = new AbortController();
        const options = { batchSize: 5, shardKey, signal: stop.signal };
        const rows = client.query(query, {}, options).all();
        void cluster.sleep(delayMs).then(() => stop.abort());
        await expect(rows).rejects.toMatchObject({ name: 'AbortError' });
      }
    expect(await openOnServers()).toBe(0);
  }),
);

test('an abort closes a cursor that is not being read', () =>
  cluster.run(async () => {
    const stop = new AbortController();
    const rows = await cluster.client().query(query, {}, { batchSize: 5, signal: stop.signal });
    stop.abort();
    expect(await openOnServers()).toBe(0);
    await expect(rows.all()).rejects.toMatchObject({ name: 'AbortError' });
  }));

test.each(Object.keys(openings))(
  'a %s whose response misses the deadline is closed through any node',
  (kind) =>
    cluster.run(async () => {
      const client = clientWith(async (request) => {
        expect((await serve(1, request)).status).toBeLessThan(300);
        return untilAborted(request);
      });
      for (const shardKey of shardKeys)
        await expect(openings[kind]!(client, shardKey)).rejects.toMatchObject({
          code: 'REQUEST_TIMEOUT',
        });
      await client.close();
      expect(await openOnServers()).toBe(0);
    }),
);

test.each(Object.keys(openings))(
  'a %s is not opened by a request that arrives after its call was abandoned',
  (kind) =>
    cluster.run(async () => {
      const delayed: TransportRequest[] = [];
      const client = clientWith((request) => {
        delayed.push({ ...request, signal: undefined });
        return untilAborted(request);
      });
      for (const shardKey of shardKeys)
        await openings[kind]!(client, shardKey).catch(() => undefined);
      await client.close();
      for (const request of delayed)
        expect(await (await serve(1, request)).text()).toContain('REQUEST_CANCELLED');
      expect(delayed).toHaveLength(shardKeys.length);
      expect(await openOnServers()).toBe(0);
    }),
);

test('a stream whose client leaves before the first row ends its query', () =>
  cluster.run(async () => {
    const stop = new AbortController();
    const headers = { accept: 'application/x-ndjson', 'content-type': 'application/json' };
    const body = JSON.stringify({ query });
    const response = serve(1, {
      method: 'POST',
      path: '/query/aql',
      headers,
      body,
      signal: stop.signal,
    });
    stop.abort();
    await expect(response).rejects.toMatchObject({ code: 'CONNECTION_FAILED' });
    expect(await openOnServers()).toBe(0);
  }));
