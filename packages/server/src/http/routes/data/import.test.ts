import { request } from 'node:http';
import { longTest } from '@themisdb/testing/effort';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;
let collections = 0;

beforeAll(async () => {
  server = await startTestServer();
});
afterAll(() => server.stop());

async function makeCollection(): Promise<string> {
  const name = `c${++collections}`;
  await server.send('POST', '/collections', { json: { name } });
  return name;
}

interface Import {
  readonly query?: string;
  readonly key?: string;
}

function load(name: string, body: string, { query = '', key }: Import = {}): Promise<TestResponse> {
  const headers = {
    'content-type': 'application/x-ndjson',
    ...(key === undefined ? {} : { 'idempotency-key': key }),
  };
  return server.send('POST', `/collections/${name}/import${query}`, { headers, body });
}

async function count(name: string): Promise<number> {
  return (await server.send('GET', `/collections/${name}?count=exact`)).json.count;
}

/** Sends the first part of an import, waits until some of it is committed, and closes the connection. */
async function sendPart(name: string, body: string, key: string): Promise<void> {
  const outgoing = request(`${server.url}/collections/${name}/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson', 'idempotency-key': key },
    agent: false,
  });
  const closed = new Promise((resolve) => outgoing.on('close', resolve));
  outgoing.on('error', () => undefined);
  outgoing.write(body);
  await until(
    () => count(name),
    (rows) => rows !== 0,
  );
  outgoing.destroy();
  await closed;
}

const lines = Array.from({ length: 30_000 }, (_, i) => (i % 1000 === 7 ? 'odd' : `{"n":${i}}`));
const text = lines.join('\n');

test(
  'an interrupted import is stored exactly once when it is retried with its idempotency key',
  longTest,
  async () => {
    const name = await makeCollection();
    await sendPart(name, text.slice(0, text.length / 2), 'import 1');
    const response = await load(name, text, { key: 'import 1' });
    expect(response.json).toMatchObject({ lines: 30_000, created: 29_970, failed: 30 });
    expect(response.json.errors.map((e: { line: number }) => e.line).slice(0, 3)).toEqual([
      8, 1008, 2008,
    ]);
    expect(await count(name)).toBe(29_970);
    const sum = await server.aql(`FOR d IN ${name} COLLECT AGGREGATE s = SUM(d.n) RETURN s`);
    const expected = lines.reduce((s, line, i) => (line === 'odd' ? s : s + i), 0);
    expect(sum.json.results).toEqual([expected]);
    expect((await load(name, text, { key: 'import 1' })).json).toEqual(response.json);
    expect(await count(name)).toBe(29_970);
    expect((await load(name, text)).json).toMatchObject({ created: 29_970 });
  },
);

test('an idempotency key cannot be reused for a different import', async () => {
  const name = await makeCollection();
  await load(name, '{"_key":"a"}', { key: 'import 2' });
  const other = await load(name, '{"_key":"a"}', {
    key: 'import 2',
    query: '?on_duplicate=replace',
  });
  expect([other.status, other.code]).toEqual([409, 'IDEMPOTENCY_MISMATCH']);
});

test('the _id of other databases becomes the key, and nothing is dropped silently', async () => {
  const name = await makeCollection();
  const { json } = await load(
    name,
    `{"_id":{"$oid":"5f1a2b3c4d5e6f7a8b9c0d1e"},"name":"Ann"}
{"_id":"abc","name":"Bo"}
{"_id":7,"name":"Cy"}
{"_id":"${name}/own","name":"Di"}
{"_id":"elsewhere/di","_key":"di"}
{"_id":[1]}
{"_id":"x","_key":"y"}`,
  );
  expect(json).toMatchObject({ created: 5, failed: 2 });
  expect(json.errors).toMatchObject([
    { line: 6, error: { code: 'INVALID_KEY' } },
    { line: 7, error: { code: 'INVALID_FIELD', details: { attribute: '_id' } } },
  ]);
  const keys = await server.aql(`FOR d IN ${name} SORT d._key RETURN d._key`);
  expect(keys.json.results).toEqual(['5f1a2b3c4d5e6f7a8b9c0d1e', '7', 'abc', 'di', 'own']);
});

test('any attribute can become the key', async () => {
  const name = await makeCollection();
  const { json } = await load(name, '{"iata":"JFK","_id":"JFK"}\n{"a":1}\n{"iata":"X","_id":1}', {
    query: '?key=iata',
  });
  expect(json).toMatchObject({ created: 1, failed: 2 });
  expect((await server.send('GET', `/entity/${name}/JFK`)).json).toMatchObject({ iata: 'JFK' });
});
