import { withDatabase } from '@themisdb/database/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const conditions = [
  "id = 3 OR o = same('a'::text)",
  "o IN (SELECT o FROM t WHERE id > 9) OR o <> same('a'::text)",
  'id = 3 OR id = same(1)',
  'id = 3 OR same(1) IS NULL',
  'id = 3 OR NOT same(false)',
  'CASE WHEN same(1) = 1 THEN id = 1 ELSE id = 2 END',
  "o = coalesce(same('b'::text), 'a')",
  "o LIKE coalesce(same('%b'::text), 'a%')",
  'o IS NOT DISTINCT FROM same(NULL::text)',
  'id = ANY (same(ARRAY[1, NULL]))',
  'id > same(1)',
  `j @> coalesce(same('{"a": 2}'::jsonb), '{"b": 1}')`,
  'EXISTS (SELECT FROM t u WHERE u.o = t.o AND (u.id = same(2) OR u.id > 9))',
];

test('the planner assumes nothing about the result of a stable function', longTest, () =>
  withDatabase({ shards: 3 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, o text UNIQUE, j jsonb);
      INSERT INTO t VALUES (1, 'a', '{"b": 1}'), (2, 'b', '{"a": 2}'), (3, NULL, NULL);
      CREATE FUNCTION same(anyelement) RETURNS anyelement STABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1; END'`);
    for (const condition of conditions) {
      const query = `SELECT sum(1 << id) FROM t WHERE ${condition}`;
      expect
        .soft(await sql.query(query), condition)
        .toBe(await sql.must(query.replaceAll('same', '')));
    }
  }),
);

test('a definition cannot use a computed field, which would depend on the search path of its reader', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      `CREATE TABLE t (id int); CREATE FUNCTION odd(t) RETURNS bool IMMUTABLE RETURN $1.id % 2 = 1; SELECT t.odd FROM t`,
    );
    for (const text of [
      'CREATE VIEW v AS SELECT t.odd FROM t',
      'CREATE POLICY p ON t USING (t.odd)',
      'ALTER TABLE t ADD CHECK (t.odd)',
    ])
      expect.soft(await sql.query(text), text).toBe('ERROR 42703');
  }));
