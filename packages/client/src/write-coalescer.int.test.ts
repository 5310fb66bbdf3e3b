import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { ThemisClient } from './index.ts';
import { UndiciTransport } from './transport/undici-transport.ts';

let server: RunningServer;
const http = new UndiciTransport({ connectionsMax: 16, tls: undefined });
const numbers = Array.from({ length: 40 }, (_, n) => n);

beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory' }), { log: silentLog });
});
afterAll(async () => {
  await http.close();
  await server.stop();
});

/**
 * Creates a collection and counts the batches sent to it. The responses to the first `lost` batches are
 * dropped.
 */
async function begin(name: string, lost = 0) {
  const sent = { batches: 0 };
  const send: typeof http.send = async (request) => {
    const response = await http.send(request);
    if (request.path !== '/batch/put' || ++sent.batches > lost) return response;
    await response.text();
    throw themisError('CONNECTION_FAILED', { message: 'lost', details: { sent: true } });
  };
  const client = new ThemisClient({ url: server.url, transport: { send, close: async () => {} } });
  return { things: await client.createCollection({ name }), sent };
}

test('batched puts return the same results as single puts', async () => {
  const { things, sent } = await begin('together');
  const document = { n: 0 };
  const putAll = () =>
    Promise.all(numbers.map((n) => things.put(`k${n}`, Object.assign(document, { n }))));
  const [first, second] = [await putAll(), await putAll()];
  expect(sent.batches).toBe(6);
  for (const n of numbers) {
    const { n: stored, ...meta } = (await things.get(`k${n}`))!;
    expect(stored).toBe(n);
    expect(second[n]).toEqual({ ...meta, _old_rev: first[n]!._rev });
  }
});

test('a put that is refused has its own error, and the others are written', async () => {
  const { things } = await begin('refused');
  await things.createIndex({ fields: ['n'], unique: true });
  await things.put('first', { n: 10 });
  const odd: Record<number, unknown> = { 12: NaN, 30: '\ud800' };
  const codes = await Promise.all(
    numbers.map((n) =>
      things.put(`k${n}`, { n: odd[n] ?? n }).then(
        () => [],
        ({ code }) => [`${n} ${code}`],
      ),
    ),
  );
  expect(codes.flat()).toEqual(['10 UNIQUE_VIOLATION', '12 NUMBER_OUT_OF_RANGE', '30 BAD_UTF8']);
  expect((await things.batchGet(numbers.map((n) => `k${n}`))).filter(Boolean)).toHaveLength(37);
});

test('a batch whose response is lost is written once', async () => {
  const { things, sent } = await begin('lost', 2);
  const results = await Promise.all(numbers.map((n) => things.put(`k${n}`, { n })));
  expect(sent.batches).toBe(5);
  expect(results.filter((result) => '_old_rev' in result)).toEqual([]);
  expect((await things.batchGet(numbers.map((n) => `k${n}`))).filter(Boolean)).toHaveLength(40);
});

test('a later write of an entity does not overtake its put in a batch', async () => {
  const { things } = await begin('order');
  const puts = numbers.slice(0, 10).map((n) => things.put(`k${n}`, { n }));
  await Promise.all([
    ...puts,
    things.delete('k7'),
    things.patch('k8', { n: -8 }),
    things.put('k9', { n: -9 }),
  ]);
  expect((await things.batchGet(['k7', 'k8', 'k9'])).map((found) => found?.['n'])).toEqual([
    undefined,
    -8,
    -9,
  ]);
});
