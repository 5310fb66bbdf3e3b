// The index of an exclusion constraint also answers whether a range is free.
import { expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

const isFree = (range: string, room = 'room = 1'): string =>
  `SELECT id FROM bookings WHERE ${room} AND during && ${range} ORDER BY id`;
/** The same query, in a form that no index serves. */
const byScan = (text: string): string =>
  text.replace(/during && (.*) ORDER/, '(during && $1) IS TRUE ORDER');

test.each([1, 3])(
  'a query reads only the ranges that can overlap its own, on %i shards',
  (shards) =>
    withCountingSql(shards, async ({ sql, measure }) => {
      await sql.rows(
        `CREATE TABLE bookings (id int, room int, during tstzrange, is_cancelled bool DEFAULT false)`,
        `INSERT INTO bookings SELECT i, i % 2, tstzrange(at, at + '1 hour')
       FROM generate_series(0, 599) i, LATERAL (SELECT timestamptz '2020-05-01 Z' + i / 2 * interval '1 hour') t (at)`,
        'ALTER TABLE bookings ADD EXCLUDE USING gist (room WITH =, during WITH &&) WHERE (NOT is_cancelled)',
      );
      const range = "tstzrange('2020-05-09 00:30Z', '2020-05-09 02:00Z')";
      const text = isFree(range, 'NOT is_cancelled AND room = 1');
      expect(await sql.rows(text)).toEqual(['385', '387']);
      expect((await measure(text)).rowsRead).toBeLessThanOrEqual(3);
      const bound = isFree('$1', 'NOT is_cancelled AND room = $2');
      const { rowsRead } = await measure(bound, ['[2020-05-09 00:30Z,2020-05-09 02:00Z)', '1']);
      expect(rowsRead).toBeLessThanOrEqual(3);
      const plan = (await sql.rows(`EXPLAIN ${text}`)).join('\n');
      expect(plan).toMatch(/Index Cond: .*during && /);
      expect(plan).not.toContain('ARRAY');
    }),
);

test.each([1, 3])('it finds the same rows as a scan, on %i shards', (shards) =>
  withCountingSql(shards, async ({ sql, env: { prng } }) => {
    const bound = (): string => (prng.chance(0.1) ? 'NULL' : String(prng.between(0, 40)));
    const range = (length = prng.between(0, 6)): string => {
      const [start, brackets] = [bound(), prng.pick(['[)', '[]', '()', '(]'])];
      return prng.chance(0.05)
        ? 'NULL::numrange'
        : `numrange(${start}, ${start} + ${length}, '${brackets}')`;
    };
    const row = (id: number): string =>
      `(${id}, ${prng.pick(['1', '1', '2', 'NULL'])}, ${range()})`;
    const compare = async (): Promise<void> => {
      for (let i = 0; i < byEffort(10, 40, 500); i++) {
        const text = isFree(range(), prng.pick(['room = 1', 'room IN (1, 2)', 'room IS NULL']));
        expect(await sql.rows(text), text).toEqual(await sql.rows(byScan(text)));
      }
    };
    await sql.rows(
      `CREATE TABLE bookings (id int, room int, during numrange,
         EXCLUDE USING gist (room WITH =, during WITH &&) DEFERRABLE)`,
      "INSERT INTO bookings SELECT -i, i + 2, '[0,1)' FROM generate_series(1, 300) i",
    );
    for (let id = 0; id < 40; id++) await sql.outcome(`INSERT INTO bookings VALUES ${row(id)}`);
    await compare();
    // Until the constraint is checked, a long range can lie behind the entry before a start.
    await sql.rows(
      'BEGIN',
      'SET CONSTRAINTS ALL DEFERRED',
      "INSERT INTO bookings VALUES (99, 1, '[-1,99)')",
    );
    await compare();
  }),
);
