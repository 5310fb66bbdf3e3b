import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';

test('a text index evaluates phrases, weights and negations', longTest, () =>
  withCountingSql(2, async ({ sql, measure }) => {
    const prng = new Prng(1);
    const word = (): string => prng.pick(['cat', 'car', 'dog', 'fox', 'the']);
    const text = (): string => `'${Array.from({ length: 3 }, word).join(' ')}'`;
    const query = (depth: number): string =>
      prng.pick(['', '', '!']) +
      (depth === 0
        ? prng.pick([word(), word(), `${word()}:A`, 'ca:*', 'ca:*D'])
        : `(${query(depth - 1)} ${prng.pick(['&', '|', '<->', '<2>'])} ${query(prng.pick([0, depth - 1]))})`);
    const [a, b] = ['a', 'b'].map((name) => `to_tsvector('english', ${name})`);
    await sql.rows(
      'CREATE TABLE plain (id serial, a text, b text, v tsvector)',
      `INSERT INTO plain (a, b) VALUES (NULL, NULL), (repeat('cat ', 300) || 'dog', ''), ${Array.from({ length: 40 }, () => `(${text()}, ${text()})`).join()}`,
      `UPDATE plain SET v = setweight(${a}, 'A') || CASE WHEN id % 7 = 0 THEN strip(${b}) ELSE ${b} END`,
      'CREATE TABLE t AS SELECT * FROM plain WHERE id < 20',
      'CREATE INDEX ON t USING gin (v)',
      `CREATE INDEX ON t USING gin ((${a} || ${b}))`,
      'INSERT INTO t SELECT * FROM plain WHERE id BETWEEN 20 AND 30',
      'BEGIN',
      'INSERT INTO t SELECT * FROM plain WHERE id > 30',
    );
    const random = Array.from({ length: byEffort(12, 100, 1000) }, () => query(2));
    for (const given of [
      'cat <-> dog',
      'cat <-> !cat',
      'dog & !(cat <-> dog)',
      '!cat',
      'the',
      ...random,
    ])
      for (const vector of ['v', "coalesce(v, '')", a, `setweight(${a}, 'A')`, `${a} || ${b}`]) {
        const search = (table: string) =>
          measure(
            `SELECT id FROM ${table} WHERE ${vector} @@ to_tsquery('english', $1) ORDER BY id`,
            [given],
          );
        const { result, rowsRead } = await search('t');
        expect(result, `${vector} @@ ${given}`).toBe((await search('plain')).result);
        // The null and the long text may need a recheck.
        if (vector === 'v' || vector === a)
          expect(rowsRead, given).toBeLessThanOrEqual(
            Number(result.split(' ')[1]) + (vector === a ? 2 : 0),
          );
      }
    await sql.rows('COMMIT');
  }),
);
