import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
const books = [
  {
    _key: 'moby',
    title: 'Moby Dick',
    author: 'Herman Melville',
    tags: ['sea', 'us', 'sea'],
    price: 3,
  },
  { _key: 'typee', title: 'Typee', author: 'Herman Melville', tags: ['us'] },
  { _key: 'life', title: 'Melville, a life', author: 'Dick Running', tags: 'us', price: 20 },
  { _key: 'hermit', title: 'Hermann runs the university wi-fi', author: 'Fi Wi' },
  { _key: 'unsafe', title: '<img src=x onerror="a(1)"> 🫖 a kettle & more', author: { x: '<b>' } },
];

async function create(name: string, documents: object[], ...indexes: object[]): Promise<void> {
  await server.send('POST', '/collections', { json: { name } });
  for (const index of indexes)
    await server.send('POST', `/collections/${name}/indexes`, { json: { type: 'text', ...index } });
  await server.aql(`FOR d IN @documents INSERT d INTO ${name}`, { documents });
}

beforeAll(async () => {
  server = await startTestServer();
  await create('books', books, { fields: ['title', 'author'] });
  await create('split', books, { fields: ['title'] }, { fields: ['author'], analyzer: 'text_de' });
});
afterAll(() => server.stop());

const send = (json: object): ReturnType<TestServer['send']> =>
  server.send('POST', '/search/fulltext', { json: { collection: 'books', ...json } });

async function ranked(json: object): Promise<string[]> {
  const response = await send(json);
  expect(response.json.error).toBeUndefined();
  return response.json.results.map(({ entity }: { entity: { _key: string } }) => entity._key);
}

test.each<[string, string[], object?]>([
  ['melville moby', ['moby']],
  ['herman -moby', ['typee']],
  ['herman -moby', ['typee'], { match: 'any' }],
  ['"dick herman"', []],
  ['“moby dick” melv*', ['moby']],
  ['"moby di"*', ['moby']],
  ['"moby dick",typee', []],
  ['runn*', ['life']],
  ['universit*', ['hermit']],
  ['moby-dick', ['moby']],
  ['dick-moby', []],
  ['dick,moby', ['moby']],
  ['dick -moby-dick', ['life']],
  ['melvile mboy', []],
  ['melvile mboy', ['moby'], { fuzzy: true }],
  ['unvers*', ['hermit'], { fuzzy: true }],
  ['tipea', ['typee'], { fuzzy: 2 }],
  ['herman -mody', ['hermit', 'moby', 'typee'], { fuzzy: true }],
  ['melville', ['moby'], { filter: { tags: 'us', price: { lt: 5 } } }],
])('%s finds %j, with one index or two', async (query, keys, options = {}) => {
  for (const collection of ['books', 'split'])
    expect((await ranked({ query, collection, ...options })).sort(), collection).toEqual(keys);
});

test('one index serves a search over all its attributes', async () => {
  const { json } = await send({ query: 'melville moby', explain: true });
  expect(json.plan).toContain('FULLTEXT @query (all) in title, author, best first by BM25');
});

test('boosts decide the order, and an exact word ranks above a similar one', async () => {
  expect(await ranked({ query: 'dick', fields: ['title^5', 'author'] })).toEqual(['moby', 'life']);
  expect(await ranked({ query: 'dick', fields: ['title', 'author^5'] })).toEqual(['life', 'moby']);
  expect((await ranked({ query: 'hermann', fuzzy: true }))[0]).toBe('hermit');
  expect((await ranked({ query: 'herman', fuzzy: true })).at(-1)).toBe('hermit');
});

test('pages add up to the whole result, and counts cover all matches', async () => {
  const query = 'melville';
  const pages = await Promise.all(
    [0, 1, 2, 3].map((offset) => ranked({ query, offset, limit: 1 })),
  );
  expect(pages.flat()).toEqual(await ranked({ query }));
  const { json } = await send({ query, limit: 1, facets: ['tags', 'author.x'] });
  expect(json).toMatchObject({ results: [{}], total: 3 });
  expect(json.facets).toEqual({
    tags: [
      { value: 'us', count: 3 },
      { value: 'sea', count: 1 },
    ],
    'author.x': [],
  });
  expect((await send({ query: 'none', total: true })).json).toEqual({
    results: [],
    total: 0,
    warnings: [],
  });
});

test.each<[unknown, unknown]>([
  [true, '&lt;img src=x onerror=&quot;a(1)&quot;&gt; 🫖 a <em>kettle</em> &amp; more'],
  [{ format: 'text', before: '[', after: ']', length: 16 }, '…🫖 a [kettle] &…'],
  [{ format: 'positions' }, [{ start: 31, end: 37 }]],
])('highlight: %j', async (highlight, title) => {
  const { json } = await send({ query: 'ketle', fuzzy: true, highlight });
  expect(json.results[0].highlights).toEqual({ title, author: null });
});

test('a Chinese word is wanted or excluded as one, and a run may be several words', async () => {
  const texts = {
    honda: '本田是汽车公司',
    tanaka: '田中先生住在日本，他有汽车',
    toyota: '丰田的汽车',
  };
  const documents = Object.entries(texts).map(([_key, text]) => ({ _key, text }));
  await create('zh', documents, { fields: ['text'], analyzer: 'text_zh' });
  const found = async (query: string): Promise<string[]> =>
    (await ranked({ collection: 'zh', query })).sort();
  expect(await found('本田')).toEqual(['honda']);
  expect(await found('汽车 -本田')).toEqual(['tanaka', 'toyota']);
  expect(await found('本田汽车')).toEqual(['honda']);
  expect(await found('日本汽车')).toEqual(['tanaka']);
  expect(await found('汽车的丰田')).toEqual(['toyota']);
  const { json } = await send({ collection: 'zh', query: '本田公司' });
  expect(json.results[0].highlights.text).toBe('<em>本田</em>是汽车<em>公司</em>');
});

test.each<[object, RegExp]>([
  [{ fields: ['title^high'] }, /"title\^high" in "fields" needs a boost/],
  [{ fields: ['title', 'title^2'] }, /named twice/],
  [{ fuzzy: 3 }, /fuzzy/],
  [{ highlight: { format: 'xml' } }, /highlight/],
])('%j is refused', async (options, message) => {
  const { code, json } = await send({ query: 'a', ...options });
  expect([code, json.error.message]).toEqual(['INVALID_FIELD', expect.stringMatching(message)]);
});
