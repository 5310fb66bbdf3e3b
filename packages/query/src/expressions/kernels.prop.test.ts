import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { sampleByEffort, seedsByEffort } from '@themisdb/testing/effort';
import { TestDatabase } from '../testing/test-database.ts';

// The kernels of SQL are tested in the package sql-session.

const strays = [null, 0, -0, 1e308, 2 ** 53, '', '5', '\uffff', true, false, [], [1], { x: 1 }];
const kinds: Record<string, (prng: Prng) => unknown> = {
  integers: (prng) => prng.between(-9, 30),
  fractions: (prng) => prng.below(1000) / 8,
  texts: (prng) =>
    Array.from({ length: prng.below(6) }, () => prng.pick(['a', 'b', 'B', '\n', 'é', '😀'])).join(
      '',
    ),
  words: (prng) =>
    Array.from({ length: prng.below(6) }, () => prng.pick('@AZ[`az{'.split(''))).join(''),
  categories: (prng) => prng.pick(['a', 'b']),
  mixtures: (prng) => prng.pick<unknown>(strays),
};
const expressions = [
  ...'+ - * / % < <= == != >= > && || ?:'
    .split(' ')
    .flatMap((operator) => ['d.b', '$', 'null'].map((right) => `d.a ${operator} ${right}`)),
  ...['a%', '%a%b', '%%', '_%'].flatMap((pattern) => [
    `d.a LIKE "${pattern}"`,
    `d.a NOT LIKE "${pattern}"`,
  ]),
  ...'d.a IN [$, $]; d.a NOT IN [$, $]; $ < d.a; d.a ? d.b : $; [d.a, d.b][1]; [d.a, d.b][-1]; LENGTH(d.a)'.split(
    '; ',
  ),
  ...'LOWER(d.a); UPPER(d.a); FLOOR(d.a); CEIL(d.a); LEFT(d.a, 2); SUBSTRING(d.a, 1, 2); CONTAINS(d.a, "é"); STARTS_WITH(d.a, "a")'.split(
    '; ',
  ),
];

const cases = seedsByEffort(1, 2, 3).flatMap((seed) =>
  Object.keys(kinds).map((kind) => ({ seed, kind })),
);

test.each(sampleByEffort(cases, 1))(
  'a collection of $kind gives the results of an array, seed $seed',
  ({ seed, kind }) =>
    TestDatabase.with(async (database) => {
      const prng = new Prng(seed);
      const value = (): unknown =>
        prng.chance(0.015)
          ? prng.pick<unknown>(strays)
          : prng.chance(0.015)
            ? null
            : kinds[kind]!(prng);
      await database.load(
        'c',
        Array.from({ length: 120 }, (_, id) => ({ id, a: value(), b: value() })),
      );
      const all = await database.query('FOR d IN c RETURN d');
      for (const rest of [
        ...expressions.map(
          (text) =>
            `COLLECT id = d.id, v = (${text.replaceAll('$', () => JSON.stringify(value()))}) RETURN v`,
        ),
        'COLLECT a = d.a WITH COUNT INTO n RETURN [a, n]',
        'COLLECT g = d.id % 3 AGGREGATE s = SUM(d.a), m = AVG(d.a), l = MIN(d.a), h = MAX(d.a), n = COUNT_DISTINCT(d.a) RETURN [s, m, l, h, n]',
        'SORT d.a DESC, d.id LIMIT 9 RETURN d.id',
        'SORT d.a, d.b DESC RETURN DISTINCT d.b',
        'LET l = d.id % 2 ? [d.a, d.b] : [] FOR x IN l RETURN [l, x]',
        'FOR e IN c FILTER d.a == e.b COLLECT id = d.id WITH COUNT INTO n RETURN [id, n]',
      ]) {
        const text = `FOR d IN c ${rest}`;
        expect(await database.query(text), text).toEqual(
          await database.query(text.replaceAll('IN c ', 'IN @all '), { all }),
        );
      }
    }),
);
