import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
const films = [
  { _key: 'alien', title: 'Alien', plot: 'The crew of a ship meets an alien.', year: 1979 },
  { _key: 'aliens', title: 'Aliens', plot: 'Marines look for aliens on a moon.', year: 1986 },
  { _key: 'solaris', title: 'Solaris', plot: ['A planet thinks.', 'A ship waits.'], year: 1972 },
  { _key: 'brazil', title: 'Brazil', year: 1985 },
];

beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'films' } });
  const index = { type: 'text', fields: ['title', 'plot'], name: 'words' };
  await server.send('POST', '/collections/films/indexes', { json: index });
  await server.aql('FOR f IN @films INSERT f INTO films', { films });
});
afterAll(() => server.stop());

async function search(json: object): Promise<string[]> {
  const response = await server.send('POST', '/search/fulltext', { json });
  expect(response.status).toBe(200);
  return response.json.results.map(({ entity }: { entity: { _key: string } }) => entity._key);
}

test('returns the best matches first, with score, document and highlights', async () => {
  const { json } = await server.send('POST', '/search/fulltext', { json: { query: 'aliens' } });
  const [first] = json.results;
  expect(json.results).toHaveLength(2);
  expect(first.urn).toBe(first.entity._urn);
  expect(first.score).toBeGreaterThan(0);
  const own = json.results.find(
    ({ entity }: { entity: { _key: string } }) => entity._key === 'alien',
  );
  expect(own.highlights).toEqual({
    title: '<em>Alien</em>',
    plot: 'The crew of a ship meets an <em>alien</em>.',
  });
});

test('phrases, prefixes, excluded words and filters', async () => {
  expect(await search({ query: '"ship waits"' })).toEqual(['solaris']);
  expect(await search({ query: 'ship -alien', collection: 'films' })).toEqual(['solaris']);
  expect(await search({ query: 'mar*', fields: ['plot'], highlight: false })).toEqual(['aliens']);
  expect(await search({ query: 'planet moon' })).toEqual([]);
  const any = await search({ query: 'planet moon', match: 'any' });
  expect(any.sort()).toEqual(['aliens', 'solaris']);
  expect(await search({ query: 'alien', filter: { year: { lt: 1980 } } })).toEqual(['alien']);
  expect(await search({ query: 'alien', limit: 1 })).toHaveLength(1);
  expect(await search({ query: '' })).toEqual([]);
});

test('explain returns the query and its plan', async () => {
  const json = { query: 'alien', fields: ['plot'], explain: true };
  const response = await server.send('POST', '/search/fulltext', { json });
  expect(response.json.query).toContain('SORT score DESC');
  expect(response.json.plan).toContain(
    'index words FULLTEXT @query (all) in plot, best first by BM25',
  );
});

test('an index says which analyzer it has', async () => {
  const { json } = await server.send('GET', '/collections/films/indexes');
  expect(json.indexes).toMatchObject([{ name: 'words', type: 'text', analyzer: 'text_en' }]);
});

const long = `${'word '.repeat(200_000)}x`;
test.each<[string, object, string, RegExp]>([
  ['no words', {}, 'INVALID_FIELD', /query/],
  ['a text of 1 MB', { query: long }, 'LIMIT_EXCEEDED', /1000001 characters; 65536 are allowed/],
  [
    'too many words',
    { query: Array.from({ length: 2_000 }, (_, i) => `w${i}`).join(' ') },
    'LIMIT_EXCEEDED',
    /2000 words; 1000/,
  ],
  [
    'another collection',
    { query: 'a', collection: 'flims' },
    'COLLECTION_NOT_FOUND',
    /did you mean films/,
  ],
])('%s is refused', async (_, json, code, message) => {
  const response = await server.send('POST', '/search/fulltext', { json });
  expect(response.code).toBe(code);
  expect(response.json.error.message).toMatch(message);
});

test('an unknown analyzer is rejected, and the error for a missing index suggests a remedy', async () => {
  await server.send('POST', '/collections', { json: { name: 'plain' } });
  const index = { type: 'text', fields: ['a'], analyzer: 'text_xx' };
  const refused = await server.send('POST', '/collections/plain/indexes', { json: index });
  expect([refused.status, refused.code]).toEqual([400, 'INVALID_ANALYZER']);
  const json = { query: 'a', collection: 'plain' };
  const missing = await server.send('POST', '/search/fulltext', { json });
  expect([missing.code, missing.json.error.message]).toEqual([
    'INDEX_NOT_FOUND',
    expect.stringContaining('"type": "text"'),
  ]);
  expect(await search({ ...json, fields: ['a'] })).toEqual([]);
});
