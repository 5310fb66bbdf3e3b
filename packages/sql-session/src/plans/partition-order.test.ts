import { expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

test.each([
  ['int', (day: number) => `${day - 5}`, 'i - 5'],
  ['timestamptz', (day: number) => `'2026-01-${day + 1}'`, `date '2026-01-01' + i`],
])(
  'ranges of %s are read in their order until the limit is reached',
  longTest,
  (type, bound, key) =>
    withCountingSql(2, async ({ sql, measure }) => {
      await sql.rows(
        `CREATE TABLE plain (k ${type}, v int)`,
        'CREATE TABLE p (LIKE plain) PARTITION BY RANGE (k)',
        ...[3, 0, 5, 1, 4, 2].map(
          (i) =>
            `CREATE TABLE p${i} PARTITION OF p FOR VALUES FROM (${i === 0 ? 'MINVALUE' : bound(2 * i)}) TO (${bound(2 * i + 2)})`,
        ),
        `INSERT INTO plain SELECT ${key}, 12 * j + i FROM generate_series(0, 11) i, generate_series(1, 5) j`,
        'INSERT INTO p SELECT * FROM plain',
      );
      const check = async (rest: string, rowsMax: number): Promise<void> => {
        const expected = await sql.rows(`SELECT k, v FROM plain ${rest}`);
        expect(await sql.rows(`SELECT k, v FROM p ${rest}`), rest).toEqual(expected);
        expect((await measure(`SELECT v FROM p ${rest}`)).rowsRead, rest).toBeLessThanOrEqual(
          rowsMax,
        );
      };
      await check('ORDER BY k DESC, v LIMIT 3', 10);
      await check('ORDER BY k NULLS FIRST, v DESC LIMIT 4 OFFSET 9', 20);
      await check('WHERE v % 2 = 0 ORDER BY k, v LIMIT 12', 30);
      await check('ORDER BY v, k LIMIT 3', 60);
      await sql.rows(
        'CREATE TABLE rest PARTITION OF p DEFAULT',
        ...['p', 'plain'].map((table) => `INSERT INTO ${table} VALUES (NULL, 0)`),
      );
      await check('ORDER BY k DESC, v LIMIT 3', 61);
    }),
);
