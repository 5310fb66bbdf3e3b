import { compareValues, Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { Decimal } from './decimal.ts';

const of = (text: string): Decimal => Decimal.tryFrom(text)!;

test.each([
  ['1', '3', '0.333333333333333'],
  ['2', '-3', '-0.666666666666667'],
  ['100', '3', '33.3333333333333'],
  ['0.01', '700', '0.0000142857142857143'],
  ['12', '1.2', '10'],
  ['0', '7', '0'],
  ['100000000000000000000', '3', '33333333333333333333'],
])('%s / %s is %s to 15 digits', (a, b, quotient) => {
  expect(of(a).dividedBy(of(b), 15).toText()).toBe(quotient);
});

test.each([
  ['2.5', 0, ['3', '2', '3']],
  ['-2.5', 0, ['-3', '-3', '-2']],
  ['1.005', 2, ['1.01', '1', '1.01']],
  ['-0.004', 2, ['0', '-0.01', '0']],
  ['149', -2, ['100', '100', '200']],
])('%s rounded to %i places', (text, places, results) => {
  const modes = ['half', 'floor', 'ceil'] as const;
  expect(modes.map((mode) => of(text).rounded(places, mode).toText())).toEqual(results);
});

test('sort keys, comparison and text agree with doubles on short numbers', () => {
  const prng = new Prng(1);
  const draw = (): number => Number(`${prng.between(-120, 120)}e${prng.between(-3, 3)}`);
  for (let n = 0; n < 3_000; n++) {
    const [x, y] = [draw(), draw()];
    const [a, b] = [Decimal.tryFrom(x)!, Decimal.tryFrom(y)!];
    expect(Math.sign(compareValues(a.sortKey(), b.sortKey()))).toBe(Math.sign(x - y));
    expect(a.compare(b)).toBe(Math.sign(x - y));
    expect(a.plus(b).plus(b.negated()).tryNumber()).toBe(x);
  }
});
