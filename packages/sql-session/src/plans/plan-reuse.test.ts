import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

test('a plan does not depend on the nulls and digits of the values that it stores', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows('CREATE TABLE t (id int PRIMARY KEY, a int, b text, c date, n numeric)');
    let plans = 0;
    for (let i = 0; i < 16; i++) {
      const given = ['1', 'x', '2026-01-01', `${'9'.repeat(1 + 2 * i)}.5`];
      const values = [String(i), ...given.map((each, at) => ((i >> at) & 1 ? null : each))];
      for (const text of [
        'INSERT INTO t VALUES ($1, $2, $3, $4, $5)',
        'UPDATE t SET a = a * $2, b = $3, c = $4, n = $5 WHERE id = $1',
      ])
        if (!(await measure(text, values)).isPlanCached) plans++;
      expect((await sql.outcome(`SELECT * FROM t WHERE id = ${i}`)).rows).toEqual([values]);
    }
    expect(plans).toBe(2);
  }));

test('a stored parameter that also reaches a condition can be null in a later execution', () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows('CREATE TABLE t (a int UNIQUE)', 'INSERT INTO t VALUES (1), (NULL)');
    const tags = async (text: string): Promise<unknown[]> => [
      (await sql.outcome(text, ['1'])).tag,
      (await sql.outcome(text, [null])).tag,
    ];
    expect(await tags('SELECT 1 FROM t JOIN (VALUES ($1::int)) v (a) USING (a)')).toEqual([
      'SELECT 1',
      'SELECT 0',
    ]);
    expect(await tags('INSERT INTO t VALUES ($1) ON CONFLICT (a) DO NOTHING')).toEqual([
      'INSERT 0 0',
      'INSERT 0 1',
    ]);
  }));

test('lists of composite keys share one plan, however often the sample has their values', () =>
  withCountingSql(1, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE stock (place int, item int, PRIMARY KEY (place, item))',
      'INSERT INTO stock SELECT 1 + n % 20, n / 20 FROM generate_series(0, 9999) n',
    );
    const lines = Array.from({ length: 10 }, (_, line) => line);
    const keys = lines.map((line) => `($1, $${line + 2})`);
    const text = `SELECT * FROM stock WHERE (place, item) IN (${keys.join()})`;
    let plans = 0;
    for (let n = 1; n <= 20; n++)
      if (
        !(await measure(text, [n, ...lines.map((line) => 50 * line + n)].map(String))).isPlanCached
      )
        plans++;
    expect(plans).toBe(1);
  }));

const partitioned = [
  'CREATE TABLE p (k int, v int) PARTITION BY RANGE (k)',
  ...Array.from(
    { length: 12 },
    (_, i) => `CREATE TABLE p${i} PARTITION OF p FOR VALUES FROM (${2 * i}) TO (${2 * i + 2})`,
  ),
  'INSERT INTO p SELECT i, i FROM generate_series(0, 23) i',
];

test(
  'parameters prune partitions while planning, and each partition keeps its plan',
  longTest,
  () =>
    withCountingSql(1, async ({ sql, measure }) => {
      await sql.rows(...partitioned);
      const text = 'SELECT v FROM p WHERE k = $1';
      const { rows } = await sql.outcome(`EXPLAIN ${text}`, ['7']);
      expect(new Set(rows!.join().match(/\bp\d+\b/g))).toEqual(new Set(['p3']));
      for (let k = 0; k < 24; k += 2) await measure(text, [String(k)]);
      for (let k = 1; k < 24; k += 2) {
        expect(await measure(text, [String(k)])).toMatchObject({ isPlanCached: true, rowsRead: 2 });
        expect((await sql.outcome(text, [String(k)])).rows).toEqual([[String(k)]]);
      }
      for (const k of [null, '30']) expect((await sql.outcome(text, [k])).rows).toEqual([]);
      await sql.rows('CREATE TABLE rest PARTITION OF p DEFAULT', 'INSERT INTO p VALUES (30, 30)');
      expect((await sql.outcome(text, ['30'])).rows).toEqual([['30']]);
    }),
);

test('in a function, $1 prunes partitions by the argument of the function', longTest, () =>
  withCountingSql(1, async ({ sql }) => {
    await sql.rows(
      ...partitioned,
      `CREATE FUNCTION in_sql(int, int) RETURNS SETOF int STABLE LANGUAGE sql AS 'SELECT v FROM p WHERE k = $2'`,
      `CREATE FUNCTION in_code(int, int) RETURNS int LANGUAGE plpgsql
         AS 'BEGIN RETURN (SELECT v FROM p WHERE k = $2 AND v > $1); END'`,
    );
    const text = 'SELECT v, in_code(1, 9) FROM in_sql(1, 7) v WHERE v > $1 AND v < $2';
    expect(await sql.outcome(text, ['0', '20'])).toMatchObject({ rows: [['7', '9']] });
  }),
);
