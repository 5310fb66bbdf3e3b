import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { runTransaction } from '@themisdb/storage';
import { TestConnection } from '../testing/sql-connection.ts';

const [long, short] = ["repeat('x', 530000)", "repeat('x', 520000)"];
const schema = `CREATE TABLE keyed (id text PRIMARY KEY);
  CREATE TABLE indexed (id int PRIMARY KEY, s text, n int); CREATE INDEX by_s ON indexed (s);
  INSERT INTO indexed VALUES (0, '');
  CREATE TABLE documents () USING document;
  CREATE TABLE points () USING timeseries`;

const writes: [part: string, statement: string][] = [
  ['a primary key', 'INSERT INTO keyed VALUES ($)'],
  ['an entry of index "by_s"', 'INSERT INTO indexed VALUES (1, $)'],
  ['an entry of index "by_s"', 'UPDATE indexed SET s = $'],
  [
    'the name of an attribute',
    `INSERT INTO documents (doc) VALUES (jsonb_build_object('a', jsonb_build_array(jsonb_build_object($, 1))))`,
  ],
  ['the tags of a series', 'INSERT INTO points (time, value, host) VALUES (now(), 1, $)'],
];

test.each([
  ['row', undefined],
  ['set', { stagedRowsMin: 1, loadedRowsMin: 1, bulkBytesMin: 1 }],
])('the %s writer refuses long keys, entries, names and tags', (_, thresholds) =>
  withDatabase({ ...(thresholds && { thresholds }) }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    for (const [part, statement] of writes) {
      expect(await sql.query(statement.replace('$', long)), statement).toBe('ERROR 54000');
      expect(sql.lastMessage).toContain(part);
      await sql.must(statement.replace('$', short));
    }
    expect(await sql.query('COPY keyed FROM STDIN', [`${'y'.repeat(530_000)}\n`])).toBe(
      'ERROR 54000',
    );
    expect(await sql.must('SELECT length(id) FROM keyed')).toBe('520000');
  }),
);

test('a stored row with a long entry can be read, updated, rewritten and removed', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(schema);
    // A restore writes like this, for no user.
    await runTransaction(open.store, {}, async (transaction) => {
      const table = transaction.catalog.find('default', 'indexed')!;
      await transaction.writer(table).insert({ id: 1, s: 'x'.repeat(530_000), n: 1 });
    });
    await sql.must('UPDATE indexed SET n = 2 WHERE id = 1');
    await sql.must('ALTER TABLE indexed ALTER n TYPE text');
    expect(await sql.must(`SELECT n FROM indexed WHERE s = ${long}`)).toBe('2');
    expect(await sql.must('DELETE FROM indexed WHERE id = 1')).toBe('DELETE 1');
  }));

test('a long comment is refused', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (); COMMENT ON TABLE t IS '${'x'.repeat(65_536)}'`);
    expect(await sql.query(`COMMENT ON TABLE t IS '${'y'.repeat(65_537)}'`)).toBe('ERROR 54000');
    expect(await sql.must("SELECT length(obj_description('t'::regclass))")).toBe('65536');
  }));
