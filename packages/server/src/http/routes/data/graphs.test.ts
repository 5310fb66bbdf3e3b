import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
const social = {
  name: 'social',
  edgeDefinitions: [{ collection: 'knows', from: ['people'], to: ['people'] }],
};

beforeAll(async () => {
  server = await startTestServer();
});
afterAll(() => server.stop());

test('a named graph is made with its collections, listed, described and dropped', async () => {
  const made = await server.send('POST', '/graphs', { json: social });
  expect([made.status, made.headers.location]).toEqual([201, '/graphs/social']);
  expect(made.json).toEqual({ ...social, namespace: 'default', orphanCollections: [] });
  expect((await server.send('GET', '/collections/knows')).json.type).toBe('edge');
  expect((await server.send('POST', '/graphs', { json: social })).status).toBe(200);
  expect((await server.send('GET', '/graphs')).json.graphs).toEqual([made.json]);
  const other = { ...social, orphanCollections: ['cats'] };
  expect((await server.send('POST', '/graphs', { json: other })).code).toBe('GRAPH_EXISTS');
  expect((await server.send('DELETE', '/graphs/social')).status).toBe(204);
  for (const method of ['GET', 'DELETE']) {
    expect((await server.send(method, '/graphs/social')).code).toBe('GRAPH_NOT_FOUND');
  }
});

test.each([
  [{ ...social, edgeDefinitions: [] }, 'INVALID_FIELD'],
  [{ ...social, name: 'a b' }, 'INVALID_NAME'],
  [{ ...social, edges: [] }, 'UNKNOWN_FIELD'],
  [
    { name: 'x', edgeDefinitions: [{ collection: 'people', from: ['knows'], to: ['people'] }] },
    'INVALID_GRAPH',
  ],
])('%j is refused', async (json, code) => {
  await server.send('POST', '/graphs', { json: social });
  const response = await server.send('POST', '/graphs', { json });
  expect([response.status, response.code]).toEqual([400, code]);
});

describe('traversals', () => {
  const urns = new Map<string, string>();
  const keys = (nodes: readonly string[]): string[] => nodes.map((urn) => urns.get(urn)!);

  beforeAll(async () => {
    await server.send('POST', '/graphs', { json: social });
    await server.aql('FOR k IN ["ada", "bob", "cem", "dan", "eve"] INSERT { _key: k } INTO people');
    await server.aql(`FOR e IN [["ada", "bob", 1], ["bob", "cem", 1], ["ada", "cem", 5], ["cem", "dan", 1]]
      INSERT { _key: CONCAT(e[0], e[1]), _from: CONCAT("people/", e[0]), _to: CONCAT("people/", e[1]), km: e[2], type: e[2] == 1 ? "near" : "far" } INTO knows`);
    for (const collection of ['people', 'knows']) {
      const { json } = await server.aql(`FOR d IN ${collection} RETURN [d._urn, d._key]`);
      for (const [urn, key] of json.results as [string, string][]) urns.set(urn, key);
    }
  });

  test('nodes are listed once, nearest first, as URNs', async () => {
    const ask = async (json: object) =>
      (await server.send('POST', '/graph/traverse', { json })).json;
    const all = await ask({ start: 'people/ada', graph: 'social', include: ['paths', 'entities'] });
    expect(keys(all.nodes).slice(0, 2).sort()).toEqual(['bob', 'cem']);
    expect(keys(all.nodes)[2]).toBe('dan');
    expect(all.entities[2]).toMatchObject({ _key: 'dan' });
    expect(keys(all.paths[2].nodes)).toEqual(['ada', 'cem', 'dan']);
    expect(keys(all.paths[2].edges)).toEqual(['adacem', 'cemdan']);
    expect(all.has_more).toBe(false);
    const near = await ask({ start: 'people:ada', max_depth: 1, edge_type: 'near' });
    expect(keys(near.nodes)).toEqual(['bob']);
    const back = await ask({
      start: 'people/dan',
      edge_type: 'knows',
      direction: 'inbound',
      limit: 1,
    });
    expect([keys(back.nodes), back.has_more]).toEqual([['cem'], true]);
    expect((await ask({ start: 'people/eve' })).nodes).toEqual([]);
  });

  test('paths are ordered by increasing weight', async () => {
    const ends = { start: 'people/ada', target: 'people/cem', graph: 'social' };
    const ask = async (json: object) =>
      (await server.send('POST', '/graph/shortest-path', { json })).json.paths.map(
        (path: { nodes: string[]; weight: number }) => [path.weight, ...keys(path.nodes)],
      );
    expect(await ask(ends)).toEqual([[1, 'ada', 'cem']]);
    expect(await ask({ ...ends, weight: 'km', k: 3 })).toEqual([
      [2, 'ada', 'bob', 'cem'],
      [5, 'ada', 'cem'],
    ]);
    expect(await ask({ ...ends, target: 'people/eve' })).toEqual([]);
  });

  test('a weight that no edge has raises a warning, unless it has a default', async () => {
    const ends = { start: 'people/ada', target: 'people/cem', graph: 'social' };
    const ask = async (more: object) =>
      (await server.send('POST', '/graph/shortest-path', { json: { ...ends, ...more } })).json;
    expect((await ask({ weight: 'miles' })).warnings).toHaveLength(1);
    expect(await ask({ weight: 'miles', default_weight: 4 })).toMatchObject({
      paths: [{ weight: 4 }],
      warnings: [],
    });
  });

  test('explain returns the generated query', async () => {
    const json = { start: 'people/ada', graph: 'social', explain: true };
    const { json: explained } = await server.send('POST', '/graph/traverse', { json });
    expect(explained.query).toContain('GRAPH @graph');
    expect(explained.plan).toContain('in graph social');
  });

  test.each([
    ['/graph/traverse', { start: 'people/zoe' }, 'ENTITY_NOT_FOUND'],
    ['/graph/traverse', { start: 'people/ada', graph: 'sozial' }, 'GRAPH_NOT_FOUND'],
    ['/graph/traverse', { start: 'people/ada', edges: ['people'] }, 'AQL_COLLECTION_TYPE'],
    ['/graph/traverse', { start: 'people/ada', max_depth: 0 }, 'INVALID_FIELD'],
    ['/graph/traverse', { start: 17 }, 'INVALID_FIELD'],
    ['/graph/shortest-path', { start: 'people/ada' }, 'INVALID_FIELD'],
  ])('%s %j is refused', async (path, json, code) => {
    const response = await server.send('POST', path, { json });
    expect(response.status).toBeLessThan(500);
    expect(response.code).toBe(code);
  });
});
