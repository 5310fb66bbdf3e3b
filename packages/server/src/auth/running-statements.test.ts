// A browser runs only a few statements at a time. See `StatementSlots`.
import { once } from 'node:events';
import { StatementSlots } from '@themisdb/database';
import { until } from '@themisdb/testing/until';
import type pg from 'pg';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';
import { startTestServer, type TestResponse, type TestServer } from '../testing/test-server.ts';

const patientMs = 120_000;
const password = 'correct horse';
const tokens = { eve: '', ann: '' };
const enter = vi.spyOn(StatementSlots.prototype, 'enter');
let server: TestServer;
let admin: pg.Client;
let sleepers = 0;

const headersOf = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });
const post = (path: string, json: object, more = {}): Promise<TestResponse> =>
  server.send('POST', path, { json, headers: { ...headersOf(tokens.eve), ...more } });
const sql = (query: string, more = {}): Promise<TestResponse> =>
  post('/query/sql', { query }, more);
const taken = (): number => (enter.mock.contexts[0] as StatementSlots).taken;

async function connect(): Promise<pg.Client> {
  const client = await connectSql(server.running.port, { user: 'token', password: tokens.eve });
  client.on('error', () => undefined);
  onTestFinished(() => void client.connection.stream.destroy());
  return client;
}

/** Sends a statement, and returns once it is waiting for a slot. */
async function queued<Result>(send: () => Promise<Result>): Promise<{ result: Promise<Result> }> {
  const before = enter.mock.results.length;
  const result = send();
  await until(() => enter.mock.results.slice(before).some(({ value }) => value !== undefined));
  return { result };
}

/** Takes Eve's only slot, until the returned connection is closed. */
async function occupy(): Promise<pg.Client> {
  const client = await connect();
  const text = `SELECT pg_sleep(100), ${++sleepers}`;
  void outcomeOf(client.query(text));
  const find = `SELECT FROM pg_stat_activity WHERE state = 'active' AND query = $1`;
  await until(async () => (await admin.query(find, [text])).rowCount);
  return client;
}

beforeAll(async () => {
  server = await startTestServer({
    'limits.passwordCost': 10,
    'limits.tokenConcurrencyMax': 1,
    'limits.tokenStatementMs': patientMs,
    'limits.tokenTransactionMs': patientMs,
    'limits.tokenIdleMs': patientMs,
    'limits.tokenLockWaitMs': patientMs,
  });
  const json = { name: 'root', password, grants: [{ role: 'admin', namespaces: ['*'] }] };
  await server.send('POST', '/api/admin/users', { json });
  admin = await connectSql(server.running.port, { user: 'root', password });
  await admin.query(`CREATE USER web; CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0);
    CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(n) FROM t); END';
    GRANT ALL ON t TO web`);
  for (const sub of ['eve', 'ann'] as const)
    tokens[sub] = (await admin.query(`SELECT themis_token('web', $1) AS t`, [{ sub }])).rows[0].t;
});

afterEach(() => void Object.assign(server.config.limits, { tokenStatementMs: patientMs }));

afterAll(async () => {
  await until(() => taken() === 0);
  await admin.end();
  await server.stop();
});

const requests: Record<string, () => Promise<TestResponse>> = {
  SQL: () => sql('SELECT total()'),
  'streamed SQL': () => sql('TABLE t', { accept: 'application/x-ndjson' }),
  AQL: () => post('/query/aql', { query: 'FOR r IN t RETURN r' }),
  GraphQL: () => post('/graphql', { query: '{ t { id } }' }),
  'an entity': () => server.send('GET', '/entity/t/1', { headers: headersOf(tokens.eve) }),
};

test.each(Object.entries(requests))('a request for %s waits for a slot', async (_, send) => {
  const running = await occupy();
  const { result } = await queued(send);
  expect((await sql('SELECT 1', headersOf(tokens.ann))).status).toBe(200);
  running.connection.stream.destroy();
  expect((await result).status).toBe(200);
  await until(() => taken() === 0);
});

test('a statement that has waited for too long is refused, and its connection goes on', async () => {
  const [running, client] = [await occupy(), await connect()];
  Object.assign(server.config.limits, { tokenStatementMs: 20 });
  const response = await sql('SELECT 1');
  expect([response.status, response.json.retryable]).toEqual([429, true]);
  // On a busy machine, the timeout of the statement can be due at the same time.
  expect(await outcomeOf(client.query('SELECT $1::int', [1]))).toMatch(/^(53000|57014)$/);
  Object.assign(server.config.limits, { tokenStatementMs: patientMs });
  running.connection.stream.destroy();
  expect(await outcomeOf(client.query('SELECT $1::int', [1]))).toBe('ok');
  await until(() => taken() === 0);
});

test('an error, a cancellation, a timeout or a disconnection leaves no slot behind', async () => {
  const [cancelled, gone] = [await connect(), await connect()];
  expect((await sql('SELECT 1 / 0')).status).toBe(400);
  const { pid } = (await cancelled.query('SELECT pg_backend_pid() AS pid')).rows[0];
  const running = await occupy();
  const { result } = await queued(() => outcomeOf(cancelled.query('SELECT 1')));
  await admin.query('SELECT pg_cancel_backend($1)', [pid]);
  expect(await result).toBe('57014');
  await queued(() => outcomeOf(gone.query('SELECT pg_sleep(100)')));
  gone.connection.stream.destroy();
  expect((await sql('SELECT 1', { 'x-request-timeout': '20' })).code).toBe('REQUEST_TIMEOUT');
  running.connection.stream.destroy();
  await until(() => taken() === 0);
});

test('a transaction of a connection does not wait behind a statement that needs its lock', async () => {
  const client = await connect();
  await client.query('BEGIN; UPDATE t SET n = 1');
  const { result } = await queued(() => sql('UPDATE t SET n = n + 1 RETURNING n'));
  await client.query('UPDATE t SET n = $1', [10]);
  await client.query('COMMIT');
  expect((await result).json.rows).toEqual([[11]]);
});

test('nor does a transaction over HTTP', async () => {
  const { id } = (await post('/transaction/begin', {})).json;
  const inside = { 'x-themis-transaction': id };
  await sql('SELECT FROM t FOR UPDATE', inside);
  const { result } = await queued(() => sql('UPDATE t SET n = n + 1 RETURNING n'));
  await sql('UPDATE t SET n = 20', inside);
  await post('/transaction/commit', { id });
  expect((await result).json.rows).toEqual([[21]]);
});

test('a transaction frees its slot when its client disconnects', async () => {
  const client = await connect();
  await client.query('BEGIN; UPDATE t SET n = 1');
  const { result } = await queued(() => sql('SELECT 1'));
  client.connection.stream.destroy();
  expect((await result).status).toBe(200);
});

test.each([
  ['/live', { subscribe: [{ id: 'a', query: 'SELECT n FROM t' }] }, 'text/event-stream'],
  [
    '/query/sql',
    { query: `SELECT repeat('x', 10000) FROM generate_series(1, 1e9::int)` },
    'application/x-ndjson',
  ],
])('a response of %s needs no slot while it waits', async (path, json, accept) => {
  const headers = { ...headersOf(tokens.eve), accept };
  const response = await server.open('POST', path, { json, headers });
  expect(response.statusCode).toBe(200);
  await once(response, 'readable');
  expect((await sql('SELECT 1')).status).toBe(200);
  response.destroy();
  await until(() => taken() === 0);
});
