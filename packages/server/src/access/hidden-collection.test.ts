import { afterAll, beforeAll, expect, test } from 'vitest';
import { addHiddenCollection, carla, expectHidden, root } from '../testing/hidden-collection.ts';
import { startTestServer, type TestAnswer, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  await addHiddenCollection(server);
});
afterAll(() => server.stop());

const aql = (query: string, params?: object): Promise<TestAnswer> =>
  server.send('POST', '/query/aql', { json: { query, params }, headers: carla });

test('what is granted works', async () => {
  const sent = { json: { n: 1 }, headers: carla };
  expect((await server.send('PUT', '/entity/open/n', sent)).status).toBe(201);
  expect((await server.send('PUT', '/entity/shown/n', sent)).code).toBe('PERMISSION_DENIED');
  expect((await aql('FOR d IN shown RETURN d.of')).json.results).toEqual(['shown']);
  expect((await aql('FOR o IN open FOR s IN shown RETURN s._key')).status).toBe(200);
});

test('a hidden collection is not there, whichever way one asks', async () => {
  await expectHidden(server);
});

test('a cached result goes only to those who see the same collections', async () => {
  for (const query of [
    "RETURN DOCUMENT(CONCAT('hid', 'den/k'))",
    'RETURN COLLECTIONS()',
    "FOR v IN 1..1 OUTBOUND 'open/k' links RETURN v",
  ]) {
    const json = { query, options: { cache: true } };
    for (const use of ['miss', 'hit'])
      for (const headers of [root, carla]) {
        const { results, stats } = (await server.send('POST', '/query/aql', { json, headers }))
          .json;
        expect([stats.resultCache, JSON.stringify(results).includes('hidden')], query).toEqual([
          use,
          headers === root,
        ]);
      }
  }
  const { text } = await server.send('GET', '/metrics', { headers: root });
  expect(text).toContain('themis_cache_hits_total{cache="results"} 6');
});

test('a role in some collections gives nothing over the whole namespace', async () => {
  const json = { name: 'mine' };
  const create = await server.send('POST', '/collections', { json, headers: carla });
  expect(create.code).toBe('PERMISSION_DENIED');
  const drop = await server.send('DELETE', '/collections/open', { headers: carla });
  expect(drop.code).toBe('PERMISSION_DENIED');
});
