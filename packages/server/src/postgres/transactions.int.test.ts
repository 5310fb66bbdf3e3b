import { afterAll, beforeAll, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import {
  bind,
  connectSql,
  execute,
  message,
  outcomeOf,
  parse,
  query,
  RawClient,
  sync,
} from '../testing/postgres-client.ts';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

let server: TestServer;
let client: RawClient;
let tables = 0;

beforeAll(async () => {
  server = await startTestServer({ 'cluster-shards': 2 });
  client = await RawClient.loggedIn(server.running.port);
});
afterAll(() => server.stop());

/** Creates a table, and returns a function that runs a query in which `§` names the table. */
async function withTable(): Promise<{ name: string; run: (text: string) => Promise<string> }> {
  const name = `t${++tables}`;
  const run = async (text: string): Promise<string> =>
    (await client.exchange(query(text.replaceAll('§', name))))
      .filter((response) => response !== 'T')
      .join(', ');
  expect(await run('create table § (id int primary key, n int default 0)')).toBe(
    'C CREATE TABLE, Z I',
  );
  return { name, run };
}

test('the statements of one query, and those before one Sync, are atomic', async () => {
  const { name, run } = await withTable();
  expect(await run('insert into § values (1); insert into § values (1)')).toBe(
    'C INSERT 0 1, E 23505, Z I',
  );
  const insert = [parse(`insert into ${name} values (2)`), bind(), execute()];
  expect((await client.exchange(...insert, ...insert, sync)).slice(-2)).toEqual(['E 23505', 'Z I']);
  expect(await run('insert into § values (3); select id from §')).toBe(
    'C INSERT 0 1, D 3, C SELECT 1, Z I',
  );
  expect(await run('select id from § where id = 3')).toBe('D 3, C SELECT 1, Z I');
  expect(await run('select id from § where id = 2')).toBe('C SELECT 0, Z I');
});

test('a lone statement is retried after a conflict, and REPEATABLE READ gets 40001', async () => {
  const { name, run } = await withTable();
  await run('insert into § values (1)');
  const others = await Promise.all([0, 1, 2, 3].map(() => connectSql(server.running.port)));
  await Promise.all(
    others.map((other) => other.query(`update ${name} set n = n + $1 where id = 1`, [1])),
  );
  expect(await run('begin isolation level repeatable read; select n from §')).toBe(
    'C BEGIN, D 4, C SELECT 1, Z T',
  );
  await others[0]!.query(`update ${name} set n = 100`);
  expect(await run('update § set n = n + 1')).toBe('E 40001, Z E');
  await run('rollback');
  expect(await outcomeOf(others[1]!.query(`begin read only; delete from ${name}`))).toBe('25006');
});

test('a savepoint recovers from an error, and undoes writes', async () => {
  const { run } = await withTable();
  await run('begin; insert into § values (1); savepoint s; insert into § values (1)');
  expect(await run('rollback to s; insert into § values (2); commit; select count(*) from §')).toBe(
    'C ROLLBACK, C INSERT 0 1, C COMMIT, D 2, C SELECT 1, Z I',
  );
  for (const write of [
    'insert into § values (3), (1)',
    'update § set id = 2 where id = 1',
    'delete from §',
  ]) {
    await run(`begin; savepoint s; ${write}`);
    expect(await run('rollback to s; select sum(id) from §')).toBe(
      'C ROLLBACK, D 3, C SELECT 1, Z T',
    );
    await run('rollback');
  }
});

test('a cursor does not see later writes of its transaction', longTest, async () => {
  const { run } = await withTable();
  await run('insert into § select generate_series(1, 3000)');
  await run('begin; declare c cursor for select id from §; move 1 c; delete from §');
  expect(await run('move all c; rollback')).toBe('C MOVE 2999, C ROLLBACK, Z I');
});

test('nothing remains of a migration whose client disconnects, and its locks are released', async () => {
  const { name, run } = await withTable();
  await run('insert into § values (1)');
  const other = await connectSql(server.running.port);
  await other.query(
    `begin; alter table ${name} add more int default 7 + 0 * random(); create table ${name}_new ()`,
  );
  await other.end();
  expect(await run('insert into § values (2); select more from §')).toBe(
    'C INSERT 0 1, E 42703, Z I',
  );
  expect(await run('select from §_new')).toBe('E 42P01, Z I');
});

test('a schema change is an error only for statements that were prepared by name', async () => {
  const { name, run } = await withTable();
  await client.exchange(message('P', 'all', `select * from ${name}`, 0), sync);
  await run('select * from §');
  await run('alter table § add column more text');
  expect(await run('select * from §')).toBe('C SELECT 0, Z I');
  expect(await client.exchange(bind('', 'all'), execute(), sync)).toEqual(['2', 'E 0A000', 'Z I']);
});

test('the statement timeout ends a COPY that is waiting for its client', async () => {
  const { name, run } = await withTable();
  expect(
    (
      await client.exchange(query(`set local statement_timeout = 50; copy ${name} from stdin`))
    ).slice(-2),
  ).toEqual(['E 57014', 'Z I']);
  expect(await run('select from §')).toBe('C SELECT 0, Z I');
});
