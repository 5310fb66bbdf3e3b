import { expect, test } from 'vitest';
import { Prng, shortestFloat4 } from './index.ts';

test('a 32-bit float gets the shortest digits that identify it', () => {
  const prng = new Prng(1);
  const byText = (value: number) =>
    [6, 7, 8, 9]
      .map((digits) => Number(value.toPrecision(digits)))
      .find((each) => Math.fround(each) === value);
  const values = Array.from({ length: 20_000 }, (_, i) =>
    Math.fround(
      i % 2 === 0 ? i / 2 ** prng.below(30) : (prng.float() - 0.5) * 10 ** (prng.below(20) - 10),
    ),
  );
  expect(values.filter((value) => shortestFloat4(value) !== byText(value))).toEqual([]);
});
