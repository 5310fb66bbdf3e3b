import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { silentLog } from '@themisdb/base';
import { ThemisClient } from './client.ts';

// Under contention, clients queue instead of failing.

let server: RunningServer;
let client: ThemisClient;
beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory' }), { log: silentLog });
  client = new ThemisClient({ url: server.url });
  for (const name of ['products', 'orders']) await client.createCollection({ name });
});
afterAll(async () => {
  await client.close();
  await server.stop();
});
beforeEach(async () => {
  await client.collection('products').put('chair', { stock: 60, sold: 0 });
  await client.request('PUT', '/collections/orders/truncate');
});

const stock = async (): Promise<unknown> =>
  (await client.collection('products').get('chair'))?.['stock'];

test('sixty buyers of one product all get it, each in a transaction of several requests', async () => {
  const buy = (): Promise<unknown> =>
    client.transaction(async (tx) => {
      const products = tx.collection('products');
      const chair = (await products.get('chair'))!;
      await products.patch('chair', { stock: (chair['stock'] as number) - 1 });
      await tx.collection('orders').insert({ product: 'chair' });
    });
  await Promise.all(Array.from({ length: 60 }, buy));
  expect(await stock()).toBe(0);
  const orders = await client.query('RETURN LENGTH(orders)').all();
  expect(orders).toEqual([60]);
});

test('sixty buyers by one query each all get it', async () => {
  const query =
    'FOR p IN products FILTER p._key == "chair" AND p.stock > 0 UPDATE p WITH { stock: p.stock - 1 } IN products RETURN 1';
  const bought = await Promise.all(Array.from({ length: 60 }, () => client.query(query).all()));
  expect(bought.flat()).toHaveLength(60);
  expect(await stock()).toBe(0);
});

test('four hundred changes of one document by fifty clients are four hundred changes', async () => {
  const change = async (): Promise<void> => {
    for (let n = 0; n < 8; n++) {
      await client
        .query('UPDATE "chair" WITH { sold: DOCUMENT("products/chair").sold + 1 } IN products')
        .all();
    }
  };
  await Promise.all(Array.from({ length: 50 }, change));
  expect((await client.collection('products').get('chair'))?.['sold']).toBe(400);
});
