import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'people' } });
});
afterAll(() => server.stop());

test('the root path lists URLs that work', async () => {
  const { json, text } = await server.send('GET', '/');
  expect(text).toMatch(/\n$/);
  for (const name of ['collections', 'routes', 'health', 'metrics']) {
    expect(json[name]).toMatch(server.url);
    expect((await fetch(json[name] as string)).status).toBe(200);
  }
});

test('errors link to their documentation, as JSON and as HTML', async () => {
  const { json, text } = await server.send('GET', '/entity/people/nobody');
  expect(text).toMatch(/\n$/);
  expect(json.doc).toBe(`${server.url}/errors/ENTITY_NOT_FOUND`);
  expect(await (await fetch(json.doc as string)).json()).toMatchObject({
    code: 'ENTITY_NOT_FOUND',
    status: 404,
  });
  const page = await fetch(json.doc as string, { headers: { accept: 'text/html' } });
  expect(await page.text()).toContain('<h1>ENTITY_NOT_FOUND</h1>');
  expect((await server.send('GET', '/errors/nonsense')).code).toBe('INVALID_FIELD');
});

test('POST generates a key, and a collection can be listed without AQL', async () => {
  const made = await server.send('POST', '/entity/people', { json: { name: 'Ada' } });
  expect([made.status, made.headers.location]).toEqual([201, `/entity/people/${made.json._key}`]);
  expect((await server.send('GET', made.headers.location!)).json).toMatchObject({ name: 'Ada' });
  const named = { json: { _key: 'bo', name: 'Bo' } };
  expect((await server.send('POST', '/entity/people', named)).json._key).toBe('bo');
  expect((await server.send('POST', '/entity/people', named)).code).toBe('KEY_EXISTS');
  expect((await server.send('POST', '/entity/nobody', named)).code).toBe('COLLECTION_NOT_FOUND');
  const first = (await server.send('GET', '/collections/people/entities?limit=1')).json;
  const second = (await server.send('GET', `/cursor/${first.cursor}`)).json;
  const names = [...first.results, ...second.results].map((one: { name: string }) => one.name);
  expect(names.sort()).toEqual(['Ada', 'Bo']);
  expect(second.has_more).toBe(false);
  const missing = await server.send('GET', '/collections/nobody/entities');
  expect([missing.status, missing.code]).toEqual([404, 'COLLECTION_NOT_FOUND']);
});
