import { compareValues, Prng } from '@themisdb/base';
import { decimals } from '@themisdb/sql';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { decimalSortKey, divideToDigits, tryDecimal, tryExactNumber } from './decimal.ts';

const of = (text: string) => tryDecimal(text)!;
const textOf = (value: decimals.Decimal) => decimals.decimalText(decimals.trimScale(value));

test.each([
  ['1', '3', '0.333333333333333'],
  ['2', '-3', '-0.666666666666667'],
  ['100', '3', '33.3333333333333'],
  ['0.01', '700', '0.0000142857142857143'],
  ['12', '1.2', '10'],
  ['0', '7', '0'],
  ['100000000000000000000', '3', '33333333333333333333'],
])('%s / %s is %s to 15 digits', (a, b, quotient) => {
  expect(textOf(divideToDigits(of(a), of(b), 15))).toBe(quotient);
});

test.each([
  ['2.5', 0, ['3', '2', '3']],
  ['-2.5', 0, ['-3', '-3', '-2']],
  ['1.005', 2, ['1.01', '1', '1.01']],
  ['-0.004', 2, ['0', '-0.01', '0']],
  ['149', -2, ['100', '100', '200']],
])('%s rounded to %i places', (text, places, results) => {
  const modes = ['half', 'floor', 'ceil'] as const;
  expect(modes.map((mode) => textOf(decimals.round(of(text), places, mode)))).toEqual(results);
});

test('sort keys, comparison and text agree with doubles on short numbers', longTest, () => {
  const prng = new Prng(1);
  const draw = (): number => Number(`${prng.between(-120, 120)}e${prng.between(-3, 3)}`);
  for (let n = 0; n < 3_000; n++) {
    const [x, y] = [draw(), draw()];
    const [a, b] = [tryDecimal(x)!, tryDecimal(y)!];
    expect(Math.sign(compareValues(decimalSortKey(x), decimalSortKey(y)))).toBe(Math.sign(x - y));
    expect(decimals.compareDecimals(a, b)).toBe(Math.sign(x - y));
    expect(tryExactNumber(decimals.trimScale(decimals.subtract(decimals.add(a, b), b)))).toBe(x);
  }
});

test('the stored format of sort keys', () => {
  expect(decimalSortKey(['120.0', '-0.05', '0.00', '+.5e1', '1e30'])).toEqual([
    '2500312',
    '050004~',
    '1',
    '250015',
    '250311',
  ]);
});
