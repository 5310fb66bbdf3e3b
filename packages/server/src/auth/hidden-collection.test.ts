import { afterAll, beforeAll, expect, test } from 'vitest';
import { addHiddenCollection, carla, expectHidden, root } from '../testing/hidden-collection.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

let server: TestServer;

beforeAll(async () => {
  server = await startTestServer({ 'limits-password-cost': '10' });
  await addHiddenCollection(server);
});
afterAll(() => server.stop());

const aql = (query: string, params?: object): Promise<TestResponse> =>
  server.send('POST', '/query/aql', { json: { query, params }, headers: carla });

test('granted operations succeed', async () => {
  const sent = { json: { n: 1 }, headers: carla };
  expect((await server.send('PUT', '/entity/open/n', sent)).status).toBe(201);
  expect((await server.send('PUT', '/entity/shown/n', sent)).code).toBe('PERMISSION_DENIED');
  expect((await aql('FOR d IN shown RETURN d.of')).json.results).toEqual(['shown']);
  expect((await aql('FOR o IN open FOR s IN shown RETURN s._key')).status).toBe(200);
});

test('an import needs the right to write in its own collection', async () => {
  const sent = {
    body: '{"_key":"imported"}',
    headers: { ...carla, 'content-type': 'application/x-ndjson' },
  };
  expect((await server.send('POST', '/collections/open/import', sent)).json.created).toBe(1);
  expect((await server.send('POST', '/collections/shown/import', sent)).code).toBe(
    'PERMISSION_DENIED',
  );
  expect((await server.send('GET', '/entity/shown/imported', { headers: root })).status).toBe(404);
});

test('a hidden collection is invisible through every route', async () => {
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

test('neither a foreign key nor a graph names a hidden collection', async () => {
  const asRoot = async (method: string, path: string, json: object): Promise<void> => {
    const { status, text } = await server.send(method, path, { json, headers: root });
    expect(status, text).toBeLessThan(300);
  };
  for (const [name, collection] of [
    ['rows', 'hidden'],
    ['hidden_rows', 'open'],
  ]) {
    const foreignKeys = [{ column: 'to', references: { collection } }];
    await asRoot('POST', '/collections', {
      name,
      model: 'relational',
      columns: [{ name: 'to', type: 'string' }],
      foreignKeys,
    });
    await asRoot('PUT', `/entity/${name}/r`, { to: 'k' });
  }
  const grants = [{ role: 'editor', namespaces: ['*'], collections: ['open', 'links', 'rows'] }];
  await asRoot('PATCH', '/api/admin/users/carla', { grants });
  // Carla may read this edge and therefore its `_to`, so it must no longer name the hidden collection.
  await asRoot('PATCH', '/entity/links/l', { _to: 'shown/k' });
  const edge = { _from: 'rows/r', _to: 'rows/r' };
  for (const [method, path, json, expected] of [
    ['GET', '/collections', undefined, '"rows"'],
    ['GET', '/collections/rows', undefined, '"columns"'],
    ['PUT', '/entity/rows/s', { to: 'none' }, 'FOREIGN_KEY_VIOLATION'],
    ['PATCH', '/entity/rows/r', { to: 'none' }, 'FOREIGN_KEY_VIOLATION'],
    ['DELETE', '/entity/open/k', undefined, 'FOREIGN_KEY_VIOLATION'],
    [
      'POST',
      '/query/aql',
      { query: 'FOR n IN 1..3 INSERT { to: "none" } INTO rows' },
      'FOREIGN_KEY_VIOLATION',
    ],
    ['PUT', '/entity/links/m', edge, 'INVALID_EDGE'],
    ['POST', '/query/aql', { query: 'FOR d IN DEGREES("by-links") RETURN d' }, '"results"'],
  ] as const)
    for (const headers of [root, carla]) {
      const { text } = await server.send(method, path, { json, headers });
      expect(text).toContain(expected);
      expect(text.includes('hidden'), text).toBe(headers === root);
    }
  const headers = { ...carla, 'content-type': 'application/x-ndjson' };
  const { text } = await server.send('POST', '/collections/rows/import', {
    body: '{"to":"none"}\n',
    headers,
  });
  expect(text).toContain('FOREIGN_KEY_VIOLATION');
  expect(text).not.toContain('hidden');
});
