// COPY is one statement, and applies the rules that INSERT does.
import { withDatabase } from '@themisdb/database/testing';
import { alwaysStaged } from '@themisdb/testing';
import { describe, expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const trigger = (when: string, body: string): string =>
  `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN NEW; END $$;
  CREATE TRIGGER f ${when} EXECUTE FUNCTION f()`;

const cases = [
  {
    name: 'a domain',
    schema: 'CREATE DOMAIN d AS int CHECK (VALUE < 8); CREATE TABLE t (id d, p int)',
    outcome: 'ERROR 23514',
    query: 'SELECT count(*) FROM t',
    rows: '0',
  },
  {
    name: 'a reference to a later row',
    schema: `CREATE TABLE t (id int PRIMARY KEY, p int REFERENCES t); ${trigger('BEFORE UPDATE ON t FOR EACH ROW', 'NULL')}`,
    outcome: 'COPY 8',
    query: 'SELECT count(*) FROM t',
    rows: '8',
  },
  {
    name: 'an AFTER trigger',
    schema: `CREATE TABLE t (id int, p int); CREATE TABLE l (n bigint);
      ${trigger('AFTER INSERT ON t FOR EACH ROW WHEN (NEW.id = 1)', 'INSERT INTO l SELECT count(*) FROM t')}`,
    outcome: 'COPY 8',
    query: 'TABLE l',
    rows: '8',
  },
  {
    name: 'a trigger before a row that fails',
    schema: `CREATE TABLE t (id int CHECK (id < 8), p int); CREATE SEQUENCE s;
      ${trigger('BEFORE INSERT ON t FOR EACH ROW', "PERFORM nextval('s')")}`,
    outcome: 'ERROR 23514',
    query: "SELECT currval('s')",
    rows: '8',
  },
  {
    name: 'defaults that read the table and the session',
    schema: `CREATE FUNCTION size() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT count(*) FROM t); END';
      CREATE TABLE t (id int, p int, a serial, b int DEFAULT lastval(), n int DEFAULT size())`,
    outcome: 'COPY 8',
    query: 'SELECT count(*) FROM t WHERE a = id AND b = id AND n = id - 1',
    rows: '8',
  },
];

describe.each([
  { size: 'buffered', thresholds: {} },
  { size: 'staged', thresholds: alwaysStaged },
])('$size', ({ thresholds }) => {
  test.each(cases)('COPY with $name', ({ schema, outcome, query, rows }) =>
    withDatabase({ thresholds: { ...thresholds, copiedRowsMax: 3 } }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(schema);
      const lines = Array.from({ length: 8 }, (_, i) => `${i + 1}\t8\n`);
      expect(await sql.query('COPY t (id, p) FROM STDIN', lines)).toBe(outcome);
      expect(await sql.must(query)).toBe(rows);
    }),
  );
});

test('COPY does not count the rows that a trigger skips, but checks their domains', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE DOMAIN digit AS int NOT NULL CHECK (VALUE BETWEEN 0 AND 9);
      CREATE TABLE t (n digit, twice digit GENERATED ALWAYS AS (2 * n) STORED);
      CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
      CREATE TRIGGER skip BEFORE INSERT ON t FOR EACH ROW WHEN (NEW.n > 5) EXECUTE FUNCTION skip()`);
    expect(await sql.query('COPY t FROM STDIN', ['1\n6\n2\n'])).toBe('COPY 2');
    expect(await sql.query('COPY t FROM STDIN', ['10\n'])).toBe('ERROR 23514');
    expect(await sql.query('COPY t FROM STDIN', ['5\n'])).toBe('ERROR 23514');
  }));

test('COPY writes the points of a series', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE cpu () USING timeseries');
    const fields = ['2026-01-02 03:04:05.678+00', '1.5', '{"host": "a"}'];
    expect(await sql.query('COPY cpu FROM STDIN', [`${fields.join('\t')}\n`])).toBe('COPY 1');
    expect(await sql.must('TABLE cpu')).toBe(fields.join('|'));
    const reserved = `${fields[0]}\t2\t{"value": "a"}\n`;
    expect(await sql.query('COPY cpu FROM STDIN', [reserved])).toBe('ERROR 22023');
  }));

test('COPY collects the points of each series, and names the line of a refused one', () =>
  withDatabase({}, async ({ open, env }) => {
    const sql = new TestConnection(open);
    await sql.must("CREATE TABLE cpu () USING timeseries WITH (retention = '1 day')");
    const now = env.clock.nowMs();
    const line = (ms: number, value: string, a: string, b: string): string =>
      `${a}\t${new Date(now + ms).toISOString()}\t${value}\t${b}\n`;
    const good = [
      line(2, '1', 'x', '\\N'),
      line(1, '2', '\\N', 'x'),
      line(1, '3', 'x', '\\N'),
      line(4, '4', 'x', '\\N'),
    ];
    const copy = 'COPY cpu (a, time, value, b) FROM STDIN';
    for (const [bad, sqlstate] of [
      [line(-2 * 86_400_000, '1', 'x', 'y'), '22000'],
      [line(3, 'NaN', 'x', '\\N'), '22000'],
      [line(3, '1', 'x', '\\N').replace('Z', '5Z'), '22000'],
      [line(3, 'one', 'x', '\\N'), '22P02'],
      [line(2, '9', 'x', '\\N'), '23505'],
    ] as const) {
      expect(await sql.query(copy, [...good, bad, line(5, '5', 'x', 'y')])).toBe(
        `ERROR ${sqlstate}`,
      );
      expect(sql.lastContext).toMatch(/^COPY cpu, line 5/);
    }
    expect(await sql.query(copy, good)).toBe('COPY 4');
    expect(
      await sql.must("SELECT string_agg(concat(tags, value), '' ORDER BY value) FROM cpu"),
    ).toBe('{"a": "x"}1{"b": "x"}2{"a": "x"}3{"a": "x"}4');
  }));

test('a second line for a point is refused, however its tags are written', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE cpu () USING timeseries');
    const tags = ['{"a":1,"b":2}', '{"b": 2, "a": 1, "c": null}'];
    const lines = tags.map((text, value) => `2021-01-01\t${value}\t${text}\n`);
    expect(await sql.query('COPY cpu (time, value, tags) FROM STDIN', lines)).toBe('ERROR 23505');
    expect(await sql.must('SELECT count(*) FROM cpu')).toBe('0');
  }));

test('COPY needs the privilege INSERT on the columns that it lists', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      'CREATE ROLE ann; CREATE TABLE t (id serial, a int); GRANT INSERT (a) ON t TO ann; GRANT USAGE ON t_id_seq TO ann',
    );
    for (const setup of ['', trigger('BEFORE INSERT ON t FOR EACH ROW', 'NULL')]) {
      await sql.must(`RESET ROLE; ${setup}; SET ROLE ann`);
      expect(await sql.query('COPY t (a) FROM STDIN', ['1\n'])).toBe('COPY 1');
      expect(await sql.query('COPY t FROM STDIN', ['9\t1\n'])).toBe('ERROR 42501');
    }
  }));

test.each(['', 'n int GENERATED ALWAYS AS (7) STORED'])(
  'an empty line is a row of a table (%s)',
  (columns) =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`CREATE TABLE t (${columns})`);
      expect(await sql.query('COPY t FROM STDIN', ['\n\n', '\n\\.\n'])).toBe('COPY 3');
      for (const line of ['x\n', '\t\n'])
        expect(await sql.query('COPY t FROM STDIN', ['\n', line])).toBe('ERROR 22P04');
      expect(await sql.query('SELECT count(*) FROM t')).toBe('3');
    }),
);

test('COPY refuses line ends and options that it could misread', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (a text)');
    for (const [options, input, outcome] of [
      ['CSV HEADER', 'heading\rfirst\rsecond\r', 'ERROR 0A000'],
      ['', 'a\nb\rc\n', 'ERROR 22P04'],
      ['', 'a\\.\n', 'ERROR 22P04'],
      ["(HEADER 'MATCH')", 'a\n', 'ERROR 0A000'],
      ["(HEADER 'maybe')", 'a\n', 'ERROR 42601'],
      ['(FORMAT csv, FORMAT text)', 'a\n', 'ERROR 42601'],
      ["(NULL E'\\n')", 'a\n', 'ERROR 22023'],
      [`(FORMAT csv, NULL '""')`, 'a\n', 'ERROR 0A000'],
      ['CSV', 'first\r\n"a\rb"\r\n', 'COPY 2'],
    ] as const)
      expect(await sql.query(`COPY t FROM STDIN ${options}`, [input])).toBe(outcome);
  }));

test.each(['', trigger('BEFORE INSERT ON t FOR EACH ROW', 'NULL')])(
  'COPY reads an interval in the units of its column (%#)',
  (setup) =>
    withDatabase({}, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(
        `CREATE TABLE t (a interval year, b interval minute to second, c interval hour[]); ${setup}`,
      );
      expect(await sql.query('COPY t FROM STDIN', ['5\t1:30\t{2}\n'])).toBe('COPY 1');
      expect(await sql.must('TABLE t')).toBe('5 years|00:01:30|{02:00:00}');
    }),
);
