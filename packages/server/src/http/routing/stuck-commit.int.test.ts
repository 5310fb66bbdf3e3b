import { mkdtempSync, rmSync } from 'node:fs';
import { request, type ClientRequest } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { until } from '@themisdb/testing/until';
import { makeFakeTime, type FakeTime } from '../../testing/fake-time.ts';
import { StuckDisk } from '../../testing/stuck-disk.ts';
import {
  readResponse,
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../testing/test-server.ts';

// Tests a complete node with RocksDB and a real log, on a disk whose syncs hang.

let data: string;
let time: FakeTime;
let disk: StuckDisk;
let server: TestServer;

beforeEach(async () => {
  data = mkdtempSync(join(tmpdir(), 'themis-stuck-'));
  time = makeFakeTime(data);
  disk = new StuckDisk(time.env.disk);
  server = await startTestServer({ engine: 'rocksdb', data }, { ...time.env, disk: disk.disk });
  await server.send('POST', '/collections', { json: { name: 'c' } });
});
afterEach(async () => {
  disk.release();
  await server.stop().catch(() => undefined);
  rmSync(data, { recursive: true });
});

const headers = { 'x-request-timeout': '1000' };
const put = (key: string, n: number, more = {}): Promise<TestResponse> =>
  server.send('PUT', `/entity/c%2F${key}`, { json: { n }, headers: { ...headers, ...more } });

/** Waits until `count` requests are in flight besides the metrics request. */
async function inFlight(count: number): Promise<void> {
  const line = `themis_http_requests_in_flight ${count + 1}\n`;
  await until(
    () => server.send('GET', '/metrics'),
    ({ text }) => text.includes(line),
  );
  await pause();
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 20));
}

/** Advances time until the requests finish, and returns their error codes. */
async function codesOf(asked: readonly Promise<TestResponse>[]): Promise<unknown[]> {
  await inFlight(asked.length);
  return (await whileTimePasses(Promise.all(asked))).map(({ code }) => code);
}

/** Advances the clock until `work` settles, by at most 100 seconds. */
async function whileTimePasses<Result>(work: Promise<Result>): Promise<Result> {
  let isOver = false;
  const ended = work.finally(() => (isOver = true));
  ended.catch(() => undefined);
  for (let n = 0; n < 100 && !isOver; n++) {
    time.advance(1000);
    await pause();
  }
  if (!isOver) throw new Error('it did not end in its time');
  return ended;
}

test('a request that waits for another commit times out without any effect', async () => {
  disk.stick();
  const held = disk.held();
  const first = put('a', 1);
  await held;
  expect(await codesOf([first, put('a', 2)])).toEqual(['UNKNOWN_OUTCOME', 'REQUEST_TIMEOUT']);
  disk.release();
  expect((await put('b', 1)).status).toBe(201);
  expect((await server.send('GET', '/entity/c%2Fa')).json.n).toBe(1);
});

test('a retry with the key of a stuck commit has an unknown outcome and is retryable', async () => {
  disk.stick();
  const keyed = { 'idempotency-key': 'k' };
  const held = disk.held();
  const first = put('a', 1, keyed);
  await held;
  const second = put('a', 1, keyed);
  expect(await codesOf([first, second])).toEqual(['UNKNOWN_OUTCOME', 'UNKNOWN_OUTCOME']);
  expect((await second).json.retryable).toBe(true);
  disk.release();
  const third = await put('a', 1, keyed);
  expect([third.status, third.headers['idempotency-replayed']]).toEqual([201, 'true']);
});

test('catalog changes and imports time out', async () => {
  disk.stick();
  const json = { fields: ['n'] };
  const lines = { 'content-type': 'application/x-ndjson', ...headers };
  const asked = [
    server.send('POST', '/collections', { json: { name: 'd' }, headers }),
    server.send('PATCH', '/collections/c', { json: { schema: null }, headers }),
    server.send('POST', '/collections/c/indexes', { json, headers }),
    server.send('POST', '/collections/c/import', { body: '{"n":1}\n', headers: lines }),
  ];
  expect(await codesOf(asked)).toEqual(Array(asked.length).fill('UNKNOWN_OUTCOME'));
});

test('a change whose audit entry cannot be written times out without any effect', async () => {
  await put('a', 1);
  disk.stick();
  const asked = [
    server.send('PUT', '/collections/c/truncate', { headers }),
    server.send('DELETE', '/collections/c', { headers }),
  ];
  expect(await codesOf(asked)).toEqual(['REQUEST_TIMEOUT', 'REQUEST_TIMEOUT']);
  disk.release();
  expect((await put('a', 2)).status).toBe(200);
});

test('an import has a timeout per commit, but none overall', longTest, async () => {
  disk.stick();
  const type = { 'content-type': 'application/x-ndjson' };
  const body = '{"n":1}\n';
  const held = disk.held();
  const importing = server.send('POST', '/collections/c/import', { body, headers: type });
  await held;
  time.advance(299_000);
  await inFlight(1);
  time.advance(2_000);
  expect((await importing).code).toBe('UNKNOWN_OUTCOME');
});

const committed = {
  code: 'UNKNOWN_OUTCOME',
  details: { committed: { line: 8000, created: 8000 } },
};

/** Starts an import that sends enough data for one commit, waits for that commit, and then stalls. */
async function pausedImport(more = {}): Promise<{
  readonly outgoing: ClientRequest;
  readonly passedMs: number;
  readonly response: Promise<TestResponse>;
}> {
  const outgoing = request(`${server.url}/collections/c/import`, {
    method: 'POST',
    headers: { 'content-type': 'application/x-ndjson', ...more },
    agent: false,
  });
  const response = new Promise<TestResponse>((resolve, reject) => {
    outgoing.on('response', (message) => resolve(readResponse(message)));
    outgoing.on('error', reject);
  });
  outgoing.write('{"n":1}\n'.repeat(9000));
  await inFlight(1);
  let passedMs = 0;
  const countLater = async (): Promise<number> => {
    // The lines wait a second for others.
    time.advance(200);
    passedMs += 200;
    await pause();
    return (await server.send('GET', '/collections/c?count=exact')).json.count;
  };
  await until(countLater, (count) => count === 8000, { pauseMs: 0 });
  await pause();
  return { outgoing, response, passedMs };
}

test(
  'an import waits for a paused client indefinitely, unless the client set a timeout',
  longTest,
  async () => {
    const { outgoing, response } = await pausedImport();
    time.advance(1_000_000);
    outgoing.end('{"n":1}\n');
    expect((await response).json).toMatchObject({ created: 9001 });
  },
);

test(
  'an import ends at the timeout of the client, even while the client pauses',
  longTest,
  async () => {
    const { response, passedMs } = await pausedImport({ 'x-request-timeout': '400000' });
    time.advance(399_000 - passedMs);
    await inFlight(1);
    time.advance(2_000);
    expect((await response).json.error).toMatchObject(committed);
  },
);

test('an import with a stuck commit reports what was committed before', longTest, async () => {
  const { outgoing, response } = await pausedImport();
  disk.stick();
  const held = disk.held();
  outgoing.end('{"n":1}\n');
  await held;
  time.advance(301_000);
  expect((await response).json.error).toMatchObject(committed);
});

test('a transaction’s state is unknown until its commit completes', async () => {
  const { json } = await server.send('POST', '/transaction/begin');
  const inIt = { 'x-themis-transaction': json.id as string };
  const post = (what: string, more = {}): Promise<TestResponse> =>
    server.send('POST', `/transaction/${what}`, { headers: { ...headers, ...inIt, ...more } });
  const state = async (): Promise<unknown> =>
    (await server.send('GET', `/transaction/${json.id}`)).json.state;
  await put('a', 1, inIt);
  expect(await state()).toBe('open');
  disk.stick();
  const unknown = 'UNKNOWN_OUTCOME';
  const held = disk.held();
  const commit = post('commit');
  await held;
  expect(await codesOf([commit])).toEqual([unknown]);
  expect(await state()).toBe('unknown');
  expect((await post('rollback')).code).toBe(unknown);
  const again = [post('commit'), post('commit', { 'idempotency-key': 'k' }), put('a', 2, inIt)];
  expect(await codesOf(again)).toEqual([unknown, unknown, unknown]);
  disk.release();
  await put('b', 1);
  await until(state, (seen) => seen === 'committed');
  expect((await post('commit')).code).toBe('TRANSACTION_ENDED');
});

test('a shutdown does not wait for the deadline of a request with a stuck commit', async () => {
  disk.stick();
  const held = disk.held();
  const cut = server.send('PUT', '/entity/c%2Fa', { json: {} }).catch(() => undefined);
  await held;
  const stopped = server.running.stop({ graceMs: 100 });
  const told = stopped.catch((error: { code: unknown }) => error.code);
  expect(await whileTimePasses(told)).toBe('STORE_FAILED');
  await cut;
});

test('a slow shutdown succeeds once the disk resumes', async () => {
  disk.stick();
  const held = disk.held();
  const cut = server.send('PUT', '/entity/c%2Fa', { json: {} }).catch(() => undefined);
  await held;
  const stopped = server.running.stop({ graceMs: 100 });
  const told = stopped.then(
    () => 'stopped',
    (error: { code: unknown }) => error.code,
  );
  await whileTimePasses(cut);
  for (let n = 0; n < 30; n++) {
    await pause();
    time.advance(1000);
  }
  disk.release();
  expect(await told).toBe('stopped');
});
