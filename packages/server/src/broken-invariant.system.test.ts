import { SharedStateError } from '@themisdb/base/shared-state';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, InvariantError, silentLog } from '@themisdb/base';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { makeConfig } from './config/config.ts';
import { bugExitCode } from './node/bug-exit.ts';
import { brokenInvariant } from './requests/broken-invariant.ts';
import { startServer } from './server.ts';
import { startServerProcess } from './testing/server-process.ts';
import { testClient } from './testing/test-server.ts';
import { open } from './embedded/open.ts';
import { connectSql, outcomeOf } from './testing/postgres-client.ts';

const folder = mkdtempSync(join(tmpdir(), 'themis-broken-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('a broken invariant of shared state is logged, returns an error and exits the process', async () => {
  const server = await startServerProcess(folder);
  await server.send('POST', '/collections', { json: { name: 'c' } });
  expect((await server.send('PUT', '/entity/c/kept', { json: {} })).status).toBe(201);
  const response = await server.send('PUT', '/entity/c/x', { json: { broken: true } });
  expect([response.status, response.code]).toEqual([500, 'INTERNAL']);
  expect(response.text).not.toContain('ever broken');
  expect(await server.ended).toBe(bugExitCode);
  const told = server.log().at(-1);
  expect(told).toMatchObject({ level: 'error', requestId: response.json.request_id });
  expect(told?.error).toContain('SharedStateError: no document is ever broken');

  const database = await open(folder);
  expect(await database.collection('c').get('kept')).toMatchObject({ _key: 'kept' });
  expect(await database.collection('c').count()).toBe(1);
  await database.close();
});

test("a mistake ends only its request, while another client's transactions all succeed", async () => {
  const server = await startServerProcess(join(folder, 'planted'), { 'memory-bytes': '640MiB' });
  onTestFinished(() => server.kill('SIGKILL'));
  const port = Number(new URL(server.url).port);
  const careless = await connectSql(port);
  const other = await connectSql(port);
  await other.query(
    'CREATE TABLE t (s text PRIMARY KEY, n int); INSERT INTO t SELECT g, 0 FROM generate_series(1, 300) g',
  );
  const increment = "BEGIN; UPDATE t SET n = n + 1 WHERE s = '1'";
  const load = { commits: 0, isOver: false };
  const loading = (async () => {
    for (; !load.isOver; load.commits++) await other.query(`${increment}; COMMIT`);
  })();

  for (const name of ['assertion', 'exception']) {
    const query = `DO $$BEGIN PERFORM planted('${name}'); EXCEPTION WHEN OTHERS THEN END$$`;
    expect(await outcomeOf(careless.query(`${increment}; SAVEPOINT s; ${query}`))).toBe('XX000');
    expect(await outcomeOf(careless.query('ROLLBACK TO s; SELECT'))).not.toBe('ok');
    await careless.query('ROLLBACK');
    expect((await server.send('POST', '/query/sql', { json: { query } })).code).toBe('INTERNAL');
  }
  for (const [name, next] of Object.entries({
    timer: 'SET statement_timeout = 10; SELECT pg_sleep(1000)',
    event: "SELECT 'the event'",
    rejection: 'SELECT pg_sleep(1000)',
  })) {
    const owner = await connectSql(port);
    owner.on('error', () => undefined);
    await owner.query('SET application_name = careless; LISTEN news');
    await owner.query(`${increment}; SELECT pg_advisory_lock(1), planted('${name}')`);
    const outcome = outcomeOf(owner.query(next));
    if (name === 'rejection') await careless.query('NOTIFY news');
    expect(await outcome, name).not.toBe('ok');
    // This waits until the locks of the failed connection are free.
    await careless.query(`${increment}; SELECT pg_advisory_xact_lock(1); ROLLBACK`);
  }
  const slice = "split_part(repeat('x', 20) || ',' || repeat('y', 9000000) || g, ',', 1)";
  for (const [text, outcome] of Object.entries({
    "SELECT planted('unowned')": 'ok',
    "DO $$BEGIN PERFORM set_config('role', 'a' || repeat('😀', 50), true); EXCEPTION WHEN OTHERS THEN PERFORM FROM t WHERE s = SQLERRM; END$$":
      'ok',
    [String.raw`SELECT 'a' || repeat(U&'\0301\0316', 500000) < 'a' COLLATE "en-x-icu"`]: '54000',
    'SELECT cardinality(array_agg(planted(g::text))) FROM generate_series(1, 10000) g': '53200',
    [`SELECT cardinality(array_agg(${slice})) FROM generate_series(1, 1000) g`]: '53200',
    [`DO $$DECLARE a text[]; BEGIN FOR g IN 1..1000 LOOP a[g] := ${slice}; END LOOP; END$$`]:
      '53200',
  }))
    expect(await outcomeOf(careless.query(text)), text).toBe(outcome);

  load.isOver = true;
  await loading;
  expect((await other.query("SELECT n FROM t WHERE s = '1'")).rows).toEqual([{ n: load.commits }]);
  expect((await server.send('GET', '/metrics')).text).toContain('\nthemis_bugs_total 8\n');
  expect(server.log().filter(({ error }) => error?.includes('planted'))).toHaveLength(8);
  await outcomeOf(careless.query("SELECT planted('shared timer')"));
  expect(await server.ended).toBe(bugExitCode);
});

const broken = (): never => {
  assert(false, 'a bug');
  throw new Error('never');
};

test('open() rejects instead, and leaves the decision to the embedding process', async () => {
  const database = await open(folder, {
    engine: 'memory',
    rules: () => [{ kind: 'checks', prepare: broken }],
  });
  const collection = await database.createCollection({ name: 'c' });
  await expect(collection.put('x', {})).rejects.toBeInstanceOf(InvariantError);
  await expect(database.query('INSERT {} INTO c').all()).rejects.toBeInstanceOf(InvariantError);
  expect(await database.query('RETURN 1').all()).toEqual([1]);
  await database.close();
});

test.each<[string, string, string, object]>([
  ['an entity', 'PUT', '/entity/c/x', {}],
  ['one of a batch', 'POST', '/batch/put', { items: [{ ref: 'c/y', entity: {} }] }],
  ['all of a batch', 'POST', '/batch/put', { items: [{ ref: 'c/y', entity: {} }], atomic: true }],
  ['a query', 'POST', '/query/aql', { query: 'INSERT {} INTO c' }],
])(
  'written as %s, it is not reported as an item error, and reaches the bug handler',
  async (...given) => {
    const [, method, path, json] = given;
    const met: unknown[] = [];
    const server = await startServer(makeConfig({ port: 0, engine: 'memory' }), {
      log: silentLog,
      rules: () => [{ kind: 'checks', prepare: broken }],
      onBug: (error) => met.push(error),
    });
    const client = testClient(server.url);
    await client.send('POST', '/collections', { json: { name: 'c' } });
    expect((await client.send(method, path, { json })).code).toBe('INTERNAL');
    await server.stop();
    expect(met).toMatchObject([{ message: 'a bug' }]);
  },
);

test('a broken invariant is recognized inside wrapping errors, and other errors are not', () => {
  const error = new SharedStateError('x');
  expect(brokenInvariant(new Error('a', { cause: new Error('b', { cause: error }) }))).toBe(error);
  const loop = new Error('loop');
  loop.cause = loop;
  for (const other of [
    loop,
    new InvariantError('x'),
    new TypeError('x'),
    undefined,
    'InvariantError',
  ]) {
    expect(brokenInvariant(other)).toBeUndefined();
  }
});
