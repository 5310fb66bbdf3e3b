import { expect } from 'vitest';
import type { TestResponse, TestClient } from './test-server.ts';

export const root: Record<string, string> = {
  authorization: `Basic ${btoa('root:correct horse')}`,
};
export const carla: Record<string, string> = { authorization: `Basic ${btoa('carla:let me see')}` };

/** Sets up Carla, who may write `open` and read `shown`, and a collection `hidden` with an edge into it. */
export async function addHiddenCollection(server: TestClient): Promise<void> {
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
  const add = (name: string, password: string, grants: object[]): Promise<TestResponse> =>
    server.send('POST', '/api/admin/users', { json: { name, password, grants }, headers: root });
  await add('root', 'correct horse', [{ role: 'admin', namespaces: ['*'] }]);
  const made = await add('carla', 'let me see', [
    { role: 'editor', namespaces: ['default'], collections: ['open', 'links'] },
    { role: 'viewer', namespaces: ['*'], collections: ['shown'] },
  ]);
  expect(made.status, made.text).toBe(201);
}

/** Checks that Carla cannot reach `hidden` by any route. */
export async function expectHidden(server: TestClient): Promise<void> {
  const get = (path: string): Promise<TestResponse> => server.send('GET', path, { headers: carla });
  const post = (path: string, json: object): Promise<TestResponse> =>
    server.send('POST', path, { json, headers: carla });
  const aql = (query: string, params?: object): Promise<TestResponse> =>
    post('/query/aql', { query, params });
  // Another user has already put the same query in the plan cache.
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
  const keyed = (who: typeof root): Promise<TestResponse> =>
    server.send('POST', '/query/aql', {
      json: { query: 'LET d = DOCUMENT("hidden/k") INSERT {} INTO open RETURN d' },
      headers: { ...who, 'idempotency-key': 'shared' },
    });
  expect((await keyed(root)).text).toContain('"hidden"');
  const paged = { query: 'FOR n IN 1..3 FOR d IN hidden RETURN d', options: { batchSize: 1 } };
  const { cursor } = (await server.send('POST', '/query/aql', { json: paged, headers: root })).json;
  expect([typeof cursor, (await post(`/cursor/${cursor}`, {})).code]).toEqual([
    'string',
    'CURSOR_NOT_FOUND',
  ]);
  const headers = {
    ...carla,
    'x-themis-transaction': (await post('/transaction/begin', {})).json.id,
  };
  expect((await server.send('GET', '/entity/hidden/k', { headers })).code).toBe(
    'COLLECTION_NOT_FOUND',
  );
  expect((await post('/batch/get', { items: ['hidden/k', 'open/k'] })).json.results).toMatchObject([
    { error: { code: 'COLLECTION_NOT_FOUND' } },
    { entity: { of: 'open' } },
  ]);
  const responses = [
    await keyed(carla),
    await get('/graphs/by-links'),
    await aql('RETURN DOCUMENT(@id)', { id: 'hidden/k' }),
    await aql('RETURN COLLECTIONS()'),
    await aql("FOR v IN 1..1 OUTBOUND 'open/k' links RETURN v"),
    await aql('FOR d IN hiden RETURN d'),
    await post('/graphql', { query: '{ __schema { types { name } } }' }),
    await get('/changefeed'),
  ];
  for (const { text } of responses)
    expect(text).not.toMatch(/"of":\s*"hidden"|"hidden"|did you mean/);
}
