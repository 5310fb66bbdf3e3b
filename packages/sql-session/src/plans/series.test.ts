import { expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql, withLiterals, withParameters } from '../testing/rows-read.ts';

const before = "time < «'1970-01-01 09:00Z'»";

const atEnds = [
  'SELECT DISTINCT host FROM cpu',
  'SELECT count(DISTINCT host) FROM cpu',
  `SELECT DISTINCT ON (host) host, time, value FROM cpu WHERE ${before} ORDER BY host, time DESC`,
  'SELECT DISTINCT ON (tags) tags, value FROM cpu ORDER BY tags, time',
  "SELECT host, first(value, time), last(value, time), max(time) FROM cpu WHERE core <> «'c1'» GROUP BY 1",
  'SELECT * FROM (SELECT host, value, row_number() OVER (PARTITION BY host ORDER BY time DESC) n FROM cpu) s WHERE n <= 3',
];

const others = [
  `SELECT host, time_bucket(«'1 hour'», time), first(value, time), last(value, time), max(value) FROM cpu GROUP BY 1, 2`,
  'SELECT DISTINCT ON (host) host, time FROM cpu WHERE value < «50» ORDER BY host, time DESC',
  'SELECT DISTINCT ON (host) host, time FROM cpu ORDER BY host, value DESC, time',
  'SELECT DISTINCT ON (value) value, time FROM cpu ORDER BY value, time',
  'SELECT host, last(value, time), count(*) FROM cpu GROUP BY 1',
  'SELECT host, last(time, value + extract(epoch FROM time) / 1e6), max(value) FROM cpu GROUP BY 1',
  'SELECT host, last(value, time) FILTER (WHERE value < 50), max(time) FILTER (WHERE value < 50) FROM cpu GROUP BY 1',
  "SELECT time_bucket('1 day', time), last(value, time) FROM cpu GROUP BY 1",
  `SELECT time_bucket(«'1 hour'», time), host, avg(value) FROM cpu WHERE ${before} AND value > 3 GROUP BY 1, 2`,
];

test.each(byEffort([1], [1, 4]))(
  'a time series reads only the points that matter, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure }) => {
      await sql.rows(
        'CREATE TABLE cpu () USING timeseries',
        `INSERT INTO cpu (time, value, host, core)
        SELECT to_timestamp(g * 400.007), abs(g * 37 % 101), 'h' || abs(g % 3), 'c' || abs(g % 2) FROM generate_series(-300, 300) g`,
        `INSERT INTO cpu (time, value, host, core)
        SELECT to_timestamp(g * 200.003 + 1), abs(g * 37 % 101), 'long', 'c0' FROM generate_series(-300, 300) g`,
        'CREATE TABLE plain AS SELECT time, value, tags, host::text, core::text FROM cpu',
      );
      for (const query of [...atEnds, ...others]) {
        const expected = await measure(withLiterals(query).replace('cpu', 'plain'));
        expect.soft(expected.result, query).toMatch(/^SELECT [1-9]/);
        for (const [text, params] of new Map([[withLiterals(query), []], withParameters(query)])) {
          const { result, rowsRead } = await measure(text, params);
          expect.soft(result, text).toBe(expected.result);
          if (atEnds.includes(query)) expect.soft(rowsRead, text).toBeLessThanOrEqual(28);
        }
      }
      const differing = `SELECT FROM cpu GROUP BY host, time_bucket('1 hour', time) HAVING first(time, time) <> min(time) OR last(time, time) <> max(time)`;
      expect(await sql.rows(differing)).toEqual([]);
      // Only an expression over columns counts the values that no kernel has computed, and not below a Gather.
      if (shards > 1) return;
      const valuesWithoutKernel = async (key: string): Promise<number> => {
        const plan = await sql.rows(
          `EXPLAIN ANALYZE SELECT ${key}, avg(value) FROM cpu WHERE host = 'long' GROUP BY 1`,
        );
        return Number(/without Kernel: (\d+)/.exec(plan.join())?.[1] ?? 0);
      };
      expect(await valuesWithoutKernel('md5(time::text)')).toBeGreaterThan(500);
      expect(await valuesWithoutKernel("time_bucket('1 hour', time)")).toBe(0);
    }),
);

test('a timestamp in January 1970 is not mistaken for seconds', () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows(
      'CREATE TABLE cpu () USING timeseries',
      "INSERT INTO cpu (time, value) VALUES ('1970-01-10', 1), ('1970-01-11', 2)",
      "DELETE FROM cpu WHERE time = '1970-01-10'",
    );
    expect(await sql.rows('SELECT time FROM cpu')).toEqual(['1970-01-11 00:00:00+00']);
  }));
