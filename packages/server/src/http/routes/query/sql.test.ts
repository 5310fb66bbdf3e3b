import { afterAll, beforeAll, expect, test } from 'vitest';
import { toHex } from '@themisdb/base';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;

function sql(
  query: string,
  params?: unknown[],
  headers: Record<string, string> = {},
): Promise<TestResponse> {
  return server.send('POST', '/query/sql', { json: { query, params }, headers });
}

beforeAll(async () => {
  server = await startTestServer();
  expect((await sql('create table items (id int primary key, n int)')).json.command_tag).toBe(
    'CREATE TABLE',
  );
});
afterAll(() => server.stop());

test('values keep their JSON form on the way in and out', async () => {
  const values = [
    true,
    '1.50',
    '00ff',
    '2026-01-31T12:00:00.000000Z',
    [1, null],
    { a: ['b'] },
    7,
    [0.1, 2],
    null,
  ];
  const typeNames = [
    'boolean',
    'numeric',
    'bytea',
    'timestamp with time zone',
    'integer[]',
    'jsonb',
    'jsonb',
    'vector',
    'date',
  ];
  const { json } = await sql(
    `select ${typeNames.map((type, i) => `$${i + 1}::${type} as c`).join()}`,
    values,
  );
  expect(json.rows).toEqual([values]);
  expect(json.columns).toEqual(typeNames.map((type) => ({ name: 'c', type })));
});

test.each([
  ['', 400, '42601'],
  ['select $1::int', 400, '42P02'],
  ['select 1 / 0', 400, '22012'],
  ['insert into items values (1), (1)', 409, '23505'],
  ['begin', 501, '0A000'],
])('%j is refused', async (query, status, sqlstate) => {
  expect(await sql(query)).toMatchObject({ status, json: { error: { details: { sqlstate } } } });
});

test('each type has one form in SQL, AQL and parameters', async () => {
  const samples = Object.entries({
    'numeric(8,2)': '1.5',
    'numeric(20,2)': '1.5',
    numeric: '1.50',
    'numeric(8,2)[]': '{1.5}',
    price: '1.5',
    float4: '0.1',
    float8: '-Infinity',
    oid: '5',
    timestamptz: '2020-01-01 10:00:00.5+01',
    timestamp: '12345-01-01',
    date: '0044-03-15 BC',
    time: '10:00:00.5',
    timetz: '10:00+01',
    interval: '1 day -2 hours',
    'interval[]': '{1 day,NULL}',
    'int[]': '{{1,2},{3,4}}',
    bytea: 'a',
    'char(3)': 'a',
    json: '{"a":1.50}',
    sale: '(1.5,2020-01-01)',
    'vector(2)': '[0.1,2]',
    hstore: 'a=>b',
    geography: 'POINT(1 2)',
    'geometry[]': '{POINT(1 2):SRID=4326;POINT(1 2)}',
  });
  const { database } = server.running;
  await database.sql(`create domain price as numeric(5,2); create type sale as (n price, at timestamptz);
    create table forms (${samples.map(([type], i) => `c${i} ${type}`).join()});
    insert into forms values (${samples.map(([, text]) => `'${text}'`).join()})`);
  const inAql = () =>
    database.query(`FOR f IN forms RETURN [${samples.map((_, i) => `f.c${i}`).join()}]`).all();
  const [row] = await inAql();
  const { rows } = await database.sql(
    `insert into forms values (${samples.map((_, i) => `$${i + 1}`).join()}) returning *`,
    (row as string[]).map((value, i) =>
      samples[i]![0] === 'bytea' ? Buffer.from(value, 'hex') : value,
    ),
  );
  const inHex = (value: unknown) => (value instanceof Uint8Array ? toHex(value) : value);
  const returned = Object.values(rows[0]!).map(inHex);
  await sql(`insert into forms values (${samples.map((_, i) => `$${i + 1}`).join()})`, returned);
  expect([...(await sql('table forms')).json.rows, returned]).toEqual([row, row, row, row]);
  const json = { query: 'select c0, c13 from forms limit 1', notation: 'sql' };
  expect((await server.send('POST', '/query/sql', { json })).json.rows).toEqual([
    ['1.50', '1 day -02:00:00'],
  ]);
});

test.each([
  ['numeric', '12345678901234567.891', '12345678901234567.891'],
  ['numeric', '1.00000000000000000001', '1.00000000000000000001'],
  ['numeric', '1180591620717411303424', '1180591620717411303424'],
  ['numeric[]', '[[19.90], [2]]', '{{19.90},{2}}'],
  ['jsonb', '{"p": [19.90, "\\u0001"]}', '{"p": [19.90, "\\u0001"]}'],
  ['bigint', '9007199254740993.0', '9007199254740993'],
  ['int[]', '[1.0, 1e3]', '{1,1000}'],
  ['vector', '[0.10000000000000001, 2.0]', '[0.1,2]'],
])('the %s %s keeps its digits', async (type, json, text) => {
  const fields = `"query": "select $1::${type}::text as v", "params": [${json}]`;
  const post = async (path: string, body: string) =>
    (await server.send('POST', path, { body, headers: { 'content-type': 'application/json' } }))
      .json.rows;
  expect(await post('/query/sql', `{${fields}}`)).toEqual([[text]]);
  expect(await post('/v1/execute', `{${fields}, "shard_key": "k"}`)).toEqual([{ v: text }]);
});

test('a request can declare the types of its parameters', async () => {
  const run = async (query: string, params: unknown[], types: string[]) => {
    const { json } = await server.send('POST', '/query/sql', { json: { query, params, types } });
    return json.error?.code ?? json.rows[0];
  };
  const query = 'select 7 / $1, length($2::bytea), $3';
  expect(await run(query, [2, 'cafe', [1]], ['float8', 'unknown', 'bigint[]'])).toEqual([
    3.5,
    4,
    [1],
  ]);
  expect(await run(query, [2, '', 1], ['float8'])).toBe('INVALID_FIELD');
  expect(await run('select $1', [[1, 2]], ['bytea'])).toBe('SQL_INVALID_DATA');
  expect(await run('select $1', [1], ['void'])).toBe('SQL_INVALID_STATEMENT');
  expect(await run('select $1', [[[1], [2, 3]]], ['int4[]'])).toBe('SQL_INVALID_DATA');
});

test('an error has its line and column', async () => {
  expect((await sql(`select '😀',\n  missing`)).json.error.position).toEqual({
    line: 2,
    column: 3,
    offset: 15,
  });
});

test('a write with an idempotency key takes effect once', async () => {
  const insert = (): Promise<TestResponse> =>
    sql('insert into items values ($1, 1) returning id', [7], { 'idempotency-key': 'k' });
  const [first, second] = [await insert(), await insert()];
  expect(first.json).toMatchObject({ rows: [[7]], row_count: 1 });
  expect(second).toMatchObject({ json: first.json, headers: { 'idempotency-replayed': 'true' } });
});

test('a script with an idempotency key takes effect once', async () => {
  const script =
    'begin; update items set n = n + 1 where id = 7; commit; select n from items where id = 7';
  for (let i = 0; i < 2; i++)
    expect((await sql(script, [], { 'idempotency-key': 'script' })).json.rows).toEqual([[2]]);
});

test('a response is replayed although its statement is no longer valid', async () => {
  const insert = (key: string): Promise<TestResponse> =>
    sql('insert into old values (1) returning id', [], { 'idempotency-key': key });
  await sql('create table old (id int primary key)');
  await insert('before');
  await sql('alter table old rename to renamed');
  expect(await insert('before')).toMatchObject({
    json: { rows: [[1]] },
    headers: { 'idempotency-replayed': 'true' },
  });
  expect((await insert('after')).text).toContain('42P01');
});

test('a write that fails ends its transaction', async () => {
  const { id } = (await server.send('POST', '/transaction/begin', { json: {} })).json;
  const headers = { 'x-themis-transaction': id as string };

  expect((await sql('insert into items values (20)', [], headers)).status).toBe(200);
  expect((await sql('insert into items values (21), (20)', [], headers)).status).toBe(409);
  expect((await server.send('POST', '/transaction/commit', { json: {}, headers })).code).toBe(
    'TRANSACTION_ENDED',
  );
});

test('the embedded database runs SQL, also in a transaction', async () => {
  const { database } = server.running;
  await database.transaction((transaction) =>
    transaction.sql('insert into items values ($1, $2)', [30, 5n]),
  );
  expect((await database.sql('select n from items where id = $1', [30])).rows).toEqual([{ n: 5 }]);
});
