import { Prng } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { freePorts } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import {
  connectSql,
  int32,
  message,
  bind,
  execute,
  parse,
  query,
  sync,
  outcomeOf,
  RawClient,
} from '../testing/postgres-client.ts';
import { startTestServer, testClient, type TestServer } from '../testing/test-server.ts';

let server: TestServer;
let port: number;

beforeAll(async () => {
  server = await startTestServer();
  port = server.running.port;
});
afterAll(() => server.stop());

/** Runs each query, and returns its responses without the row description as one line. */
async function script(...queries: readonly string[]): Promise<string[]> {
  const client = await RawClient.loggedIn(port);
  const lines: string[] = [];
  for (const text of queries)
    lines.push(
      (await client.exchange(query(text))).filter((response) => response !== 'T').join(', '),
    );
  client.socket.destroy();
  return lines;
}

test('node-postgres runs queries with parameters in text and binary, beside HTTP', async () => {
  const client = await connectSql(port, { options: '-c TimeZone=Europe/Berlin' });
  const first = async (text: string, ...values: unknown[]): Promise<unknown> =>
    (await client.query<unknown[]>({ text, values, rowMode: 'array' })).rows[0]![0];
  expect(await first('select $1::int4', 7)).toBe(7);
  expect(await first('select $1::bytea', Buffer.of(0, 255))).toEqual(Buffer.of(0, 255));
  expect(await first('select $1::timestamptz::text', '2026-07-01 10:00Z')).toBe(
    '2026-07-01 12:00:00+02',
  );
  expect(await outcomeOf(first('select $1::int4', 'x'))).toBe('22P02');
  await expect(client.query(`select 'ä' from from`)).rejects.toMatchObject({
    code: '42601',
    position: '17',
  });
  expect((await server.send('GET', '/livez')).status).toBe(200);
  await client.end();
});

test('errors name the routines by which drivers know to prepare a statement again', async () => {
  const [client, other] = await Promise.all([connectSql(port), connectSql(port)]);
  await other.query('create table migrated (a text)');
  const select = { name: 'select', text: 'select * from migrated' };
  const insert = { name: 'insert', text: 'insert into migrated values ($1)', values: ['1'] };
  for (const statement of [select, insert]) await client.query(statement);
  await other.query('alter table migrated alter a type int using a::int');
  await expect(client.query(select)).rejects.toMatchObject({
    code: '0A000',
    routine: 'RevalidateCachedQuery',
  });
  await expect(client.query(insert)).rejects.toMatchObject({
    code: '42804',
    routine: 'transformAssignedExpr',
  });
  await client.query('deallocate all');
  await expect(client.query(select)).rejects.toMatchObject({
    code: '26000',
    routine: 'FetchPreparedStatement',
  });
  for (const statement of [select, insert])
    await client.query({ ...statement, name: `${statement.name} again` });
  await Promise.all([client.end(), other.end()]);
});

test('a temporary table belongs to its session, and ends with it', async () => {
  const [own, other] = await Promise.all([connectSql(port), connectSql(port)]);
  await other.query('create table shadowed as select 1 as a');
  await own.query('create temp table shadowed as select 2 as a');
  await own.query('create temp table emptied (a int) on commit delete rows');
  await own.query('insert into emptied values (1)');
  expect((await own.query('table emptied')).rows).toEqual([]);
  expect((await own.query('table shadowed')).rows).toEqual([{ a: 2 }]);
  expect((await other.query('table shadowed')).rows).toEqual([{ a: 1 }]);
  expect((await other.query("select from pg_class where relpersistence = 't'")).rowCount).toBe(0);
  expect((await server.send('GET', '/collections')).text).not.toContain('emptied');
  await own.query('discard temp');
  expect((await own.query('table shadowed')).rows).toEqual([{ a: 1 }]);

  await own.query('create temp table last (id serial)');
  const { rows } = await own.query<{ name: string }>(
    'select pg_my_temp_schema()::regnamespace as name',
  );
  const read = async (): Promise<number> =>
    (await server.send('GET', `/collections/${rows[0]!.name}-last`)).status;
  expect(await read()).toBe(403);
  await Promise.all([own.end(), other.end()]);
  await vi.waitFor(async () => expect(await read()).toBe(404), { timeout: 60_000 });
});

test('a prepared statement follows the search path and the labels of an enum', async () => {
  const client = await connectSql(port);
  await client.query(
    "create schema one; create type level as enum ('low'); create table one.t (a level)",
  );
  await client.query('create schema two; create table two.t (a level); set search_path = one');
  const insert = { name: 'insert', text: 'insert into t values ($1)' };
  await client.query({ ...insert, values: ['low'] });
  await client.query("alter type public.level add value 'high'; set search_path = two");
  await client.query({ ...insert, values: ['high'] });
  expect((await client.query('select * from one.t union all table t order by 1')).rows).toEqual([
    { a: 'low' },
    { a: 'high' },
  ]);
  expect((await client.query('table t')).rows).toEqual([{ a: 'high' }]);
  await client.end();
});

test('a simple query stops at its first error, and an empty one has its own response', async () => {
  expect(await script(`select 1; select 'x'::int4; select 3`, ' ', 'select $1')).toEqual([
    'D 1, C SELECT 1, E 22P02, Z I',
    'I, Z I',
    'E 42P02, Z I',
  ]);
});

test('settings follow their transaction, and changes are reported', async () => {
  expect(
    await script(
      `set timezone = 'asia/tokyo'`,
      `begin; set application_name = a; set local timezone = -7; savepoint s; set my.flag = 1; rollback to s`,
      'show my.flag; show my.other',
      'show timezone',
      'commit',
      `set statement_timeout = 120000; show statement_timeout; set server_version = 1`,
      'show statement_timeout',
      'discard all',
      `set datestyle = 'German'`,
    ),
  ).toEqual([
    'C SET, S TimeZone=Asia/Tokyo, Z I',
    'C BEGIN, C SET, C SET, C SAVEPOINT, C SET, C ROLLBACK, S application_name=a, S TimeZone=<-07>+07, Z T',
    'D , C SHOW, E 42704, Z E',
    'E 25P02, Z E',
    'C ROLLBACK, S application_name=, S TimeZone=Asia/Tokyo, Z I',
    'C SET, D 2min, C SHOW, E 55P02, Z I',
    'D 0, C SHOW, Z I',
    'C DISCARD ALL, S TimeZone=UTC, Z I',
    'E 0A000, Z I',
  ]);
});

test('the isolation level is reported as it runs, and is fixed by the first query', async () => {
  expect(
    await script(
      'begin isolation level read committed; show transaction_isolation',
      'set transaction isolation level serializable; select 1; commit and chain; show transaction_isolation',
      'select 1; set transaction isolation level repeatable read',
      'rollback; commit',
    ),
  ).toEqual([
    'C BEGIN, D read committed, C SHOW, Z T',
    'C SET, D 1, C SELECT 1, C COMMIT, D serializable, C SHOW, Z T',
    'D 1, C SELECT 1, E 25001, Z E',
    'C ROLLBACK, N 25P01, C COMMIT, Z I',
  ]);
});

test('cursors end with their transaction unless they are held, and statements can be prepared in SQL', async () => {
  const series = 'for select generate_series(1, 4)';
  expect(
    await script(
      `declare c cursor ${series}`,
      `begin; declare c cursor ${series}; declare h cursor with hold ${series}; fetch 2 c; move 1 h; commit`,
      'fetch c',
      'fetch all h; close h',
      `prepare p(int) as select $1; execute p('5'); deallocate p; execute p(1)`,
    ),
  ).toEqual([
    'E 25P01, Z I',
    'C BEGIN, C DECLARE CURSOR, C DECLARE CURSOR, D 1, D 2, C FETCH 2, C MOVE 1, C COMMIT, Z I',
    'E 34000, Z I',
    'D 2, D 3, D 4, C FETCH 3, C CLOSE CURSOR, Z I',
    'C PREPARE, D 5, C SELECT 1, C DEALLOCATE, E 26000, Z I',
  ]);
});

test('a portal with a row limit runs no volatile function for the rows that are not fetched', async () => {
  const client = await RawClient.loggedIn(port);
  await client.exchange(query('create temp sequence drawn'));
  const draw = parse(`select nextval('drawn') from generate_series(1, 100)`);
  await client.exchange(draw, bind(), execute('', 2), sync);
  expect(await client.exchange(query(`select currval('drawn')`))).toContain('D 2');
  client.socket.destroy();
});

test('the extended protocol describes, suspends portals, and skips to Sync after an error', async () => {
  const client = await RawClient.loggedIn(port);
  const series = parse('select generate_series(1, 3)', 's');
  expect(
    await client.exchange(
      series,
      message('D', 'Ss'),
      bind('p', 's'),
      execute('p', 2),
      execute('p', 2),
      sync,
    ),
  ).toEqual(['1', 't', 'T', '2', 'D 1', 'D 2', 's', 'D 3', 'C SELECT 1', 'Z I']);
  expect(await client.exchange(execute('p'), bind('', 's'), execute(), sync)).toEqual([
    'E 34000',
    'Z I',
  ]);
  expect(await client.exchange(series, sync)).toEqual(['E 42P05', 'Z I']);
  expect(await client.exchange(parse('select 1; select 2'), sync)).toEqual(['E 42601', 'Z I']);
  expect(await client.exchange(parse(''), bind(), message('D', 'P'), execute(), sync)).toEqual([
    '1',
    '2',
    'n',
    'I',
    'Z I',
  ]);
  const binary = message('B', '', '', 1, 1, 1, int32(4), int32(0x41424344), 1, 1);
  expect(await client.exchange(parse('select $1::int4'), binary, execute(), bind(), sync)).toEqual([
    '1',
    '2',
    'D ABCD',
    'C SELECT 1',
    'E 08P01',
    'Z I',
  ]);
  client.socket.destroy();
});

test('bad input gets its SQLSTATE', async () => {
  const before = (bytes: Buffer): Promise<string[]> => new RawClient(port).exchange(bytes);
  const after = async (...messages: Buffer[]): Promise<string[]> => {
    const client = await RawClient.loggedIn(port);
    return client.exchange(...messages).finally(() => client.socket.destroy());
  };
  expect(await before(int32(20_000))).toEqual(['E 08P01', 'closed']);
  expect(await before(message('', 2, 0))).toEqual(['E 0A000', 'closed']);
  expect(await before(message('', 3, 0, ''))).toEqual(['E 28000', 'closed']);
  expect(await before(message('', 3, 0, 'user', 'a', 'database', '_system', ''))).toEqual([
    'R',
    'E 3D000',
    'closed',
  ]);
  expect(await after(Buffer.from('Q'), int32(2 ** 31 - 1))).toEqual(['E 08P01', 'closed']);
  expect(await after(message('?'))).toEqual(['E 08P01', 'closed']);
  expect(await after(message('Q', Buffer.of(0xc3, 0x28, 0)))).toEqual(['E 22021', 'Z I']);
});

test('a message above the limit is refused, and its session goes on', async () => {
  const client = await connectSql(port);
  const long = 'x'.repeat(20_000_000);
  await expect(client.query('SELECT length($1::text)', [long])).rejects.toMatchObject({
    code: '54000',
    hint: expect.stringContaining('limits.bodyBytesMax'),
  });
  await client.query('BEGIN');
  expect(await outcomeOf(client.query(`SELECT '${long}'`))).toBe('54000');
  expect(await outcomeOf(client.query('SELECT 1'))).toBe('25P02');
  await client.query('ROLLBACK');
  expect((await client.query('SELECT 1 AS n')).rows).toEqual([{ n: 1 }]);
  await client.end();
});

test('random messages never cause an internal error', async () => {
  const random = new Prng(1);
  const client = await RawClient.loggedIn(port);
  for (let round = 0; round < 300; round++) {
    const valid = random.pick([
      parse('select $1::int4'),
      bind(),
      execute(),
      message('D', 'S'),
      message('C', 'P'),
    ]);
    const body = valid
      .subarray(5, 5 + random.below(valid.length))
      .map((byte) => (random.chance(0.2) ? random.below(256) : byte));
    const responses = await client.exchange(message(String.fromCharCode(valid[0]!), body), sync);
    expect(responses.join()).toMatch(/^(?!.*XX000).*Z I$/);
  }
  client.socket.destroy();
});

test('a client that vanishes or stops reading frees its transaction', longTest, async () => {
  const small = await startTestServer({
    'limits-transactions-max': 1,
    'limits-receive-timeout-ms': 300,
  });
  const other = await connectSql(small.running.port);
  const attempt = (): Promise<string> =>
    outcomeOf(other.query('rollback; begin isolation level serializable; select 1; rollback'));
  for (const vanishes of [true, false]) {
    const client = await RawClient.loggedIn(small.running.port);
    await client.exchange(query('begin isolation level serializable; select 1'));
    expect(await attempt()).toBe('53000');
    if (vanishes) client.socket.resetAndDestroy();
    else client.socket.write(query(`select repeat('x', 20000000)`));
    await expect.poll(attempt, { timeout: 120_000 }).toBe('ok');
    client.socket.destroy();
  }
  await small.stop();
});

test('sql.port serves only PostgreSQL clients, and a shutdown waits for open transactions only', async () => {
  const [sqlPort] = (await freePorts(1)) as [number];
  const { running } = await startTestServer({ 'sql-port': sqlPort });
  await expect(testClient(`http://127.0.0.1:${sqlPort}`).send('GET', '/livez')).rejects.toThrow(
    /hang up|ECONNRESET/,
  );
  const [idle, busy] = [await RawClient.loggedIn(sqlPort), await RawClient.loggedIn(running.port)];
  await busy.exchange(query('begin'));
  const stopping = running.stop({ graceMs: 600_000 });
  expect(await idle.exchange()).toEqual(['E 57P01', 'closed']);
  expect(await busy.exchange(query('select 1; commit'))).toEqual([
    'T',
    'D 1',
    'C SELECT 1',
    'C COMMIT',
    'Z I',
  ]);
  expect(await busy.exchange()).toEqual(['E 57P01', 'closed']);
  await stopping;
});
