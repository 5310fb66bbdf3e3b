import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestAnswer, type TestServer } from '../testing/test-server.ts';

const root = { authorization: `Basic ${btoa('root:correct horse')}` };
const anna = { authorization: `Basic ${btoa('anna:let me see')}` };
let server: TestServer;

/** Anna writes `open` and reads `shown`; there is also `hidden`, with an edge into it. */
beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  for (const name of ['open', 'shown', 'hidden']) {
    await server.send('POST', '/collections', { json: { name } });
    await server.send('PUT', `/entity/${name}/k`, { json: { of: name } });
  }
  await server.send('POST', '/collections', { json: { name: 'links', type: 'edge' } });
  const link = { _from: 'open/k', _to: 'hidden/k' };
  await server.send('PUT', '/entity/links/l', { json: link });
  for (const collection of ['links', 'ties']) {
    const edgeDefinitions = [{ collection, from: ['open'], to: ['shown', 'hidden'] }];
    await server.send('POST', '/graphs', { json: { name: `by-${collection}`, edgeDefinitions } });
  }
  const add = (name: string, password: string, grants: object[]): Promise<TestAnswer> =>
    server.send('POST', '/api/admin/users', { json: { name, password, grants }, headers: root });
  await add('root', 'correct horse', [{ role: 'admin', namespaces: ['*'] }]);
  const made = await add('anna', 'let me see', [
    { role: 'editor', namespaces: ['default'], collections: ['open', 'links'] },
    { role: 'viewer', namespaces: ['*'], collections: ['shown'] },
  ]);
  expect(made.status, made.text).toBe(201);
});
afterAll(() => server.stop());

const aql = (query: string, params?: object): Promise<TestAnswer> =>
  server.send('POST', '/query/aql', { json: { query, params }, headers: anna });

test('what is granted works', async () => {
  const sent = { json: { n: 1 }, headers: anna };
  expect((await server.send('PUT', '/entity/open/n', sent)).status).toBe(201);
  expect((await server.send('PUT', '/entity/shown/n', sent)).code).toBe('PERMISSION_DENIED');
  expect((await aql('FOR d IN shown RETURN d.of')).json.results).toEqual(['shown']);
  expect((await aql('FOR o IN open FOR s IN shown RETURN s._key')).status).toBe(200);
});

test('a hidden collection is not there, whichever way one asks', async () => {
  const get = (path: string): Promise<TestAnswer> => server.send('GET', path, { headers: anna });
  const post = (path: string, json: object): Promise<TestAnswer> =>
    server.send('POST', path, { json, headers: anna });
  // Somebody else has had the same query planned.
  const query = 'FOR d IN hidden RETURN d';
  await server.send('POST', '/query/aql', { json: { query }, headers: root });
  for (const refused of [
    await get('/entity/hidden/k'),
    await get('/collections/hidden'),
    await get('/collections/hidden/entities'),
    await aql(query),
    await post('/query/aql/explain', { query }),
    await aql('FOR d IN @@c RETURN d', { '@c': 'hidden' }),
    await aql('FOR o IN open FOR h IN hidden RETURN h'),
    await aql('INSERT { n: 1 } INTO hidden'),
  ]) {
    expect(refused.code, refused.text).toBe('COLLECTION_NOT_FOUND');
  }
  const names = (await get('/collections')).json.collections.map((c: { name: string }) => c.name);
  expect(names).toEqual(['links', 'open', 'shown']);
  expect((await get('/graphs')).json.graphs).toMatchObject([
    { name: 'by-links', edgeDefinitions: [{ to: ['shown'] }] },
  ]);
  expect((await get('/graphs/by-ties')).code).toBe('GRAPH_NOT_FOUND');
  const answers = [
    await get('/graphs/by-links'),
    await aql('RETURN DOCUMENT(@id)', { id: 'hidden/k' }),
    await aql('RETURN COLLECTIONS()'),
    await aql("FOR v IN 1..1 OUTBOUND 'open/k' links RETURN v"),
    await aql('FOR d IN hiden RETURN d'),
    await post('/batch/get', { ids: ['hidden/k', 'open/k'] }),
    await get('/changefeed'),
  ];
  for (const { text } of answers)
    expect(text).not.toMatch(/"of":\s*"hidden"|"hidden"|did you mean/);
});

test('a cached result goes only to those who see the same collections', async () => {
  for (const query of [
    "RETURN DOCUMENT(CONCAT('hid', 'den/k'))",
    'RETURN COLLECTIONS()',
    "FOR v IN 1..1 OUTBOUND 'open/k' links RETURN v",
  ]) {
    const json = { query, options: { cache: true } };
    for (const use of ['miss', 'hit'])
      for (const headers of [root, anna]) {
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
  const create = await server.send('POST', '/collections', { json, headers: anna });
  expect(create.code).toBe('PERMISSION_DENIED');
  const drop = await server.send('DELETE', '/collections/open', { headers: anna });
  expect(drop.code).toBe('PERMISSION_DENIED');
});
