// The decimals of columns and of AQL, which are numbers or strings of digits. They compute with SQL's `numeric`.

import { isNumber, tryParseInteger, type Numeric, type Value } from '@themisdb/base';
import { decimals } from '@themisdb/sql';

type Decimal = decimals.Decimal;

/**
 * The maximum precision of a `decimal` column, and the maximum number of digits on each side of an
 * operand's decimal point.
 */
export const decimalDigitsMax = 1_000;

const syntax = /^[+-]?(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,4}))?$/i;

/**
 * Parses a number or a numeric string, and drops trailing zeros. A double is read as its shortest digits, so 0.1
 * is exactly one tenth. Returns undefined for other values, and for values with too many digits.
 */
export function tryDecimal(value: Value): Decimal | undefined {
  if (!isNumber(value) && typeof value !== 'string') return undefined;
  const text = String(value);
  const match = text.length > 2 * decimalDigitsMax + 8 ? null : syntax.exec(text);
  if (match === null) return undefined;
  const [, whole = '', fraction = '', exponent = 0] = match;
  if (
    Math.max(fraction.length - Number(exponent), whole.length + Number(exponent)) > decimalDigitsMax
  )
    return undefined;
  const decimal = decimals.parseDecimal(text);
  return typeof value === 'string' ? decimals.trimScale(decimal) : decimal;
}

/** The significant digits, and the position of the first relative to the point: 3 for 123, 0 for 0.5 and −1 for 0.05. */
export function significandOf(decimal: Decimal): { digits: string; magnitude: number } {
  const all = decimals.decimalText(decimal).replace(/^[-0.]+|\./g, '');
  let end = all.length;
  while (all[end - 1] === '0') end--;
  return {
    digits: all.slice(0, end),
    magnitude: all === '' ? 0 : all.length - decimals.scaleOf(decimal),
  };
}

/** The quotient, rounded to `digits` significant digits, but never to fewer places than the dividend needs. */
export function divideToDigits(a: Decimal, b: Decimal, digits: number): Decimal {
  const [x, y] = [significandOf(a), significandOf(b)];
  const magnitude = x.magnitude - y.magnitude + (x.digits >= y.digits ? 1 : 0);
  return decimals.divide(a, b, Math.max(digits - magnitude, x.digits.length - x.magnitude, 0));
}

/** Converts a decimal without trailing zeros to a number, if there is a number with exactly these digits. */
export function tryExactNumber(decimal: Decimal): Numeric | undefined {
  const text = decimals.decimalText(decimal);
  const number = decimals.scaleOf(decimal) === 0 ? tryParseInteger(text) : Number(text);
  const back = tryDecimal(number ?? null);
  return back !== undefined && decimals.compareDecimals(back, decimal) === 0 ? number : undefined;
}

/**
 * Converts a decimal to a string whose order is the numeric order: the sign, the magnitude and the digits, which are
 * complemented for negative numbers. Indexes store this format, so it must never change. An array is converted element
 * by element.
 */
export function decimalSortKey(value: Value): Value {
  if (Array.isArray(value)) return value.map(decimalSortKey);
  const decimal = tryDecimal(value);
  if (decimal === undefined) return typeof value === 'string' ? `3${value}` : value;
  const { digits, magnitude } = significandOf(decimal);
  if (digits === '') return '1';
  const key = `${5_000 + magnitude}${digits}`;
  if (decimals.signOf(decimal) > 0) return `2${key}`;
  return `0${key.replace(/\d/g, (digit) => String(9 - Number(digit)))}~`;
}
