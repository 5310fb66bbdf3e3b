// Writes store the values that PostgreSQL would, or warn.

import { withDatabase } from '@themisdb/database/testing';
import { LeasedSequences, type SequenceWaiter } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

test('setval outlasts the blocks of other nodes, and waits only if there can be any', () =>
  withDatabase({}, async ({ open, env }) => {
    await new TestConnection(open).must('CREATE SEQUENCE s CACHE 10');
    const sequence = open.store.catalog().find('default', 's')!;
    const waiter: SequenceWaiter = {
      lockSession: () => 'test',
      lockWait: () => ({}),
      wait: (renewal) => renewal,
    };
    const node = (isAlone: boolean) => new LeasedSequences(open.store, env, () => isAlone);
    const waits = async (isAlone: boolean, next: bigint): Promise<boolean> => {
      const startMs = env.clock.monotonicMs();
      await node(isAlone).set(sequence, { next, isCalled: true }, waiter);
      return env.clock.monotonicMs() - startMs >= 1000;
    };
    const other = node(false);
    expect(await waits(false, 5n)).toBe(false);
    expect(await other.next(sequence, waiter)).toBe(5);
    expect(await waits(false, 100n)).toBe(true);
    expect(await other.next(sequence, waiter)).toBe(100);
    expect(await waits(true, 200n)).toBe(false);
  }));

test('a new sequence refuses RESTART WITH', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    for (const object of [
      'SEQUENCE s RESTART 5',
      'TABLE t (id int GENERATED ALWAYS AS IDENTITY (RESTART 5))',
    ])
      expect(await sql.query(`CREATE ${object}`)).toBe('ERROR 0A000');
  }));

test('a ctid does not match a row that another transaction has updated since', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t AS SELECT 0 AS n');
    const ctid = await sql.must('BEGIN; SELECT ctid FROM t');
    await new TestConnection(open).must('UPDATE t SET n = 1');
    expect(await sql.must(`UPDATE t SET n = 2 WHERE ctid = '${ctid}'`)).toBe('UPDATE 0');
    await sql.must('COMMIT');
  }));

test('a compiled body warns of a function that several schemas have', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const table = 'CREATE TABLE t (a int, g int GENERATED ALWAYS AS (app.price(a)) STORED)';
    await sql.must(`CREATE SCHEMA app;
      CREATE FUNCTION rate() RETURNS int IMMUTABLE RETURN 1;
      CREATE FUNCTION app.rate() RETURNS int IMMUTABLE RETURN 2;
      CREATE FUNCTION app.price(n int) RETURNS int IMMUTABLE LANGUAGE sql SET search_path = app AS 'SELECT n * rate()';
      ${table}`);
    expect(sql.notices).toEqual([]);
    await sql.must(`DROP TABLE t; ALTER FUNCTION app.price RESET search_path; ${table}`);
    expect(sql.notices).toEqual([expect.stringContaining('"price" calls the one in "public"')]);
  }));

test.each([
  ['function', 'FUNCTION #x() RETURNS int IMMUTABLE RETURN 1', '#x()'],
  ['type', 'DOMAIN #x AS int', '1::#x'],
])(
  'a %s in several schemas warns whenever it is created, unless its name is qualified',
  async (kind, object, use) => {
    const namesake = `CREATE ${object.replace('#', 'app.')}`;
    const table = 'CREATE TABLE t (g int GENERATED ALWAYS AS (f()) STORED)';
    for (const qualifier of ['', 'public.'])
      for (const rest of [`${namesake}; ${table}`, `${table}; ${namesake}`])
        await withDatabase({}, async ({ open }) => {
          const sql = new TestConnection(open);
          await sql.must(`CREATE SCHEMA app; CREATE ${object.replace('#', '')};
          CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT ${use.replace('#', qualifier)}'; ${rest}`);
          expect(sql.notices, rest).toEqual(
            qualifier === '' ? [expect.stringContaining(`have a ${kind} "x"`)] : [],
          );
        });
  },
);

test.each([
  ['sql', 'SELECT n * #'],
  ['plpgsql', 'BEGIN RETURN n * #; END'],
])('replacing the function of a generated column warns, in %s', (language, body) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const times = (factor: string): string =>
      `CREATE OR REPLACE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE ${language} AS '${body.replace('#', factor)}'`;
    await sql.must(`${times('2')};
      CREATE TABLE t (a int, b int, g int GENERATED ALWAYS AS (f(a)) STORED); INSERT INTO t VALUES (1, 1)`);
    await sql.must(times('2'));
    expect(sql.notices).toEqual([]);
    await sql.must(times('3'));
    expect(sql.notices).toEqual([expect.stringContaining('change with any update of their row')]);
    expect(await sql.must('UPDATE t SET b = 2 RETURNING g')).toBe('3');
  }),
);

test('a generated column that follows the formats of its last writer warns', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      "CREATE TABLE t (b bytea, f float8, g text GENERATED ALWAYS AS (encode(b, 'hex') || f::numeric::text) STORED)",
    );
    expect(sql.notices).toEqual([]);
    await sql.must('ALTER TABLE t ADD h text GENERATED ALWAYS AS (b::text) STORED');
    expect(sql.notices).toEqual([expect.stringContaining('bytea_output')]);
  }));

test('a domain over an interval with fields warns of bare numbers', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE DOMAIN span AS interval');
    expect(sql.notices).toEqual([]);
    await sql.must('CREATE DOMAIN days AS interval day');
    expect(sql.notices).toEqual([expect.stringContaining('write the unit')]);
  }));

test('regular expressions know only the letters of ASCII under the collation C', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (c text COLLATE "C"); INSERT INTO t VALUES ('aÄb')`);
    for (const [list, expected] of [
      ["regexp_replace(c, '\\w', '-', 'g')", '-Ä-'],
      ["regexp_replace(c, '[^A]', '-', 'gi')", 'a--'],
      ["c ~* 'ä', c ~* 'AÄB', c ~ 'a\\M', c SIMILAR TO '[[:alpha:]]+'", 'f|t|t|f'],
      [`c ~* 'ä' COLLATE pg_catalog.default, 'Ää' COLLATE "C" ~* '(.)\\1'`, 't|f'],
      [`substring(c, '\\w+'), substring(c, '#"#w+#"%', '#')`, 'a|aÄb'],
      [`chr(133) COLLATE "C" ~ '[[:cntrl:]]', chr(133) COLLATE "C" ~ '[^[:cntrl:]]'`, 't|f'],
      ["'Ä'::name ~* 'ä', 'Ä'::name ILIKE 'ä', lower('Ä'::name::text || 'Ö')", 'f|f|ÄÖ'],
      ["lower('Ä'::text::name), lower(c::name)", 'ä|aÄb'],
    ])
      expect(await sql.must(`SELECT ${list} FROM t`), list).toBe(expected);
  }));

test('a unique index refuses an operator class with another equality', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE EXTENSION citext; CREATE TABLE t (a citext, b text, c char(2))');
    for (const key of ['a text_pattern_ops', 'a text_ops', 'b bpchar_ops', 'lower(b) bpchar_ops']) {
      expect(await sql.query(`CREATE UNIQUE INDEX ON t (${key})`)).toBe('ERROR 0A000');
      await sql.must(`CREATE INDEX ON t (${key})`);
    }
    for (const key of [
      '(a::text) text_pattern_ops',
      'b varchar_pattern_ops',
      'c bpchar_pattern_ops',
    ])
      await sql.must(`CREATE UNIQUE INDEX ON t (${key})`);
    expect(await sql.query('ALTER TABLE t ALTER b TYPE citext')).toBe('ERROR 0A000');
  }));

test.each([
  "plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM m); END'",
  "sql STABLE AS 'SELECT count(*) FROM m'",
])('REFRESH refuses to read its own view in %s', (body) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE FUNCTION f() RETURNS bigint RETURN 7');
    await sql.must('CREATE MATERIALIZED VIEW m AS SELECT f()');
    await sql.must(`CREATE OR REPLACE FUNCTION f() RETURNS bigint LANGUAGE ${body}`);
    expect(await sql.must('SELECT f()')).toBe('1');
    expect(await sql.query('REFRESH MATERIALIZED VIEW m')).toBe('ERROR 0A000');
    expect(await sql.must('TABLE m')).toBe('7');
  }),
);

test('a row refuses an interval whose unit depends on its field', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TYPE c AS (a interval day)');
    expect(await sql.query("SELECT ROW('3')::c")).toBe('ERROR 0A000');
  }));
