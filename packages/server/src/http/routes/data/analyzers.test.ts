import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
const bigram = { name: 'bigram', type: 'ngram', properties: { min: 2, max: 2 } };

beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'notes' } });
  await server.aql('INSERT { _key: "a", text: "quick red fox" } INTO notes');
});
afterAll(() => server.stop());

test('a named analyzer is made, listed and dropped', async () => {
  const made = await server.send('POST', '/analyzers', { json: bigram });
  expect([made.status, made.json]).toEqual([201, { ...bigram, namespace: 'default' }]);
  const again = { ...bigram, features: ['frequency', 'position'] };
  expect((await server.send('POST', '/analyzers', { json: again })).status).toBe(200);
  expect((await server.send('GET', '/analyzers')).json.analyzers).toEqual([made.json]);
  const other = { ...bigram, properties: { min: 3, max: 3 } };
  expect((await server.send('POST', '/analyzers', { json: other })).code).toBe('ANALYZER_EXISTS');
  expect((await server.send('DELETE', '/analyzers/bigram')).status).toBe(204);
  expect((await server.send('DELETE', '/analyzers/bigram')).code).toBe('ANALYZER_NOT_FOUND');
});

test('queries and indexes know its name', async () => {
  await server.send('POST', '/analyzers', { json: bigram });
  const rows = async (query: string, params = {}): Promise<unknown> =>
    (await server.aql(query, params)).json.results;
  expect(await rows('RETURN TOKENS("abc", "bigram")')).toEqual([['ab', 'bc']]);
  expect(await rows('RETURN TOKENS("abc", @a)', { a: 'bigram' })).toEqual([['ab', 'bc']]);
  expect(await rows('RETURN TOKENS("abc", @a)', { a: 'identity' })).toEqual([['abc']]);
  expect(await rows('RETURN NGRAM_MATCH("quick red fox", "quick fox", "bigram")')).toEqual([true]);
  const index = { type: 'text', fields: ['text'], analyzer: 'bigram', name: 'grams' };
  const made = await server.send('POST', '/collections/notes/indexes', { json: index });
  const { type, properties } = bigram;
  expect(made.json.analyzer).toEqual({ type, properties });
  const search =
    'FOR n IN notes SEARCH NGRAM_MATCH(n.text, "quick fox", 0.9, "bigram") RETURN n._key';
  expect(await rows(search)).toEqual(['a']);
  const plan = await server.send('POST', '/query/aql/explain', { json: { query: search } });
  expect(JSON.stringify(plan.json)).toContain('index grams');
});

test.each([
  [{ name: 'text_en', type: 'identity' }, 'ANALYZER_EXISTS'],
  [{ name: 'x', type: 'aql' }, 'INVALID_ANALYZER'],
  [{ name: 'a b', type: 'identity' }, 'INVALID_NAME'],
  [{ name: 'x' }, 'INVALID_FIELD'],
])('%j is refused', async (json, code) => {
  expect((await server.send('POST', '/analyzers', { json })).code).toBe(code);
});
