import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ThemisClient } from './index.ts';

let server: RunningServer;
let client: ThemisClient;

beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  client = new ThemisClient({ url: server.url });
});

afterAll(async () => {
  await client.close();
  await server.stop({ graceMs: 1_000 });
});

test('vectors are stored and the nearest found', async () => {
  const vector = { field: 'v', dimension: 2 };
  const words = await client.createCollection({ name: 'words', model: 'vector', vector });
  await words.put('cat', { v: [1, 0.1], lang: 'en' });
  await words.put('Auto', { v: [0.1, 1], lang: 'de' });
  const [first, ...others] = await client.vectorSearch([1, 0], 1);
  expect(first!.entity).toMatchObject({ _key: 'cat', lang: 'en' });
  expect(others).toEqual([]);
  expect(await client.vectorSearch(new Float32Array([1, 0]), 1)).toEqual([first]);
  const german = await client.vectorSearch({
    collection: 'words',
    embedding: [1, 0],
    filter: { lang: 'de' },
  });
  expect(german.map(({ entity }) => entity['_key'])).toEqual(['Auto']);
  await expect(client.vectorSearch([1, 0, 0])).rejects.toMatchObject({ code: 'INVALID_VECTOR' });
});
