import { readFileSync } from 'node:fs';
import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { runScript } from '../testing/postgres-reference.ts';
import { TestConnection } from '../testing/sql-connection.ts';

test('the additions have the results of PostgreSQL 18', async () => {
  const text = readFileSync(new URL('additions.sql', import.meta.url), 'utf8');
  expect(await runScript(text, { shards: 3 })).toBe(text);
});

test("a user's function takes precedence over a built-in one that PostgreSQL 15 lacks", () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE FUNCTION array_sort(anyarray) RETURNS text LANGUAGE sql AS $$SELECT 'own'$$;
      CREATE FUNCTION random(int, int) RETURNS int RETURN -1;
      CREATE FUNCTION uuidv7() RETURNS text RETURN 'own'`);
    expect(
      await sql.must('SELECT array_sort(ARRAY[1]), random(1, 2), uuidv7(), random() >= 0'),
    ).toBe('own|-1|own|t');
  }));

test('writers outside SQL get a default of uuidv7()', () =>
  withDatabase({}, async ({ open, database }) => {
    const sql = new TestConnection(open);
    await sql.must('CREATE TABLE t (id uuid PRIMARY KEY DEFAULT uuidv7(), n int)');
    await database.collection('t').insert({ n: 1 });
    await database.query('FOR n IN 2..3 INSERT { n } INTO t').all();
    expect(await sql.must('SELECT array_agg(n ORDER BY id) FROM t')).toBe('{1,2,3}');
  }));

test.each([
  ["SELECT JSON_OBJECT('a': 1)", 'JSON_OBJECT with keys and values'],
  ["SELECT JSON_VALUE('1', '$')", 'JSON_VALUE'],
  ["SELECT * FROM JSON_TABLE('[]', '$' COLUMNS (a int))", 'JSON_TABLE'],
  ['SELECT xmlelement(name a)', 'XML'],
])('the refusal of %s uses the words of SQL', (query, feature) =>
  withDatabase({}, async ({ open }) => {
    await expect(new TestConnection(open).must(query)).rejects.toThrow(
      `0A000 ${feature} is not supported`,
    );
  }),
);
