import { expect, test } from 'vitest';
import { compareValues, Prng, type Value } from '@themisdb/base';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { TestDatabase } from '../../testing/test-database.ts';

// The long pieces make keys that differ only around or after the end of their normalized form.
const pieces = ['a', 'b', '\0', '\x7f', 'é', '\uffff', '😀', 'a'.repeat(46), 'a'.repeat(92)];
const others: Value[] = [
  null,
  false,
  true,
  0,
  -1.5,
  2n ** 53n + 1n,
  [],
  [null],
  {},
  { a: 1 },
  { b: 0 },
];

function randomValue(prng: Prng, textShare: number): Value {
  if (prng.chance(textShare))
    return Array.from({ length: prng.below(4) }, () => prng.pick(pieces)).join('');
  return prng.chance(0.3) ? [randomValue(prng, 0.3), prng.below(2)] : prng.pick(others);
}

test.each(
  sampleByEffort([1, 2, 3, 4], 1).flatMap((seed) => [
    [seed, Infinity],
    [seed, 8000],
  ]),
)(
  'sorts and groups equal those of an array, seed %i, in %d bytes',
  longTest,
  (seed, spillThresholdBytes) =>
    TestDatabase.with(
      async (database) => {
        const prng = new Prng(seed);
        const documents = Array.from({ length: 700 }, (_, n) => ({
          n,
          text: randomValue(prng, 1),
          any: randomValue(prng, 0.3),
        }));
        await database.load('c', documents);
        const all = (await database.query('FOR d IN c RETURN d.n')).map(
          (n) => documents[n as number]!,
        );
        for (const [first, second] of [
          ['text', 'any'],
          ['any', 'text'],
        ] as const) {
          for (const sign of [1, -1]) {
            const expected = all
              .toSorted(
                (a, b) =>
                  sign * compareValues(a[first], b[first]) || compareValues(a[second], b[second]),
              )
              .map(({ n }) => n);
            const sort = `FOR d IN c SORT d.${first} ${sign > 0 ? 'ASC' : 'DESC'}, d.${second}`;
            expect(await database.query(`${sort} RETURN d.n`)).toEqual(expected);
            expect(await database.query(`${sort} LIMIT 3, 20 RETURN d.n`)).toEqual(
              expected.slice(3, 23),
            );
          }
          const groups: number[][] = [];
          all
            .toSorted((a, b) => compareValues(a[first], b[first]))
            .forEach((each, i, sorted) => {
              if (i === 0 || compareValues(each[first], sorted[i - 1]![first]) !== 0)
                groups.push([]);
              groups.at(-1)!.push(each.n);
            });
          expect(
            await database.query(`FOR d IN c COLLECT k = d.${first} INTO g = d.n RETURN g`),
          ).toEqual(groups);
        }
      },
      { spillThresholdBytes },
    ),
);
