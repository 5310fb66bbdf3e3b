import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
const createIndex = (json: object, collection = 'orders'): ReturnType<TestServer['send']> =>
  server.send('POST', `/collections/${collection}/indexes`, { json });

beforeAll(async () => {
  server = await startTestServer({ 'cluster-shards': 4 });
  for (const name of ['orders', 'plain']) {
    await server.send('POST', '/collections', { json: { name, shardKey: 'tenant' } });
    await server.aql(`FOR n IN 1..300
      INSERT { tenant: n % 7, n, parcel: n % 50 == 0 ? null : n % 40, size: n % 3 } INTO ${name}`);
  }
  await createIndex({ name: 'local', fields: ['parcel', 'size'] });
  await createIndex({ name: 'by_parcel', fields: ['parcel', 'size'], global: true });
  await createIndex({ name: 'by_n', fields: ['n'] });
});
afterAll(() => server.stop());

test.each([
  'FILTER o.parcel == 7 SORT o.n RETURN o.n',
  'FILTER o.parcel == null SORT o.n RETURN o.n',
  'FILTER o.parcel IN [1, 2, 99] AND o.size > 0 SORT o.n DESC LIMIT 5 RETURN o.n',
  'FILTER o.parcel == 7 SORT o.size DESC RETURN o.size',
  'FILTER o.parcel == 7 COLLECT size = o.size WITH COUNT INTO n RETURN [size, n]',
  'FILTER o.parcel == 7 OR o.n == 9 COLLECT AGGREGATE sum = SUM(o.n) RETURN sum',
  'FILTER o.parcel > 37 COLLECT WITH COUNT INTO n RETURN n',
  'FILTER o.parcel == 7 AND o.tenant == 0 SORT o.n RETURN o.n',
])('%s gives the same rows as without an index', async (rest) => {
  const { json } = await server.aql(`FOR o IN plain ${rest}`);
  expect(json.results).not.toEqual([]);
  expect((await server.aql(`FOR o IN orders ${rest}`)).json.results).toEqual(json.results);
});

test('the optimizer prefers the global index for a lookup by value', async () => {
  const json = { query: 'FOR o IN orders FILTER o.parcel == 7 RETURN o' };
  const { text } = await server.send('POST', '/query/aql/explain', { json });
  expect(text).toMatch(/by_parcel.*routed by global index/);
  expect(text).toContain('strategy: routed');
  const { indexes } = (await server.send('GET', '/collections/orders/indexes')).json;
  expect(indexes[1]).toMatchObject({ name: 'by_parcel', global: true });
});

test.each([
  [{ fields: ['n'], unique: true }, /unique index.*leave out "global"/],
  [{ fields: ['n'], type: 'text' }, /a text index cannot be global/],
])('%j cannot be global', async (spec, message) => {
  const { json } = await createIndex({ ...spec, global: true });
  expect(json.error).toMatchObject({
    code: 'INVALID_INDEX',
    message: expect.stringMatching(message),
  });
});
