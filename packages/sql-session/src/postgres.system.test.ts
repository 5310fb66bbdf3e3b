import { afterAll, describe, expect, test } from 'vitest';
import { drawThresholds } from '@themisdb/testing';
import { byEffort, seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import {
  randomStatements,
  scripts,
  spilling,
  startReference,
} from './testing/postgres-reference.ts';
import { inOtherModels } from './testing/random-sql.ts';

const postgres = await startReference();
afterAll(() => postgres?.end());

describe('the same as PostgreSQL', needs('PostgreSQL', postgres !== undefined), () => {
  test.each(scripts)('the results stored in $name', async ({ path, text }) => {
    await expect(await postgres!.runScript(text)).toMatchFileSnapshot(path);
  });

  test('long lists, which the parser packs', async () => {
    const list = (count: number, item: (i: number) => string, separator = ','): string =>
      Array.from({ length: count }, (_, i) => item(i)).join(separator);
    const mixed = (i: number): string =>
      [`${i}`, `${i}.50`, `'${i}'`, 'NULL', `${i}00000000000`][i % 5]!;
    const bound = (count: number): string =>
      ` \\bind [${list(count, (i) => (i % 7 === 6 ? 'null' : `"${i}"`))}]`;
    const statements = [
      'CREATE TABLE t (id serial PRIMARY KEY, n numeric, s varchar(5), d date, a int[])',
      `INSERT INTO t VALUES ${list(400, (i) => `(${i % 2 ? 'DEFAULT' : -i - 1}, ${mixed(i)}, upper('s${i}'), '${1600 + i}-02-03', ARRAY[${i}, 1])`)}`,
      `INSERT INTO t (s, n) VALUES ${list(1000, (i) => `('${i * 101}', 1)`)}`,
      'SELECT * FROM t',
      `SELECT id, n IN (${list(2000, mixed)}) FROM t WHERE id IN (${list(2000, (i) => `${3 * i}`)})`,
      `SELECT count(*) FROM t WHERE ${list(2000, (i) => `s = 'S${2 * i}'`, ' OR ')}`,
      `SELECT count(*) FROM t WHERE id = ANY (ARRAY[${list(2000, (i) => `$${i + 1}::int`)}])${bound(2000)}`,
      `SELECT count(*) FROM t WHERE id <> $2001 AND n IN (${list(2000, (i) => `$${i + 1}`)})${bound(2001)}`,
      `SELECT sum(a), max(b) FROM (VALUES ${list(1000, (i) => `(${mixed(i)}, $${i + 1})`)}) v (a, b)${bound(1000)}`,
    ];
    expect((await postgres!.differences(statements, [{ shards: 3 }])).join('\n')).toBe('');
  });

  test.each(seedsByEffort(1, 1, 20))(
    'random queries, seed %i',

    async (seed) => {
      const shards = seed % 2 === 0 ? 1 : 3;
      const setups = [
        { shards },
        { shards, thresholds: drawThresholds(seed) },
        ...byEffort([], spilling.slice(0, 1), spilling),
      ];
      expect((await postgres!.differences(randomStatements(seed), setups)).join('\n')).toBe('');
    },
  );

  test.each(seedsByEffort(2, 2, 20))(
    'random queries on documents, edges, vectors and time series, seed %i',
    async (seed) => {
      const found = await postgres!.differences(
        randomStatements(seed),
        [{ shards: seed % 2 === 0 ? 1 : 3 }],
        (each) => inOtherModels(each, 2 * seed),
      );
      expect(found.join('\n')).toBe('');
    },
  );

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
    const setups = byEffort([3], [3], [1, 3]).map((shards) => ({ shards, queryLimits }));
    expect((await postgres!.differences(statements, setups)).join('\n')).toBe('');
  });
});
