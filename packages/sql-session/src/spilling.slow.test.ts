import { afterAll, describe, expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import {
  randomStatements,
  scriptNames,
  scriptStatements,
  seeds,
  startReference,
} from './testing/postgres-reference.ts';
import { TestConnection } from './testing/sql-connection.ts';

const postgres = await startReference();
afterAll(() => postgres?.end());

/** Every operator spills every row, and `IN`, `ANY` and `ALL` join their subqueries. */
const spilling = [1, 3].map((shards) => ({ shards, queryLimits: { spillThresholdBytes: 1 } }));

describe.skipIf(postgres === undefined)(
  'the same as PostgreSQL with little memory',
  { timeout: 600_000 },
  () => {
    test.each(scriptNames)('%s', async (name) => {
      expect((await postgres!.differences(scriptStatements(name), spilling)).join('\n')).toBe('');
    });

    test.each(seeds(process.env['SQL_SEEDS']))('random queries, seed %i', async (seed) => {
      expect((await postgres!.differences(randomStatements(seed), spilling)).join('\n')).toBe('');
    });

    test('tables that are larger than the memory of a query', async () => {
      const count = (condition: string): string =>
        `SELECT count(*), sum(id) FROM t a WHERE ${condition}`;
      const update = `WITH u AS (UPDATE t SET g = g + 1 WHERE id < 105 RETURNING id, s)
        SELECT id FROM u UNION ALL SELECT -id FROM u WHERE s IN (SELECT s FROM t WHERE id > 101)`;
      const statements = [
        'CREATE TABLE t (id int PRIMARY KEY, g int, s text)',
        `INSERT INTO t SELECT i, i % 13, repeat(md5(nullif(i % 11000, 7)::text), 8) FROM generate_series(1, 12000) i`,
        count('s IN (SELECT s FROM t WHERE g > 0)'),
        count('s NOT IN (SELECT s FROM t WHERE g > 0 AND s IS NOT NULL)'),
        count('g = 1 OR (s, g) IN (SELECT s, g FROM t WHERE id > 99)'),
        count('id < 900 AND id > ALL (SELECT g FROM t WHERE id < 2000)'),
        count('id < 3 AND s >= ANY (SELECT s FROM t)'),
        count('id < 3 AND s IN (SELECT s FROM t b WHERE b.id > a.id)'),
        // These subqueries first run after thousands of rows are ready.
        'SELECT id FROM t UNION ALL SELECT -id FROM t WHERE s IN (SELECT s FROM t WHERE g > 0)',
        'SELECT i, CASE WHEN i > 5000 THEN repeat(md5(i::text), 8) IN (SELECT s FROM t WHERE s IS NOT NULL) END FROM generate_series(1, 6000) i',
        "SELECT i, (SELECT i > ANY (SELECT g + i FROM t WHERE i = 5000 AND s > '')) FROM generate_series(4999, 5001) i",
        count('NOT EXISTS (SELECT FROM t b WHERE b.s = a.s AND b.id <> a.id)'),
        'SELECT count(b.id), sum(a.id - b.id) FROM t a LEFT JOIN t b ON a.s = b.s AND a.g < b.g',
        'SELECT percentile_disc(ARRAY[0, 0.3, 1]) WITHIN GROUP (ORDER BY s), mode() WITHIN GROUP (ORDER BY s) FROM t',
        `SELECT rank('8') WITHIN GROUP (ORDER BY s), dense_rank('f') WITHIN GROUP (ORDER BY s) FROM t`,
        `SELECT g % 2, count(DISTINCT s) FILTER (WHERE id > 9), string_agg(left(s, 1), '' ORDER BY s DESC, id) FROM t GROUP BY 1`,
        'SELECT g, cardinality(array_agg(s)) FROM t GROUP BY g',
        'WITH w AS (SELECT s, random() r FROM t) SELECT count(*) FROM w a JOIN w b USING (s, r)',
        'WITH RECURSIVE r AS (SELECT g, s FROM t UNION ALL SELECT g / 4, s FROM r WHERE g > 0) SELECT count(s) FROM r',
        'DELETE FROM t WHERE id < 99 AND s IN (SELECT s FROM t WHERE id > 11050 OR id BETWEEN 99 AND 11000) RETURNING id',
        // The update precedes the subquery, and must take effect once.
        update,
        'SELECT id, g FROM t WHERE id < 110',
      ];
      const queryLimits = { memoryBytesMax: 4 * 2 ** 20 };
      const setups = [1, 3].map((shards) => ({ shards, queryLimits }));
      expect((await postgres!.differences(statements, setups)).join('\n')).toBe('');
    });
  },
);

test.each([1, 3])(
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
