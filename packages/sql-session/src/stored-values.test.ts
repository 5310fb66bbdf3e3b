// Writes store the values that PostgreSQL would, or warn.

import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql } from './testing/sql.ts';

test.each([
  ['SELECT ARRAY[n] FROM unnest($1::int[]) n', 30],
  ['SELECT ARRAY[unnest($1::int[])]', 30],
  ['SELECT $1::int[]', 1],
  ['SELECT NULL WHERE 1 = ANY($1::int[])', 1],
])('INSERT … %s uses %i values of its sequence', (source, count) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestSql(open);
    await sql.rows('CREATE TABLE t (id serial PRIMARY KEY, a int[])');
    const array = `{${Array.from({ length: 30 }, (_, n) => n).join()}}`;
    await sql.outcome(`INSERT INTO t (a) ${source}`, [array]);
    expect(await new TestConnection(open).must("SELECT nextval('t_id_seq')")).toBe(`${count + 1}`);
  }),
);

test('a batch draws the values of its sequence in one commit', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    for (const count of [30, 3000]) {
      const rows = Array.from({ length: count }, (_, n) => `(${n})`).join();
      await sql.must(`CREATE TABLE t${count} (id serial PRIMARY KEY, n int)`);
      const before = open.store.stats().commits;
      await sql.must(`INSERT INTO t${count} (n) VALUES ${rows}`);
      expect(open.store.stats().commits - before).toBe(2);
    }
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

test('a ctid is refused if its own transaction may have written the row again', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t AS SELECT 0 AS n');
    const ctid = await sql.must('BEGIN; UPDATE t SET n = 1; SELECT ctid FROM t');
    await sql.must(`UPDATE t SET n = 2 WHERE ctid = '${ctid}'`);
    expect(await sql.query(`UPDATE t SET n = 3 WHERE ctid = '${ctid}'`)).toBe('ERROR 0A000');
    await sql.must(`ROLLBACK; DO $$DECLARE r record; BEGIN
      INSERT INTO t VALUES (1), (2);
      FOR r IN SELECT ctid FROM t LOOP UPDATE t SET n = n + 10 WHERE ctid = r.ctid; END LOOP; END$$`);
    expect(await sql.must('SELECT sum(n) FROM t')).toBe('33');
  }));

test.each([
  'DELETE FROM t USING t b WHERE t.ctid > b.ctid',
  'DELETE FROM t WHERE ctid NOT IN (SELECT min(ctid) FROM t)',
  'DELETE FROM t WHERE ctid > ANY (SELECT ctid FROM t)',
  'DELETE FROM t WHERE EXISTS (SELECT FROM t b WHERE b.ctid < t.ctid)',
  'SELECT row_number() OVER (ORDER BY c) FROM (SELECT ctid AS c FROM t) s',
])('%s warns that ctid has no order of age', (text) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t AS SELECT 0 AS n');
    await sql.must("SELECT ctid FROM t WHERE ctid BETWEEN '(0,0)' AND '(4294967295,0)'");
    expect(sql.notices).toEqual([]);
    for (const each of [sql, new TestConnection(open)]) {
      await each.must(text);
      expect(each.notices).toEqual([expect.stringContaining('the age of rows')]);
    }
  }),
);

test('a ctid does not match a row that another transaction has updated since', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t AS SELECT 0 AS n');
    const ctid = await sql.must('BEGIN; SELECT ctid FROM t');
    await new TestConnection(open).must('UPDATE t SET n = 1');
    expect(await sql.must(`UPDATE t SET n = 2 WHERE ctid = '${ctid}'`)).toBe('UPDATE 0');
    await sql.must('COMMIT');
  }));

test('a compiled body refuses a function that several schemas have', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const table = 'CREATE TABLE t (a int, g int GENERATED ALWAYS AS (app.price(a)) STORED)';
    await sql.must(`CREATE SCHEMA app;
      CREATE FUNCTION rate() RETURNS int IMMUTABLE RETURN 1;
      CREATE FUNCTION app.rate() RETURNS int IMMUTABLE RETURN 2;
      CREATE FUNCTION app.price(n int) RETURNS int IMMUTABLE LANGUAGE sql SET search_path = app AS 'SELECT n * rate()';
      ${table}`);
    await sql.must('DROP TABLE t; ALTER FUNCTION app.price RESET search_path');
    expect(await sql.query(table)).toBe('ERROR 0A000');
  }));

test.each([
  ['function', 'FUNCTION #x() RETURNS int IMMUTABLE RETURN 1', '#x()'],
  ['type', 'DOMAIN #x AS int', '1::#x'],
])(
  'a %s in several schemas is refused whenever it is created, unless its name is qualified',
  async (_, object, use) => {
    const namesake = `CREATE ${object.replace('#', 'app.')}`;
    const table = 'CREATE TABLE t (g int GENERATED ALWAYS AS (f()) STORED)';
    for (const qualifier of ['', 'public.'])
      for (const rest of [`${namesake}; ${table}`, `${table}; ${namesake}`])
        await withDatabase({}, async ({ open }) => {
          const sql = new TestConnection(open);
          await sql.must(`CREATE SCHEMA app; CREATE ${object.replace('#', '')};
          CREATE FUNCTION f() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT ${use.replace('#', qualifier)}'`);
          expect(await sql.query(rest), rest).toMatch(qualifier === '' ? 'ERROR 0A000' : 'CREATE');
        });
  },
);

test.each([
  ['sql', 'SELECT n * #'],
  ['plpgsql', 'BEGIN RETURN n * #; END'],
])('a generated value outlasts its function until an input is set, in %s', (language, body) =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const times = (factor: string): string =>
      `CREATE OR REPLACE FUNCTION f(n int) RETURNS int IMMUTABLE LANGUAGE ${language} AS '${body.replace('#', factor)}'`;
    await sql.must(`${times('2')};
      CREATE TABLE t (a int, b int, g int GENERATED ALWAYS AS (f(a)) STORED); INSERT INTO t VALUES (1, 1)`);
    await sql.must(times('3'));
    expect(await sql.must('UPDATE t SET b = 2 RETURNING g')).toBe('2');
    expect(await sql.must('UPDATE t SET a = a RETURNING g')).toBe('3');
  }),
);

test('a row whose generated value differs from its expression cannot change partitions', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE p (k int, b bytea, g text GENERATED ALWAYS AS (b::text) STORED) PARTITION BY LIST (k);
      CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF p DEFAULT;
      INSERT INTO p VALUES (1, 'abc'); UPDATE p SET k = 2`);
    await sql.must('SET bytea_output = escape');
    expect(await sql.query('UPDATE p SET k = 1')).toBe('ERROR 0A000');
    expect(await sql.must('UPDATE p SET k = 1, b = b RETURNING g')).toBe('abc');
  }));

test('a field of a record is not assigned silently if its modifier is unknown', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    const run = (code: string) =>
      sql.query(`DO $$DECLARE r record; c record; BEGIN ${code}; END$$`);
    await sql.must(`CREATE TABLE t (n numeric(4,1));
      CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n := 1.26; PERFORM FROM t; RETURN NEW; END';
      CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f(); INSERT INTO t VALUES (1)`);
    expect(await run('r := ROW(1::numeric(4,1)); r.f1 := 1.26')).toBe('ERROR 0A000');
    expect(await run('r := ROW(1); r.f1 := 2')).toBe('DO');
    expect(await run('SELECT * INTO r FROM t; c := r; c.n := 1.26; ASSERT c.n = 1.3')).toBe('DO');
    expect(sql.notices).toEqual([]);
    expect(await run('r := (SELECT s FROM (TABLE t) s); r.n := 1.26')).toBe('ERROR 0A000');
  }));

test('an anonymous row is not filled from JSON or an hstore, because its modifiers are lost', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE EXTENSION hstore; CREATE TABLE t (n numeric(4,1)); INSERT INTO t VALUES (1)',
    );
    for (const filled of [
      `jsonb_populate_record(r, '{"n": 1.26}')`,
      `(SELECT json_populate_recordset(r, '[{"n": 1.26}]'))`,
      `(SELECT x FROM json_populate_recordset(r, '[{"n": 1.26}]') x)`,
      "populate_record(r, 'n=>1.26')",
      "r #= 'n=>1.26'",
    ]) {
      const run = (type: string) =>
        sql.query(
          `DO $$DECLARE r ${type}; BEGIN SELECT * INTO r FROM t; r := ${filled}; ASSERT r.n = 1.3; END$$`,
        );
      expect([await run('record'), await run('t%ROWTYPE')], filled).toEqual(['ERROR 0A000', 'DO']);
    }
    expect(
      await sql.query("SELECT x.* FROM t, json_populate_record(ROW(n), '{}') x (f1 numeric)"),
    ).toBe('ERROR 0A000');
  }));

test('a domain is refused if its interval fields change the units of a text', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    for (const rest of ['', '(2)', 'second', 'day to second'])
      await sql.must(`CREATE DOMAIN span AS interval ${rest}; DROP DOMAIN span`);
    expect(sql.notices).toEqual([]);
    for (const rest of ['day', 'day[]', 'year to month', 'minute to second'])
      expect(await sql.query(`CREATE DOMAIN span AS interval ${rest}`)).toBe('ERROR 0A000');
    expect(await sql.query(`SELECT * FROM json_to_record('{"a": 3}') x (a interval day)`)).toBe(
      'ERROR 0A000',
    );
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
