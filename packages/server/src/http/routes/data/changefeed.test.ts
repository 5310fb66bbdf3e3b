import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ChangefeedResponse } from '@themisdb/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeFakeTime, type FakeTime } from '../../../testing/fake-time.ts';
import { startTestServer, type TestServer } from '../../../testing/test-server.ts';

let server: TestServer;
let time: FakeTime;
const folder = mkdtempSync(join(tmpdir(), 'themis-changefeed-'));
beforeAll(async () => {
  time = makeFakeTime(folder);
  server = await startTestServer({}, time.env);
  for (const name of ['a', 'b']) await server.send('POST', '/collections', { json: { name } });
});
afterAll(async () => {
  await server.stop();
  rmSync(folder, { recursive: true });
});

async function feed(query: string, headers = {}): Promise<ChangefeedResponse> {
  const { status, json } = await server.send('GET', `/changefeed?${query}`, { headers });
  expect(status).toBe(200);
  return json as ChangefeedResponse;
}
const summarize = ({ changes }: ChangefeedResponse): string[] =>
  changes.map(
    ({ operation, collection, document }) =>
      `${operation} ${collection}/${String(document?.['_key'] ?? '?')}`,
  );
const now = async (): Promise<string> => (await feed('after=now')).next;

test('returns every change once and in order, in pages of any size', async () => {
  const start = await now();
  await server.send('PUT', '/entity/a%2F1', { json: { n: 1 } });
  await server.send('PATCH', '/entity/a%2F1', { json: { n: 2 } });
  await server.aql('FOR i IN 1..3 INSERT { _key: TO_STRING(i) } INTO b');
  await server.send('DELETE', '/entity/a%2F1');
  const expected = [
    'insert a/1',
    'update a/1',
    'insert b/1',
    'insert b/2',
    'insert b/3',
    'remove a/?',
  ];
  for (const limit of [1, 2, 4, 100]) {
    const seen: string[] = [];
    let after = start;
    for (;;) {
      const page = await feed(`after=${after}&limit=${limit}`);
      if (page.changes.length === 0) break;
      seen.push(...summarize(page));
      after = page.next;
    }
    expect(seen, `limit ${limit}`).toEqual(expected);
  }
});

test('a change carries the version it made and the one it replaced', async () => {
  const start = await now();
  const one = (await server.send('PUT', '/entity/a%2Fv', { json: { n: 1 } })).json;
  const two = (await server.send('PUT', '/entity/a%2Fv', { json: { n: 2 } })).json;
  const { changes } = await feed(`after=${start}`);
  expect(changes[0]).toMatchObject({ timestamp: one._rev, urn: one._urn, document: { n: 1 } });
  expect(changes[1]).toMatchObject({
    timestamp: two._rev,
    previous_rev: one._rev,
    document: { n: 2 },
  });
});

test('uncommitted changes are not reported', async () => {
  const start = await now();
  const { id } = (await server.send('POST', '/transaction/begin')).json;
  const headers = { 'x-themis-transaction': id as string };
  await server.send('PUT', '/entity/a%2Ft', { headers, json: {} });
  expect((await feed(`after=${start}`)).changes).toEqual([]);
  await server.send('POST', '/transaction/rollback', { headers });
  expect((await feed(`after=${start}`)).changes).toEqual([]);
});

test('one collection, one namespace', async () => {
  const start = await now();
  const other = { 'x-themis-namespace': 'other' };
  await server.send('POST', '/collections', { json: { name: 'a' }, headers: other });
  await server.send('PUT', '/entity/a%2Fx', { json: {}, headers: other });
  await server.send('PUT', '/entity/a%2Fy', { json: {} });
  await server.send('PUT', '/entity/b%2Fz', { json: {} });
  expect(summarize(await feed(`after=${start}&collection=b`))).toEqual(['insert b/z']);
  expect(summarize(await feed(`after=${start}`))).toEqual(['insert a/y', 'insert b/z']);
  expect(summarize(await feed(`after=${start}`, other))).toEqual(['insert a/x']);
});

test('a long poll ends with a change, or empty on timeout', async () => {
  const start = await now();
  const woken = feed(`after=${start}&wait_ms=20000`);
  await inFlight();
  await server.send('PUT', '/entity/a%2Fwake', { json: {} });
  expect(summarize(await woken)).toEqual(['insert a/wake']);

  const end = await now();
  const patient = feed(`after=${end}&wait_ms=20000`);
  await inFlight();
  // Changes in other namespaces or collections wake the poll, but are not reported.
  await server.send('PUT', '/entity/a%2Felse', {
    json: {},
    headers: { 'x-themis-namespace': 'other' },
  });
  await inFlight();
  time.advance(20_001);
  const response = await patient;
  expect(response.changes).toEqual([]);
  expect((await feed(`after=${response.next}`)).changes).toEqual([]);
});

test('many wait at once without a warning', async () => {
  const warnings: string[] = [];
  const warn = ({ message }: Error): void => void warnings.push(message);
  process.on('warning', warn);
  const start = await now();
  const waiting = Array.from({ length: 15 }, () => feed(`after=${start}&wait_ms=20000`));
  await inFlight(15);
  await server.send('PUT', '/entity/a%2Fwake', { json: {} });
  for (const each of waiting) expect((await each).changes).toHaveLength(1);
  process.off('warning', warn);
  expect(warnings).toEqual([]);
});

/** Waits until the server has `count` requests in flight besides the metrics request. */
async function inFlight(count = 1): Promise<void> {
  const pattern = new RegExp(`^themis_http_requests_in_flight ${count + 1}$`, 'm');
  await until(
    () => server.send('GET', '/metrics'),
    ({ text }) => pattern.test(text),
  );
}

test('a token ahead of the log is refused: it belongs to another database', async () => {
  const { status, json } = await server.send('GET', '/changefeed?after=9999999.0');
  expect(status).toBe(400);
  expect(json).toMatchObject({ error: { code: 'INVALID_FIELD', details: { path: ['after'] } } });
});

test('reports has_more even if no change on the page matches', async () => {
  const start = await now();
  await server.aql('FOR i IN 1..10001 INSERT {} INTO b');
  await server.send('PUT', '/entity/a/late', { json: {} });
  const first = await feed(`after=${start}&collection=a`);
  expect([first.changes, first.has_more]).toEqual([[], true]);
  const second = await feed(`after=${first.next}&collection=a`);
  expect([summarize(second), second.has_more]).toEqual([['insert a/late'], false]);
});

test('a change has its key and on request the previous row, and a removal keeps its key without history', async () => {
  const sql = async (query: string): Promise<void> =>
    expect((await server.send('POST', '/query/sql', { json: { query } })).status).toBe(200);
  const start = await now();
  await sql('CREATE TABLE stock (id int PRIMARY KEY, name text)');
  await sql("INSERT INTO stock VALUES (1, 'lamp')");
  await sql("UPDATE stock SET name = 'bulb'");
  await sql('DELETE FROM stock');
  const keys = { key: '1', primary_key: { id: 1 } };
  const { changes } = await feed(`after=${start}&previous=true`);
  expect(changes).toMatchObject([keys, keys, keys]);
  expect(changes.map(({ previous }) => previous?.['name'])).toEqual([undefined, 'lamp', 'bulb']);
  expect((await feed(`after=${start}`)).changes[2]).not.toHaveProperty('previous');
  await sql('DROP TABLE stock');
  expect((await feed(`after=${start}`)).changes[2]).toMatchObject({ operation: 'remove', ...keys });
});
