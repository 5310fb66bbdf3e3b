// Inputs whose obvious reading would lose data or give a wrong result.
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { withAccounts } from './testing/accounts.ts';
import { TestConnection } from './testing/sql-connection.ts';

/** Each line has a statement, and perhaps its outcome after an arrow. */
async function run(sql: TestConnection, script: string): Promise<void> {
  for (const line of script.split('\n')) {
    const [text, outcome] = line.split(' → ') as [string, string?];
    if (outcome === undefined) await sql.must(text);
    else expect(await sql.query(text), text).toBe(outcome);
  }
}

test('SQL replaces a point only on request', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const insert = (...days: number[]): string =>
      `INSERT INTO cpu (time, value) VALUES ${days.map((day, i) => `('2030-01-0${day}', ${10 * day + i})`).join()}`;
    const replacing = 'ON CONFLICT (time, tags) DO UPDATE SET value = excluded.value';
    await run(
      sql,
      `CREATE TABLE cpu () USING timeseries
      INSERT INTO cpu (time, value) VALUES (now(), 1), (now(), 2) → ERROR 23505
      ${insert(1)}
      ${insert(1)} → ERROR 23505
      ${insert(2)}; ${insert(2)} → ERROR 23505
      ${insert(2, 1, 2)} ON CONFLICT DO NOTHING RETURNING value → 20
      ${insert(3, 1)} ${replacing} → INSERT 0 2
      ${insert(3, 3)} ${replacing} → ERROR 21000
      ${insert(3)} ${replacing} + 1 → ERROR 0A000
      SELECT value FROM cpu → 11, 20, 30`,
    );
    const copy = (text: string): Promise<string> =>
      sql.query('COPY cpu (time, value) FROM STDIN', [text]);
    expect(await copy('2030-01-04\t1\n2030-01-01\t2\n')).toBe('ERROR 23505');
    expect(await copy('2030-01-04\t1\n2030-01-04\t2\n')).toBe('ERROR 23505');
    expect(await copy('2030-01-04\t1\n')).toBe('COPY 1');
  }));

test("a partitioned table's feed reports the partitions that join and leave with their rows", () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE p (n int) PARTITION BY LIST (n)');
    const rewritesAfter = async (statement: string): Promise<number> => {
      const request = { namespace: 'default', collection: 'p', limit: 100 };
      const { next: after } = await open.store.readChanges(request);
      await sql.must(statement);
      const { changes } = await open.store.readChanges({ ...request, after });
      return changes.filter(({ operation }) => operation === 'rewrite').length;
    };
    expect(
      await rewritesAfter('CREATE TABLE a PARTITION OF p DEFAULT; INSERT INTO p VALUES (1)'),
    ).toBe(0);
    expect(await rewritesAfter('ALTER TABLE p DETACH PARTITION a')).toBe(1);
    expect(await rewritesAfter('ALTER TABLE p ATTACH PARTITION a DEFAULT')).toBe(1);
    expect(await rewritesAfter('DROP TABLE a')).toBe(0);
  }));

test('a traversal, a record and a numeric zero give the right result or an error', () =>
  withDatabase({}, async ({ open }) => {
    const count = (query: string): string =>
      `SELECT count(*) FROM aql('FOR x IN t ${query} RETURN 1')`;
    const assign = (source: string): string =>
      `DO $$DECLARE q record; r record; BEGIN SELECT s AS x INTO q FROM (SELECT 1::numeric(6,2) AS p) s; r := ${source}; r.p := 1.005; END$$`;
    await run(
      new TestConnection(open),
      `CREATE TABLE v () USING document; CREATE TABLE e () USING edge
      INSERT INTO v (_key) VALUES ('1'), ('2'); INSERT INTO e (_from, _to) VALUES ('v/1', 'v/2')
      SELECT count(*) FROM traverse('e', 'v/1') → 1
      SELECT count(*) FROM traverse('e', '1') → ERROR 22023
      SELECT count(*) FROM shortest_path('e', 'v/1', 'v/2', 'outbound', 'km') → ERROR 22004
      CREATE FUNCTION f(OUT p numeric, OUT n int) LANGUAGE plpgsql AS 'BEGIN END'
      ${assign('q.x')} → ERROR 0A000
      ${assign('f()')}
      CREATE TABLE t (price numeric, wide numeric(20, 2)); INSERT INTO t VALUES (0, 0), (1, 1), (2, 2)
      ${count('FILTER x.price')} → 2
      ${count('FILTER !x.wide')} → 1
      ${count('FILTER (x.price || 5) == 5')} → 1
      ${count('FILTER (x.wide ? 1 : 0) == 1')} → 2
      ${count('FILTER LENGTH([x.price][* FILTER CURRENT]) == 1')} → 2`,
    );
  }));

test('COPY does not guess that a number for an undeclared attribute is a string', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE people () USING document; CREATE TABLE cpu () USING timeseries');
    const copy = (cell: string): Promise<string> =>
      sql.query('COPY people (age) FROM STDIN', [`${cell}\n`]);
    for (const cell of ['36', '-1.5', 'true']) expect(await copy(cell), cell).toBe('ERROR 42P18');
    for (const cell of ['old', '007', '\\N']) expect(await copy(cell), cell).toBe('COPY 1');
    await sql.must('ALTER TABLE people ADD COLUMN weight bigint');
    expect(await sql.query('COPY people (weight) FROM STDIN', ['70\n'])).toBe('COPY 1');
    expect(await sql.query('COPY cpu (time, value, core) FROM STDIN', ['2030-01-01\t1\t2\n'])).toBe(
      'COPY 1',
    );
  }));

test('a traversal refuses a start in a table that does not exist', () =>
  withDatabase({}, ({ open }) =>
    run(
      new TestConnection(open),
      `CREATE TABLE people () USING document; CREATE TABLE knows () USING edge
      SELECT count(*) FROM traverse('knows', 'people/nobody') → 0
      SELECT count(*) FROM traverse('knows', 'poeple/1') → ERROR 22023
      SELECT count(*) FROM shortest_path('knows', 'people/1', 'poeple/2') → ERROR 22023`,
    ),
  ));

test('WITH CHECK tests each row with the settings that its own values have left', () =>
  withDatabase({}, ({ open }) => {
    const insert = (isOn: string): string =>
      `INSERT INTO docs SELECT g, set_config('app.bypass', (${isOn})::text, true) FROM generate_series(1, 2) g`;
    return run(
      new TestConnection(open),
      `CREATE ROLE member; CREATE TABLE docs (id int, note text); GRANT ALL ON docs TO member
      ALTER TABLE docs ENABLE ROW LEVEL SECURITY
      CREATE POLICY p ON docs WITH CHECK (id = 0 OR current_setting('app.bypass')::bool); SET ROLE member
      ${insert('g = 2')} → ERROR 42501
      ${insert('g > 0')} → INSERT 0 2`,
    );
  }));

const points = (from: number, to: number, value: number): string =>
  `INSERT INTO cpu (time, value) SELECT timestamptz '2030-01-01Z' + g * interval '1s', ${value} FROM generate_series(${from}, ${to}) g`;
const series = `CREATE TABLE cpu () USING timeseries; ${points(0, 0, 0)}`;
const shared = `SELECT value FROM cpu WHERE time = '2030-01-01 00:00:01Z'`;

test.each([
  { first: 1, second: 1, shards: 3 },
  { first: 1, second: 300, shards: 3 },
  { first: 300, second: 1, shards: 1 },
  { first: 300, second: 300, shards: 1 },
])('of two transactions with the same point, one fails: %o', ({ first, second, shards }) =>
  withAccounts({ shards }, async ({ a, b, env }) => {
    await a.must(series);
    const insert = points(1, second, 2);
    const line = (i: number): string => `${new Date(Date.UTC(2030, 0, 1, 0, 0, i)).toJSON()}\t2\n`;
    const lines = Array.from({ length: second }, (_, i) => line(i + 1));
    for (const [text, end, outcome, value] of [
      [insert, 'COMMIT', 'ERROR 23505', '1'],
      [`BEGIN; ${insert}; COMMIT`, 'COMMIT', 'ERROR 23505', '1'],
      [`BEGIN ISOLATION LEVEL REPEATABLE READ; ${insert}; COMMIT`, 'COMMIT', 'ERROR 40001', '1'],
      ['COPY cpu (time, value) FROM STDIN', 'COMMIT', 'ERROR 23505', '1'],
      [`${insert} ON CONFLICT DO NOTHING`, 'COMMIT', 'INSERT', '1'],
      [
        `${insert} ON CONFLICT (time, tags) DO UPDATE SET value = excluded.value`,
        'COMMIT',
        'INSERT',
        '2',
      ],
      [insert, 'ROLLBACK', 'INSERT', '2'],
    ] as const) {
      await a.must(`BEGIN; ${points(1, first, 1)}`);
      const waiting = b.query(text, lines);
      await env.timers.sleep(100);
      await a.must(end);
      expect(await waiting, text).toContain(outcome);
      await b.must('ROLLBACK');
      expect(await a.must(shared), text).toBe(value);
      await a.must('DELETE FROM cpu WHERE value > 0');
    }
  }),
);

test.each([
  { count: 1, shards: 1, isolation: 'READ COMMITTED' },
  { count: 1, shards: 3, isolation: 'SERIALIZABLE' },
  { count: 300, shards: 3, isolation: 'REPEATABLE READ' },
])('the API writes its point after an open insert: %o', ({ count, shards, isolation }) =>
  withAccounts({ shards }, async ({ a, database, env }) => {
    const put = (second: number, hosts: readonly string[]): Promise<unknown> =>
      database.tsPut({
        collection: 'cpu',
        points: [{}, ...hosts.map((host) => ({ host }))].map((tags) => ({
          time: Date.UTC(2030, 0, 1, 0, 0, second),
          value: 2,
          tags,
        })),
      });
    await a.must(series);
    for (const hosts of [[], ['a', 'b', 'c', 'd']]) {
      await a.must(`BEGIN ISOLATION LEVEL ${isolation}; ${points(1, count, 1)}`);
      if (count === 1 && isolation === 'READ COMMITTED') await put(2, hosts);
      const putting = put(1, hosts);
      await env.timers.sleep(100);
      await a.must('COMMIT');
      await putting;
      expect(await a.must(`${shared} AND host IS NULL`)).toBe('2');
      await a.must('DELETE FROM cpu WHERE value > 0');
    }
  }),
);

test('aql() refuses an option that it would ignore', () =>
  withAccounts({}, async ({ a }) => {
    const query = (options: string): Promise<string> =>
      a.query(`SELECT count(*) FROM aql('FOR r IN t OPTIONS { ${options} } RETURN r')`);
    expect(await query('asOf: "2020-01-01"')).toBe('ERROR 22023');
    expect(await query('disableIndex: 1')).toBe('ERROR 22023');
    expect(await query('disableIndex: true')).toBe('20');
  }));

test('an open insert does not hold up other points of its series', () =>
  withAccounts({}, async ({ a, b }) => {
    await a.must(series);
    await a.must(`BEGIN; ${points(1, 1, 1)}`);
    await b.must(points(2, 2, 1));
    await b.must(`BEGIN; ${points(3, 3, 1)}`);
    await a.must(points(4, 4, 1));
    await b.must('COMMIT');
    await a.must(`${points(5, 400, 1)}; COMMIT`);
    expect(await a.must('SELECT count(*) FROM cpu')).toBe('401');
  }));

test('the text of a ctid does not find a row that was written again', () =>
  withAccounts({}, async ({ a }) => {
    for (const text of ['ctid::text', 'ctid::varchar', `ctid || ''`]) {
      const ctid = await a.must('BEGIN; UPDATE t SET n = 1 WHERE id = 1 RETURNING ctid::text');
      await a.must(`UPDATE t SET n = 2 WHERE ${text} = '${ctid}'`);
      expect(await a.query(`SELECT FROM t WHERE ${text} = '${ctid}'`), text).toBe('ERROR 0A000');
      await a.must('ROLLBACK');
    }
  }));
