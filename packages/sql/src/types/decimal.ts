/**
 * The arithmetic of `numeric`. A value keeps its display scale, and has one of these forms:
 *
 * - an integer as in `int8`, with scale 0, so that casts from the integer types change nothing;
 * - `[units, scale]`, which means units × 10^−scale, while the units are a safe integer;
 * - its digits as a string, or `'NaN'`, `'Infinity'` or `'-Infinity'`.
 *
 * Operations compute in doubles while these are exact, and otherwise in `BigInt`.
 */
import {
  bigIntPower,
  fromDouble,
  parseBigInt,
  type Numeric,
  type ThemisError,
  type Value,
} from '@themisdb/base';
import { doubleDigits } from '@themisdb/protocol';
import { sqlError } from '../errors.ts';
import { divisionByZero, invalidInput } from './define.ts';
import { numberSyntax, trySpecialNumber } from './floats.ts';

export type Decimal = Numeric | readonly [units: number, scale: number] | string;
export type Rounding = 'half' | 'down' | 'floor' | 'ceil';

/** A finite value as units × 10^−scale. */
export interface Scaled {
  readonly units: bigint;
  readonly scale: number;
}

const wholeDigitsMax = 131_072;
const scaleMax = 16_383;
export const resultScaleMax = 1_000;
/** Inexact results have at least this many significant digits. */
export const significantDigitsMin = 16;

const tens = Array.from({ length: 23 }, (_, exponent) => Number(`1e${exponent}`));
const bigTens = Array.from({ length: 64 }, (_, exponent) => bigIntPower(10n, exponent));
const { isSafeInteger } = Number;

export function tenTo(exponent: number): bigint {
  return bigTens[exponent] ?? bigIntPower(10n, exponent);
}

export function decimalOverflow(): ThemisError {
  return sqlError('22003', 'value overflows numeric format');
}

/** Whether a value is NaN or infinite. */
export function isSpecial(value: Decimal): value is string {
  return typeof value === 'string' && value.charCodeAt(value.length - 1) > 0x39;
}

function small(units: number, scale: number): Decimal {
  return scale === 0 ? units + 0 : [units + 0, scale];
}

/** The units as a double, or NaN if the value is not small. */
function smallUnits(value: Decimal): number {
  return typeof value === 'number' ? value : typeof value === 'object' ? value[0] : Number.NaN;
}

export function scaleOf(value: Decimal): number {
  if (typeof value === 'object') return value[1];
  const point = typeof value === 'string' ? value.indexOf('.') : -1;
  return point < 0 ? 0 : (value as string).length - point - 1;
}

export function unpack(value: Decimal): Scaled {
  if (typeof value === 'object') return { units: BigInt(value[0]), scale: value[1] };
  const units = typeof value === 'string' ? parseBigInt(value.replace('.', '')) : BigInt(value);
  return { units, scale: scaleOf(value) };
}

export function pack(units: bigint, scale: number): Decimal {
  if (scale < 0) return units === 0n ? 0 : pack(units * tenTo(-scale), 0);
  const near = Number(units);
  if (isSafeInteger(near)) return small(near, scale);
  const text = withPoint(String(units), scale);
  if (text.length - scale > wholeDigitsMax + 2) throw decimalOverflow();
  return text;
}

function withPoint(units: string, scale: number): string {
  if (scale === 0) return units;
  if (units.startsWith('-')) return `-${withPoint(units.slice(1), scale)}`;
  const digits = units.padStart(scale + 1, '0');
  return `${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

export function decimalText(value: Decimal): string {
  return typeof value === 'object' ? withPoint(String(value[0]), value[1]) : String(value);
}

export function parseDecimal(text: string): Decimal {
  const match = numberSyntax.exec(text.trim());
  if (match === null) {
    const special = trySpecialNumber(text.trim());
    if (special === undefined) throw invalidInput('numeric', text);
    return special;
  }
  const [, sign, whole = '', fraction = '', exponent = 0] = match;
  const scale = fraction.length - Number(exponent);
  if (scale > scaleMax || whole.length + Number(exponent) > wholeDigitsMax) throw decimalOverflow();
  const digits = `${sign}${whole}${fraction}`;
  // Converting a `BigInt` with so many zeros back to digits would take long.
  if (scale < -tens.length && /[1-9]/.test(digits))
    return `${parseBigInt(digits)}${'0'.repeat(-scale)}`;
  return digits.length <= doubleDigits && scale >= 0
    ? small(Number(digits), scale)
    : pack(parseBigInt(digits), scale);
}

/** The nearest double. */
export function decimalToNumber(value: Decimal): number {
  if (typeof value !== 'object') return Number(value);
  return value[1] < tens.length ? value[0] / tens[value[1]]! : Number(decimalText(value));
}

/** Converts a double, rounded to `digits` significant digits, or else with its shortest digits. */
export function decimalFromNumber(value: number, digits?: number): Decimal {
  if (!Number.isFinite(value)) return String(value);
  return parseDecimal(String(digits === undefined ? value : Number(value.toPrecision(digits))));
}

/** Reads a double that is known to have at most 15 digits, `scale` of them after the point. */
export function decimalFromExact(value: number, scale: number): Decimal {
  return small(Math.round(value * tens[scale]!), scale);
}

export function signOf(value: Decimal): number {
  if (typeof value === 'object') return Math.sign(value[0]);
  if (typeof value !== 'string') return Math.sign(Number(value));
  return value === 'NaN' ? Number.NaN : value.startsWith('-') ? -1 : 1;
}

/** Stands for a value in an operation with NaN or an infinity, in which only its sign matters. */
function standIn(value: Decimal): number {
  return isSpecial(value) ? Number(value) : signOf(value);
}

function unitsAt({ units, scale }: Scaled, wanted: number): bigint {
  return wanted === scale ? units : units * tenTo(wanted - scale);
}

export function negate(value: Decimal): Decimal {
  if (typeof value === 'number') return 0 - value;
  if (typeof value === 'object') return [0 - value[0], value[1]];
  const text = String(value);
  return text === 'NaN' ? text : text.startsWith('-') ? text.slice(1) : `-${text}`;
}

export function add(a: Decimal, b: Decimal): Decimal {
  const scaleA = scaleOf(a);
  const scaleB = scaleOf(b);
  const scale = Math.max(scaleA, scaleB);
  const x = smallUnits(a) * (tens[scale - scaleA] ?? Number.NaN);
  const y = smallUnits(b) * (tens[scale - scaleB] ?? Number.NaN);
  if (isSafeInteger(x) && isSafeInteger(y) && isSafeInteger(x + y)) return small(x + y, scale);
  if (isSpecial(a) || isSpecial(b)) return String(standIn(a) + standIn(b));
  return pack(unitsAt(unpack(a), scale) + unitsAt(unpack(b), scale), scale);
}

export function subtract(a: Decimal, b: Decimal): Decimal {
  return add(a, negate(b));
}

export function multiply(a: Decimal, b: Decimal): Decimal {
  const product = multiplyExactly(a, b);
  return scaleOf(product) > scaleMax ? round(product, scaleMax) : product;
}

/** For intermediate results, which may have more decimal places than a `numeric`. */
export function multiplyExactly(a: Decimal, b: Decimal): Decimal {
  const scale = scaleOf(a) + scaleOf(b);
  const units = smallUnits(a) * smallUnits(b);
  if (isSafeInteger(units) && scale <= scaleMax) return small(units, scale);
  if (isSpecial(a) || isSpecial(b)) return String(standIn(a) * standIn(b));
  return pack(unpack(a).units * unpack(b).units, scale);
}

export function quotient(dividend: bigint, divisor: bigint, rounding: Rounding): bigint {
  const rest = dividend % divisor;
  if (rest === 0n || rounding === 'down') return dividend / divisor;
  const isNegative = dividend < 0n !== divisor < 0n;
  const isAway =
    rounding === 'half'
      ? 2n * (rest < 0n ? -rest : rest) >= (divisor < 0n ? -divisor : divisor)
      : isNegative === (rounding === 'floor');
  return dividend / divisor + (isAway ? (isNegative ? -1n : 1n) : 0n);
}

/** The position and the value of the first digit in base 10,000, by which PostgreSQL chooses scales. */
export function leadingGroup({ units, scale }: Scaled): { weight: number; digit: number } {
  if (units === 0n) return { weight: 0, digit: 0 };
  const size = Math.abs(Number(units));
  if (size < 1e11) {
    // The last group is padded with zeros.
    let [weight, rest] = [0 - Math.ceil(scale / 4), size * tens[-scale & 3]!];
    for (; rest >= 1e4; weight++) rest = Math.floor(rest / 1e4);
    return { weight, digit: rest };
  }
  const digits = String(units < 0n ? -units : units);
  const exponent = digits.length - scale - 1;
  const weight = Math.floor(exponent / 4);
  const width = exponent - 4 * weight + 1;
  return { weight, digit: Number(digits.slice(0, width).padEnd(width, '0')) };
}

/** Divides to `scale` places, or by default to the scale that PostgreSQL chooses. */
export function divide(
  a: Decimal,
  b: Decimal,
  scale?: number,
  rounding: Rounding = 'half',
): Decimal {
  if (a !== 'NaN' && signOf(b) === 0) throw divisionByZero();
  if (isSpecial(a) || isSpecial(b)) return decimalFromNumber(standIn(a) / standIn(b));
  const x = unpack(a);
  const y = unpack(b);
  if (scale === undefined) {
    const first = leadingGroup(x);
    const second = leadingGroup(y);
    const weight = first.weight - second.weight - (first.digit <= second.digit ? 1 : 0);
    scale = Math.min(resultScaleMax, Math.max(significantDigitsMin - 4 * weight, x.scale, y.scale));
  }
  return pack(
    quotient(x.units * tenTo(scale + y.scale), y.units * tenTo(x.scale), rounding),
    scale,
  );
}

export function modulo(a: Decimal, b: Decimal): Decimal {
  if (a !== 'NaN' && signOf(b) === 0) throw divisionByZero();
  if (isSpecial(a) || b === 'NaN') return 'NaN';
  if (isSpecial(b)) return a;
  const scale = Math.max(scaleOf(a), scaleOf(b));
  return pack(unitsAt(unpack(a), scale) % unitsAt(unpack(b), scale), scale);
}

/** Rounds or pads to `scale` places. A negative scale rounds before the point. */
export function round(value: Decimal, scale: number, rounding: Rounding = 'half'): Decimal {
  if (isSpecial(value)) return value;
  const present = scaleOf(value);
  if (present === scale) return value;
  const padded = smallUnits(value) * (tens[scale - present] ?? Number.NaN);
  if (isSafeInteger(padded)) return small(padded, scale);
  const [units, unit] = [smallUnits(value), tens[present - scale]];
  if (scale >= 0 && unit !== undefined && isSafeInteger(units)) {
    const rest = units % unit;
    const isAway =
      rounding === 'half' ? 2 * Math.abs(rest) >= unit : rounding === (rest < 0 ? 'floor' : 'ceil');
    return small((units - rest) / unit + (isAway ? Math.sign(rest) : 0), scale);
  }
  const wanted =
    scale < 0 ? Math.max(-decimalText(value).length - 1, scale) : Math.min(scaleMax, scale);
  const exact = unpack(value);
  if (wanted >= present) return pack(unitsAt(exact, wanted), wanted);
  return pack(quotient(exact.units, tenTo(present - wanted), rounding), wanted);
}

/** Removes the zeros at the end of the fraction. */
export function trimScale(value: Decimal): Decimal {
  if (scaleOf(value) === 0) return value;
  const text = decimalText(value);
  let end = text.length;
  while (text[end - 1] === '0') end--;
  return parseDecimal(text.slice(0, end));
}

/** NaN equals itself and is greater than every other value. */
export function compareDecimals(a: Decimal, b: Decimal): number {
  if (a === b) return 0;
  if (a === 'NaN' || b === 'NaN') return a === 'NaN' ? 1 : -1;
  return signOf(subtract(a, b));
}

/** The nearest finite double, and the side of its shortest digits on which a finite value lies. */
function approximate(value: Decimal): [near: number, side: number] {
  const near = Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, decimalToNumber(value))) + 0;
  const isExact = Math.abs(smallUnits(value)) < 1e15 && scaleOf(value) < 300;
  return [near, isExact ? 0 : compareDecimals(value, decimalFromNumber(near))];
}

function specialKey(value: string): Value {
  return value === '-Infinity' ? false : value;
}

/** The nearest double orders almost all values. The digits follow only if the double loses some. */
export function decimalSortKey(value: Decimal): Value {
  if (isSpecial(value)) return [specialKey(value)];
  const [near, side] = approximate(value);
  const first = fromDouble(near === 0 ? 0 : near);
  if (side === 0) return [first, 0];
  const { units, scale } = unpack(trimScale(value));
  const digits = String(units < 0n ? -units : units);
  const magnitude = digits.length - scale;
  if (units > 0n) return [first, side, magnitude, digits];
  return [
    first,
    side,
    0 - magnitude,
    `${digits.replace(/\d/g, (digit) => String(9 - Number(digit)))}~`,
  ];
}

/** A value that compares with doubles of at most 15 digits as the decimal compares with their digits. */
export function comparableWithDoubles(value: Decimal): Value {
  if (isSpecial(value)) return specialKey(value);
  const [near, side] = approximate(value);
  if (side === 0 || Math.abs(near) >= 1e15 || Number(near.toPrecision(doubleDigits)) !== near)
    return fromDouble(near);
  return near + side * Math.max(Math.abs(near) * Number.EPSILON, Number.MIN_VALUE);
}
