import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { TestConnection } from './testing/sql-connection.ts';

test.each(byEffort([], [1, 3]))(
  'a statement that starts again in a transaction writes once, on %i shards',
  (shards) =>
    withDatabase({ shards, queryLimits: { spillThresholdBytes: 1 } }, async ({ open }) => {
      const connection = new TestConnection(open);
      const update = `WITH u AS (UPDATE t SET n = n + 1 WHERE id < 3 RETURNING id, s)
        SELECT id FROM u WHERE s IN (SELECT s FROM t WHERE id > 1)`;
      const counters = (): Promise<string> => connection.must('SELECT n FROM t WHERE id < 4');
      await connection.must('CREATE TABLE t (id int PRIMARY KEY, n int, s text)');
      await connection.must(
        'INSERT INTO t SELECT i, 0, md5(i::text) FROM generate_series(1, 99) i',
      );
      await connection.must('BEGIN; UPDATE t SET n = 10 WHERE id = 2');
      expect(await connection.must(update)).toBe('2');
      await connection.must(`SAVEPOINT a; ${update}`);
      expect(await counters()).toBe('0, 12, 2');
      await connection.must('ROLLBACK TO a; COMMIT');
      expect(await counters()).toBe('0, 1, 11');
    }),
);

test.each(byEffort([3], [1, 3]))(
  'a large subquery repeats no call of nextval, on %i shards',
  (shards) =>
    withDatabase({ shards, queryLimits: { spillThresholdBytes: 1 } }, async ({ open }) => {
      const connection = new TestConnection(open);
      await connection.must(`CREATE TABLE t (id int PRIMARY KEY, n serial);
        INSERT INTO t SELECT i, 0 FROM generate_series(1, 99) i;
        CREATE FUNCTION draw() RETURNS bigint LANGUAGE plpgsql AS $$BEGIN RETURN nextval('t_n_seq'); END$$`);
      const statements = [
        'INSERT INTO t VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 1 WHERE excluded.id IN (SELECT id FROM t)',
        'WITH u AS (UPDATE t SET n = draw() WHERE id = 1 RETURNING n) SELECT n IN (SELECT id FROM t) FROM u',
        'SELECT draw() > ALL (SELECT id FROM t)',
      ];
      for (const [i, text] of statements.entries()) {
        await connection.must(text);
        expect(await connection.must('SELECT lastval()'), text).toBe(String(i + 1));
      }
    }),
);

test.each(byEffort([], [3], [1, 3]))(
  'groups spill if their states are large, on %i shards',
  (shards) =>
    withDatabase({ shards, queryLimits: { spillThresholdBytes: 100_000 } }, async ({ open }) => {
      const connection = new TestConnection(open);
      await connection.must(`CREATE TABLE t (id int PRIMARY KEY, s text, v vector(500));
      INSERT INTO t SELECT i, repeat('x', 4000) || i, array_fill(i, ARRAY[500])::vector
      FROM generate_series(0, 199) i`);
      for (const [aggregate, expected] of [
        ['max(s)', `repeat('x', 4000) || (2 * g + 1)`],
        ['sum(v)', 'array_fill(4 * g + 1, ARRAY[500])::vector'],
        ['avg(v)', 'array_fill(2 * g + 0.5, ARRAY[500])::vector'],
      ]) {
        const query = `SELECT count(*) FROM (SELECT id / 2 AS g, ${aggregate} AS a FROM t GROUP BY 1) groups
        WHERE a = ${expected}`;
        expect(await connection.must(query), aggregate).toBe('100');
        expect(
          await connection.must(`EXPLAIN (ANALYZE, FORMAT JSON) ${query}`),
          aggregate,
        ).toContain('Spilled Bytes');
      }
    }),
);

test('groups fit into the memory if their large inputs come late', longTest, () =>
  withDatabase({ queryLimits: { memoryBytesMax: 16 * 2 ** 20 } }, async ({ open }) => {
    const connection = new TestConnection(open);
    const text = `CASE WHEN i < 5000 THEN 'a' ELSE repeat('x', 8000) || i END`;
    const vector = 'CASE WHEN i >= 5000 THEN array_fill(i, ARRAY[1000])::vector END';
    for (const [aggregate, expected] of [
      [`min(${text})`, `'a'`],
      [`max(${text})`, `repeat('x', 8000) || (g + 5000)`],
      [`sum(${vector})`, 'array_fill(g + 5000, ARRAY[1000])::vector'],
    ]) {
      const query = `SELECT count(*) FROM (
        SELECT i % 1250 AS g, ${aggregate} AS a FROM generate_series(0, 6249) i GROUP BY 1) groups
      WHERE a = ${expected}`;
      expect(await connection.must(query), aggregate).toBe('1250');
    }
  }),
);

test('a running maximum charges a large value once', () =>
  withDatabase({}, async ({ open }) => {
    const query = `SELECT count(m) FROM (
      SELECT max(CASE i WHEN 1 THEN repeat('z', 1000000) ELSE 'a' END) OVER (ORDER BY i) AS m
      FROM generate_series(1, 1000) i) maxima`;
    expect(await new TestConnection(open).must(query)).toBe('1000');
  }));
