import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { makeTransport, ThemisClient } from './index.ts';
import { ShardRoutes, type ShardRoute } from './shard-routes.ts';

const keys = Array.from({ length: 24 }, (_, n) => `k${n}`);
const transport = makeTransport({ connectionsMax: 4 });
const send = vi.spyOn(transport, 'send');
let server: RunningServer;
let client: ThemisClient;

beforeAll(async () => {
  const config = { port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': 3 };
  server = await startServer(makeConfig(config));
  // A client with a single address does not use the shard map.
  const urls = [server.url, server.url.replace('127.0.0.1', 'localhost')];
  client = new ThemisClient({ urls, transport });
  const things = await client.createCollection({ name: 'things' });
  for (const key of keys) await things.put(key, { key });
  const orders = await client.createCollection({ name: 'orders', shardKey: 'tenant' });
  await orders.createIndex({ type: 'persistent', fields: ['tenant', 'n'], unique: true });
});
afterAll(async () => {
  await client.close();
  await server.stop();
});

async function shardOf(key: string): Promise<string> {
  const response = await client.request<{ shard_id: string }>(
    'GET',
    `/v1/shard-for-key?key=${key}`,
  );
  return response.shard_id;
}

/** Reads all keys concurrently, and returns the shards that each request addressed. */
async function shardsOfRequests(): Promise<string[]> {
  send.mockClear();
  const found = await Promise.all(keys.map((key) => client.get(`things/${key}`)));
  expect(found).toMatchObject(keys.map((key) => ({ key })));
  const shards = send.mock.calls
    .filter(([{ path }]) => path === '/batch/get')
    .map(async ([{ body }]) => {
      const { items } = JSON.parse(body as string) as { items: string[] };
      return [...new Set(await Promise.all(items.map(shardOf)))].join();
    });
  return (await Promise.all(shards)).sort();
}

test('a query goes to the shard that its bind parameter selects, once a response has named the parameter', async () => {
  const routeOf = vi.spyOn(ShardRoutes.prototype, 'routeOf');
  onTestFinished(() => routeOf.mockRestore());
  const shardOfQuery = async (text: string, value: unknown): Promise<string | undefined> => {
    await client.query(text, { value }).all();
    return (routeOf.mock.results.at(-1)!.value as ShardRoute | undefined)?.shard;
  };
  const prefixed = keys.map((key) => `${key}:1`);
  for (const [text, values, references] of [
    ['FOR t IN things FILTER t._key == @value RETURN t', keys, keys.map((key) => `things/${key}`)],
    [
      'FOR o IN orders FILTER o.tenant == @value RETURN o',
      keys,
      prefixed.map((key) => `orders/${key}`),
    ],
    [
      'FOR o IN orders FILTER o._key == @value RETURN o',
      prefixed,
      prefixed.map((key) => `orders/${key}`),
    ],
  ] as const) {
    expect(await shardOfQuery(text, 'first')).toBeUndefined();
    for (const [i, value] of values.entries())
      expect(await shardOfQuery(text, value)).toBe(await shardOf(references[i]!));
    for (const value of [null, '', 1.5, ['k1'], 'x'.repeat(2 ** 20)])
      expect(await client.query(text, { value }).all()).toEqual([]);
  }
  const scan = 'FOR t IN things FILTER t.key == @value RETURN t';
  for (const key of ['k1', 'k2']) expect(await shardOfQuery(scan, key)).toBeUndefined();
});

const patiently = { timeout: 60_000, interval: 200 };

test.each([
  ['write', (n: number) => client.patch('things/k0', { n })],
  ['transaction', (n: number) => client.transaction((tx) => tx.patch('things/k0', { n }))],
  ['write with a shard key', (n: number) => client.put(`orders/a:${n}`, { tenant: 'a', n })],
  [
    'query with a shard key',
    (n: number) =>
      client.query('INSERT { tenant: "b", n: @n } INTO orders', { n }, { shardKey: 'b' }).all(),
  ],
  [
    'transaction with a shard key',
    (n: number) =>
      client.transaction((tx) => tx.collection('orders').insert({ tenant: 'c', n }), {
        shardKey: 'c',
      }),
  ],
])('a %s and its idempotency key are committed by one shard', async (_, write) => {
  const applied = async (): Promise<number[]> => {
    type Nodes = { nodes: { shards: { applied_index: number }[] }[] };
    const { nodes } = await client.request<Nodes>('GET', '/api/admin/cluster');
    return nodes[0]!.shards.map((shard) => shard.applied_index);
  };
  const before = await applied();
  const writes = 100;
  for (let n = 0; n < writes; n++) await write(n);
  const entries = (await applied()).map((index, n) => index - before[n]!);
  // Shards also write a few log entries in the background.
  expect(entries.filter((count) => count > writes / 4)).toHaveLength(1);
});

test('reads of one turn are grouped by shard, also after a move; idempotency records move with their entity', async () => {
  await expect.poll(shardsOfRequests, patiently).toEqual(['shard-001', 'shard-002', 'shard-003']);
  const writeAll = async (): Promise<unknown> =>
    Promise.all(
      (await client.collection('things').batchGet(keys)).map((thing) => {
        const idempotencyKey = `once@${thing!._urn.slice(-36)}`;
        return client.patch(thing!._urn, { once: true }, { idempotencyKey });
      }),
    );
  const written = await writeAll();
  const json = { from: 'shard-002', to: 'shard-003' };
  await client.request('POST', '/api/v1/reshard/merge', { json });
  await expect.poll(shardsOfRequests, patiently).toEqual(['shard-001', 'shard-003']);
  expect(await writeAll()).toEqual(written);
});

test('a tenant keeps its rows and its unique values when a move divides its ring range', async () => {
  const insert = 'FOR n IN @numbers INSERT { _key: CONCAT("d:", n), tenant: "d", n } INTO orders';
  const numbers = Array.from({ length: 20 }, (_, n) => n);
  await client.query(insert, { numbers }).all();
  const { token, shard_id: from } = await client.request<{ token: string; shard_id: string }>(
    'GET',
    '/v1/shard-for-key?key=d',
  );
  const to = from === 'shard-001' ? 'shard-003' : 'shard-001';
  const half = { first: `${token.slice(0, 8)}4`, last: token.slice(0, 8) };
  const json = { ...half, from, to };
  // The request is refused until the previous move has ended.
  await expect
    .poll(() => client.request('POST', '/api/admin/rebalance', { json }), patiently)
    .toBeDefined();
  const countOwners = async (): Promise<number> =>
    new Set(await Promise.all(numbers.map((n) => shardOf(`orders/d:${n}`)))).size;
  await expect.poll(countOwners, patiently).toBe(2);
  const scan = 'FOR o IN orders FILTER o.tenant == "d" SORT o.n RETURN o.n';
  expect(await client.query(scan, {}, { shardKey: 'd', batchSize: 3 }).all()).toEqual(numbers);
  for (const n of numbers)
    await expect(client.put('orders/d:twin', { tenant: 'd', n })).rejects.toMatchObject({
      code: 'UNIQUE_VIOLATION',
    });
});

test('a co-located namespace keeps its rows, unique values and idempotency records through moves', async () => {
  const acme = client.namespace('acme');
  await acme.colocate();
  const people = await acme.createCollection({ name: 'people' });
  await people.createIndex({ type: 'persistent', fields: ['n'], unique: true });
  const numbers = keys.map((_, n) => n);
  const insertAll = (): Promise<unknown[]> =>
    Promise.all(numbers.map((n) => people.insert({ n }, { idempotencyKey: `insert-${n}` })));
  const written = (await insertAll()) as { _id: string }[];
  const locate = (key: string): Promise<{ token: string; shard_id: string }> =>
    acme.request('GET', `/v1/shard-for-key?key=${key}`);
  const owners = async (): Promise<string[]> => [
    ...new Set(await Promise.all(written.map(async ({ _id }) => (await locate(_id)).shard_id))),
  ];
  const { token, shard_id: from } = await locate('acme');
  expect(await owners()).toEqual([from]);
  const to = from === 'shard-001' ? 'shard-003' : 'shard-001';
  const high = token.slice(0, 8);
  const scan = 'FOR p IN people SORT p.n RETURN p.n';
  await acme.transaction(
    async (pinned) => {
      for (const [first, last, count] of [
        [`${high}4`, high, 2],
        [high, `${high}3`, 1],
      ] as const) {
        const json = { first, last, from, to };
        await expect
          .poll(() => client.request('POST', '/api/admin/rebalance', { json }), patiently)
          .toBeDefined();
        await expect.poll(owners, patiently).toHaveLength(count);
        for (const scope of [acme, pinned]) {
          expect(await scope.query(scan, {}, { batchSize: 5 }).all()).toEqual(numbers);
          expect(await scope.query('RETURN LENGTH(people)').all()).toEqual([numbers.length]);
        }
        expect(await insertAll()).toEqual(written);
        for (const n of numbers)
          await expect(people.insert({ n })).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      }
    },
    { read_only: true, attemptsMax: 1 },
  );
  expect(await owners()).toEqual([to]);
});
