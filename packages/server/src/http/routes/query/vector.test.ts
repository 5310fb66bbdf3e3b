import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;
const words = [
  { _key: 'cat', embedding: [1, 0.1], lang: 'en', size: 3 },
  { _key: 'Katze', embedding: [1, 0.2], lang: 'de', size: 5 },
  { _key: 'car', embedding: [0.1, 1], lang: 'en', size: 3 },
  { _key: 'Auto', embedding: [0.2, 1], lang: 'de', size: 4 },
  { _key: 'unknown', lang: 'en' },
];

beforeAll(async () => {
  server = await startTestServer();
  const vector = { dimension: 2 };
  await server.send('POST', '/collections', { json: { name: 'words', model: 'vector', vector } });
  await server.aql('FOR w IN @words INSERT w INTO words', { words });
});
afterAll(() => server.stop());

async function search(json: object): Promise<string[]> {
  const response = await server.send('POST', '/vector/search', { json });
  expect(response.status).toBe(200);
  return response.json.results.map(({ entity }: { entity: { _key: string } }) => entity._key);
}

test('a collection of model vector is created and dropped with its index', async () => {
  const { json } = await server.send('GET', '/collections/words');
  expect(json.vector).toEqual({ field: 'embedding', dimension: 2, metric: 'cosine' });
  const inMemory = { state: 'ready', entities: 5, expected: 5, waiting: 0 };
  expect(json.indexes).toMatchObject([{ name: 'vector', type: 'vector', inMemory }]);
  const dropped = await server.send('DELETE', '/collections/words/indexes/vector');
  expect(dropped.code).toBe('INVALID_INDEX');
});

test('the nearest come first, with score and document', async () => {
  const { json } = await server.send('POST', '/vector/search', {
    json: { embedding: [2, 0.2], k: 1 },
  });
  const [first] = json.results;
  expect(first).toMatchObject({ entity: words[0] });
  expect(first.urn).toBe(first.entity._urn);
  expect(first.score).toBeCloseTo(1);
  expect(await search({ embedding: [1, 0] })).toEqual(['cat', 'Katze', 'Auto', 'car']);
});

test('the filter applies before the top k are chosen', async () => {
  const embedding = [1, 0];
  expect(await search({ embedding, k: 2, filter: { lang: 'de' } })).toEqual(['Katze', 'Auto']);
  const range = { size: { gte: 4, lt: 5 } };
  expect(await search({ embedding, k: 2, filter: range })).toEqual(['Auto']);
  const typo = { embedding, filter: { size: { above: 4 } } };
  const refused = await server.send('POST', '/vector/search', { json: typo });
  expect([refused.code, refused.json.error.message]).toEqual([
    'INVALID_FIELD',
    expect.stringContaining('no operator "above"'),
  ]);
  const either = { _key: { in: ['car', 'cat'] }, lang: 'en' };
  expect(await search({ embedding, collection: 'words', filter: either })).toEqual(['cat', 'car']);
});

test(
  'a filter looks into arrays, and a range takes only values of its type',
  longTest,
  async () => {
    const vector = { dimension: 2 };
    await server.send('POST', '/collections', { json: { name: 'goods', model: 'vector', vector } });
    // Enough entities for the index to apply the filter itself.
    await server.aql(
      'FOR i IN 1..300 INSERT { embedding: [1, i / 1000], tags: "plain", price: 9 } INTO goods',
    );
    const goods = [
      { _key: 'priced', embedding: [1, 1], price: 3, tags: ['red', 'new'], kinds: [{ size: 4 }] },
      { _key: 'unpriced', embedding: [1, 2], tags: [], kinds: { size: 5 } },
      { _key: 'odd', embedding: [1, 3], price: 'ask', tags: 'red' },
    ];
    await server.aql('FOR g IN @goods INSERT g INTO goods', { goods });
    const cases: [object, string[]][] = [
      [{ price: { lt: 5 } }, ['priced']],
      [{ price: { gt: 10 } }, []],
      [{ price: { exists: false } }, ['unpriced']],
      [{ price: null }, ['unpriced']],
      [{ tags: 'red' }, ['priced', 'odd']],
      [{ tags: ['red', 'new'] }, ['priced']],
      [{ tags: { in: ['new', 'old'] } }, ['priced']],
      [{ tags: { all: ['new', 'red'] } }, ['priced']],
      [{ tags: { nin: ['plain', 'new'] } }, ['unpriced', 'odd']],
      [{ tags: { ne: 'red' }, price: { ne: 9 } }, ['unpriced']],
      [{ 'kinds.size': { gte: 4 } }, ['priced', 'unpriced']],
      [{ 'kinds.size': 4 }, ['priced']],
    ];
    for (const [filter, keys] of cases) {
      const found = await search({ collection: 'goods', embedding: [1, 0], filter });
      expect(found, JSON.stringify(filter)).toEqual(keys);
    }
    const json = { collection: 'goods', embedding: [1, 0], filter: { tags: { in: 'red' } } };
    const refused = await server.send('POST', '/vector/search', { json });
    expect(refused.json.error.message).toBe('the filter on "tags" needs an array for "in"');
    await server.send('DELETE', '/collections/goods');
  },
);

test('uncommitted vectors are visible only to their own transaction', async () => {
  const transaction = (await server.send('POST', '/transaction/begin', { json: {} })).json.id;
  const headers = { 'X-Themis-Transaction': transaction };
  const json = { _key: 'dog', embedding: [1, 0.01] };
  await server.send('POST', '/entity/words', { json, headers });
  const found = await server.send('POST', '/vector/search', {
    json: { embedding: [1, 0], k: 1 },
    headers,
  });
  expect(found.json.results[0].entity._key).toBe('dog');
  expect(await search({ embedding: [1, 0], k: 1 })).toEqual(['cat']);
  await server.send('POST', '/transaction/rollback', { headers });
});

test('explain returns the query and its plan', async () => {
  const json = { embedding: [1, 0], filter: { lang: 'de' }, explain: true };
  const response = await server.send('POST', '/vector/search', { json });
  expect(response.json.query).toContain('SORT near DESC');
  expect(response.json.plan).toContain('index vector nearest to @embedding by cosine');
});

test('a filter on the shard key limits the search to its shard', async () => {
  const headers = { 'x-themis-namespace': 'tenants' };
  const send = (path: string, json: object): Promise<TestResponse> =>
    server.send('POST', path, { json, headers });
  await send('/collections', {
    name: 'notes',
    shardKey: 'tenant',
    model: 'vector',
    vector: { dimension: 2 },
  });
  const items = ['a', 'b'].map((tenant) => ({
    collection: 'notes',
    entity: { tenant, embedding: [1, 0] },
  }));
  await send('/batch/put', { items });
  const search = { collection: 'notes', embedding: [1, 0], filter: { tenant: 'b' } };
  expect((await send('/vector/search', search)).json.results).toHaveLength(1);
  expect((await send('/vector/search', { ...search, explain: true })).json.plan).toContain(
    'routed by tenant',
  );
});

test.each<[object, string, RegExp]>([
  [{ embedding: [1, 2, 3] }, 'INVALID_VECTOR', /3 dimensions instead of 2/],
  [{ embedding: [0, 0] }, 'INVALID_VECTOR', /zero/],
  [{ embedding: ['1', 0] }, 'INVALID_FIELD', /embedding/],
  [{ embedding: [1, 0], recall: 2 }, 'INVALID_FIELD', /recall/],
  [{ embedding: [1, 0], field: 'v' }, 'INDEX_NOT_FOUND', /no vector index on "v"/],
  [{ embedding: [1, 0], collection: 'wrods' }, 'COLLECTION_NOT_FOUND', /did you mean words/],
])('%j is refused', async (json, code, message) => {
  const response = await server.send('POST', '/vector/search', { json });
  expect(response.code).toBe(code);
  expect(response.json.error.message).toMatch(message);
});

test('an index build fails on vectors that do not fit the index', async () => {
  await server.send('POST', '/entity/papers', { json: {} });
  await server.send('POST', '/collections', { json: { name: 'papers' } });
  await server.send('POST', '/entity/papers', { json: { v: [1, 2, 3] } });
  const index = { type: 'vector', fields: ['v'], params: { dimension: 2 } };
  const refused = await server.send('POST', '/collections/papers/indexes', { json: index });
  expect([refused.status, refused.code]).toEqual([400, 'INVALID_VECTOR']);
  expect((await server.send('GET', '/collections/papers/indexes')).json.indexes).toEqual([]);
  const right = { ...index, params: { dimension: 3, metric: 'l2' } };
  const made = await server.send('POST', '/collections/papers/indexes', { json: right });
  expect(made.json).toMatchObject({ state: 'ready', params: { dimension: 3, metric: 'l2' } });
  const near = { embedding: [1, 2, 4], collection: 'papers' };
  const found = await server.send('POST', '/vector/search', { json: near });
  expect(found.json.results[0].score).toBe(0.5);
  const several = await server.send('POST', '/vector/search', { json: { embedding: [1, 0] } });
  expect(several.json.error.message).toContain('papers.v, words.embedding');
});

test('hybrid search finds results that text or vector search alone would miss', async () => {
  const vector = { dimension: 2 };
  await server.send('POST', '/collections', { json: { name: 'notes', model: 'vector', vector } });
  const index = { type: 'text', fields: ['text'] };
  await server.send('POST', '/collections/notes/indexes', { json: index });
  const notes = [
    { _key: 'both', text: 'solar panels on a roof', embedding: [1, 0.1] },
    { _key: 'words', text: 'a roof of tiles', embedding: [0, 1] },
    { _key: 'meaning', text: 'photovoltaic modules', embedding: [1, 0] },
    { _key: 'neither', text: 'green tea', embedding: [-1, 0] },
  ];
  await server.aql('FOR n IN @notes INSERT n INTO notes', { notes });
  const json = { collection: 'notes', query: 'solar roof', embedding: [1, 0], k: 3 };
  const found = await server.send('POST', '/search/hybrid', { json });
  expect(found.json.results.map((each: { entity: { _key: string } }) => each.entity._key)).toEqual([
    'both',
    'words',
    'meaning',
  ]);
  const explained = await server.send('POST', '/search/hybrid', {
    json: { ...json, explain: true },
  });
  expect(explained.json.plan).toContain('index vector nearest to @embedding by cosine');
  const { collection, query, embedding } = json;
  for (const [path, request] of [
    ['/search/hybrid', json],
    ['/search/fulltext', { collection, query }],
    ['/vector/search', { collection, embedding }],
  ] as const) {
    const slim = await server.send('POST', path, { json: { ...request, select: ['text'] } });
    expect(Object.keys(slim.json.results[0].entity).sort()).toEqual([
      '_id',
      '_key',
      '_rev',
      '_urn',
      'text',
    ]);
  }
});
