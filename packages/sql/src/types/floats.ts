/** real and double precision. `Number(value)` reads any of their values, also `'NaN'` and the infinities. */
import {
  fromDouble,
  shortestFloat4,
  type Numeric,
  type ThemisError,
  type Value,
} from '@themisdb/base';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { defineType, invalidInput, quoted, viewOf, written } from './define.ts';

export type Float = Numeric | string;

export function toFloat(value: number): Float {
  return Number.isFinite(value) ? fromDouble(value) : String(value);
}

export function floatOutOfRange(direction: 'overflow' | 'underflow'): ThemisError {
  return sqlError('22003', `value out of range: ${direction}`);
}

export function toFloat4(value: number): Float {
  const narrow = Math.fround(value);
  if (!Number.isFinite(narrow) && Number.isFinite(value)) throw floatOutOfRange('overflow');
  if (narrow === 0 && value !== 0) throw floatOutOfRange('underflow');
  return toFloat(narrow);
}

/** The syntax of a decimal number: the sign, the whole digits, the fraction and the exponent. */
export const numberSyntax: RegExp = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/**
 * Rounds a decimal number to a real. Its nearest double is enough for that, unless the double lies exactly between two reals;
 * then the digits decide.
 */
export function nearestFloat4(double: number, digits: () => string): number {
  const even = Math.fround(double);
  const other = 2 * double - even;
  if (other === even || !Number.isFinite(other) || Math.fround(other) !== other) return even;
  const [, , whole, fraction = '', exponent = 0] = numberSyntax.exec(digits())!;
  // A midpoint is a multiple of 2^-150, so it has at most 150 decimal places. Further digits only break a tie.
  const end = whole!.length + Number(exponent) + 150;
  const all = (whole + fraction).padEnd(end, '0');
  const given = BigInt(all.slice(0, end).slice(-200));
  const midpoint = BigInt(Math.abs(double) * 2 ** 150) * 5n ** 150n;
  if (given === midpoint && !/[1-9]/.test(all.slice(end))) return even;
  return given >= midpoint === Math.abs(other) > Math.abs(even) ? other : even;
}

/** Parses the spellings of NaN and the infinities. */
export function trySpecialNumber(word: string): string | undefined {
  if (/^nan$/i.test(word)) return 'NaN';
  if (!/^[+-]?inf(inity)?$/i.test(word)) return undefined;
  return word.startsWith('-') ? '-Infinity' : 'Infinity';
}

function parse(
  text: string,
  type: string,
  round: (value: number, digits: () => string) => number,
): Float {
  const word = text.trim();
  if (!numberSyntax.test(word)) {
    const special = trySpecialNumber(word);
    if (special === undefined) throw invalidInput(type, text);
    return special;
  }
  const value = round(Number(word), () => word);
  if (!Number.isFinite(value) || (value === 0 && /^[^e1-9]*[1-9]/i.test(word)))
    throw sqlError('22003', `${quoted(text)} is out of range for type ${type}`);
  return fromDouble(value);
}

/** Formats a number, with an exponent if it is tiny or at least `plainBelow`. */
function format(value: number, plainBelow: number): string {
  if (value === 0) return Object.is(value, -0) ? '-0' : '0';
  const size = Math.abs(value);
  if (size >= 1e-4 && size < plainBelow) return String(value);
  return value.toExponential().replace(/e([+-])(\d)$/, 'e$10$2');
}

/** Unless `extra_float_digits` is positive, a number is rounded to the digits of its type plus that setting. */
function tryRoundedText(value: Float, digits: number, { formats }: SqlContext): string | undefined {
  if (formats === undefined || formats.extraFloatDigits > 0 || typeof value === 'string')
    return undefined;
  const kept = Math.max(1, digits + formats.extraFloatDigits);
  const rounded = value === 0 ? value : Number(Number(value).toPrecision(kept));
  return Number.isFinite(rounded) ? format(rounded, 10 ** kept) : Number(value).toPrecision(kept);
}

export function float4Text(value: Float): string {
  if (typeof value === 'string') return value;
  const shortest = shortestFloat4(Number(value));
  // Those digits identify the real when they are read as a double, which the input function does not do.
  const isExact = nearestFloat4(shortest, () => String(shortest)) === Math.fround(shortest);
  return format(isExact ? shortest : Number(Number(value).toPrecision(8)), 1e6);
}

/** `Infinity` and `NaN` already sort after all numbers, as strings. */
function sortKey(value: Float): Value {
  return value === '-Infinity' ? false : value === 0 ? 0 : value;
}

export const float4: SqlType = defineType<Float>({
  oid: 700,
  name: 'float4',
  displayName: 'real',
  category: 'N',
  length: 4,
  input: (text) => parse(text, 'real', nearestFloat4),
  output: (value, context) => tryRoundedText(value, 6, context) ?? float4Text(value),
  receive: (bytes) => toFloat(viewOf(bytes, 4).getFloat32(0)),
  send: (value) => written(4, (view) => view.setFloat32(0, Number(value))),
  sortKey,
});

export const float8: SqlType = defineType<Float>({
  oid: 701,
  name: 'float8',
  displayName: 'double precision',
  category: 'N',
  isPreferred: true,
  length: 8,
  input: (text) => parse(text, 'double precision', (value) => value),
  output: (value, context) =>
    tryRoundedText(value, 15, context) ??
    (typeof value === 'string' ? value : format(Number(value), 1e15)),
  receive: (bytes) => toFloat(viewOf(bytes, 8).getFloat64(0)),
  send: (value) => written(8, (view) => view.setFloat64(0, Number(value))),
  sortKey,
});
