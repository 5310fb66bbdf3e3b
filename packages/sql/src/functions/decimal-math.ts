/** Roots, powers and logarithms of `numeric`, with the result scales that PostgreSQL 15 chooses. */
import { bigIntPower } from '@themisdb/base';
import { sqlError } from '../errors.ts';
import {
  compareDecimals,
  decimalFromNumber,
  decimalOverflow,
  decimalToNumber,
  divide,
  isSpecial,
  leadingGroup,
  pack,
  quotient,
  resultScaleMax,
  round,
  scaleOf,
  signOf,
  significantDigitsMin,
  subtract,
  tenTo,
  trimScale,
  unpack,
  type Decimal,
} from '../types/decimal.ts';

/** Intermediate results have this many digits more than the result. */
const guardDigits = 24;
/** The limit on the digits of a power, which bounds its time. */
const powerDigitsMax = 20_000;

export function checkRoot(sign: number): void {
  if (sign < 0) throw sqlError('2201F', 'cannot take square root of a negative number');
}

export function checkLogarithm(sign: number): void {
  if (sign <= 0)
    throw sqlError(
      '2201E',
      `cannot take logarithm of ${sign === 0 ? 'zero' : 'a negative number'}`,
    );
}

export function checkPower(baseSign: number, exponentSign: number, isWholeExponent: boolean): void {
  if (baseSign === 0 && exponentSign < 0)
    throw sqlError('2201F', 'zero raised to a negative power is undefined');
  if (baseSign < 0 && !isWholeExponent)
    throw sqlError(
      '2201F',
      'a negative number raised to a non-integer power yields a complex result',
    );
}

/** The scale that gives enough significant digits to a result of about 10^`weight`. */
function resultScale(weight: number, ...operands: readonly Decimal[]): number {
  return Math.min(
    resultScaleMax,
    Math.max(significantDigitsMin - Math.trunc(weight), ...operands.map(scaleOf)),
  );
}

function fixed(value: Decimal, scale: number): bigint {
  const exact = unpack(value);
  return (exact.units * tenTo(scale)) / tenTo(exact.scale);
}

function rounded(units: bigint, from: number, scale: number): Decimal {
  return pack(quotient(units, tenTo(from - scale), 'half'), scale);
}

function wholeRoot(square: bigint): bigint {
  if (square < 2n) return square;
  let root = 1n << BigInt(2 * square.toString(16).length);
  for (let next = (root + square / root) >> 1n; next < root; next = (root + square / root) >> 1n)
    root = next;
  return root;
}

export function squareRoot(value: Decimal, scale?: number): Decimal {
  checkRoot(signOf(value));
  if (isSpecial(value)) return value;
  scale ??= resultScale(2 * leadingGroup(unpack(value)).weight + 1, value);
  return rounded(wholeRoot(fixed(value, 2 * scale + 2)), scale + 1, scale);
}

/** e^x in fixed point: a Taylor series for x / 2^n, which is then squared n times. */
function fixedExp(x: bigint, one: bigint): bigint {
  let halvings = 0;
  for (; x * 100n > one || x * 100n < -one; halvings++) x /= 2n;
  let sum = one;
  for (let term = x, n = 2n; term !== 0n; term = (term * x) / (one * n++)) sum += term;
  for (; halvings > 0; halvings--) sum = (sum * sum) / one;
  return sum;
}

/** The logarithm of a number between 0.1 and 10 in fixed point, by the series of artanh. */
function fixedLogNearOne(x: bigint, one: bigint): bigint {
  const roots = 5;
  for (let i = 0; i < roots; i++) x = wholeRoot(x * one);
  const z = ((x - one) * one) / (x + one);
  const square = (z * z) / one;
  let sum = 0n;
  for (let term = z, n = 1n; term !== 0n; term = (term * square) / one, n += 2n) sum += term / n;
  return sum << BigInt(roots + 1);
}

function fixedLog(value: Decimal, scale: number): bigint {
  const exact = unpack(value);
  const exponent = String(exact.units).length - 1;
  const one = tenTo(scale);
  const mantissa = (exact.units * one) / tenTo(exponent);
  return (
    fixedLogNearOne(mantissa, one) +
    BigInt(exponent - exact.scale) * fixedLogNearOne(10n * one, one)
  );
}

function approximateLog(value: Decimal): number {
  return Number(fixedLog(value, 30)) / 1e30;
}

/** The decimal exponent of a logarithm. */
function logWeight(value: Decimal): number {
  const distance = subtract(value, 1);
  if (Math.abs(decimalToNumber(distance)) > 0.1)
    return Math.trunc(Math.log10(Math.abs(approximateLog(value))));
  const { weight, digit } = leadingGroup(unpack(distance));
  return 4 * weight + String(digit).length - 1;
}

export function exponential(value: Decimal): Decimal {
  if (isSpecial(value)) return value === '-Infinity' ? 0 : value;
  if (decimalToNumber(value) >= 6_000) throw decimalOverflow();
  const weight = decimalToNumber(value) * Math.LOG10E;
  const scale = resultScale(weight, value);
  if (weight < -scale - 2) return round(0, scale);
  const working = scale + guardDigits + Math.max(0, Math.ceil(weight));
  return rounded(fixedExp(fixed(value, working), tenTo(working)), working, scale);
}

export function naturalLog(value: Decimal): Decimal {
  checkLogarithm(signOf(value));
  if (isSpecial(value)) return value;
  const scale = resultScale(logWeight(value), value);
  return rounded(fixedLog(value, scale + guardDigits), scale + guardDigits, scale);
}

export function logarithm(base: Decimal, value: Decimal): Decimal {
  checkLogarithm(signOf(base));
  checkLogarithm(signOf(value));
  if (isSpecial(base) || isSpecial(value))
    return decimalFromNumber(Math.log(decimalToNumber(value)) / Math.log(decimalToNumber(base)));
  const scale = resultScale(logWeight(value) - logWeight(base), base, value);
  const working =
    scale + guardDigits + Math.min(2 * resultScaleMax, 2 * Math.max(0, -logWeight(base)));
  const divisor = compareDecimals(base, 1) === 0 ? 0 : pack(fixedLog(base, working), 0);
  return divide(pack(fixedLog(value, working), 0), divisor, scale);
}

export function power(base: Decimal, exponent: Decimal): Decimal {
  const isWhole = scaleOf(trimScale(exponent)) === 0;
  checkPower(signOf(base), signOf(exponent), isWhole);
  const times = decimalToNumber(exponent);
  const isOne =
    decimalToNumber(base) === 1 || (decimalToNumber(base) === -1 && Math.abs(times) === Infinity);
  if (isSpecial(base) || isSpecial(exponent))
    return isOne ? 1 : decimalFromNumber(decimalToNumber(base) ** times);
  if (signOf(base) === 0) return round(times === 0 ? 1 : 0, resultScale(0, base));
  const { units, scale: baseScale } = unpack(base);
  const size = pack(units < 0n ? -units : units, baseScale);
  const weight = approximateLog(size) * times * Math.LOG10E;
  const isSmallWhole = isWhole && (times | 0) === times;
  const scale = isSmallWhole ? resultScale(0, base) : resultScale(weight, base, exponent);
  if (isSmallWhole && (String(units).length + baseScale) * Math.abs(times) < powerDigitsMax) {
    const product = pack(bigIntPower(units, Math.abs(times)), baseScale * Math.abs(times));
    return times < 0 ? divide(1, product, scale) : round(product, scale);
  }
  if (!(weight < 2_606) || Math.abs(times) > 1e300) throw decimalOverflow();
  if (weight < -scale - 2) return round(0, scale);
  const working =
    scale +
    guardDigits +
    Math.max(0, Math.ceil(weight)) +
    Math.ceil(Math.log10(1 + Math.abs(times)));
  const one = tenTo(working);
  const result = fixedExp((fixedLog(size, working) * fixed(exponent, working)) / one, one);
  const isNegative = units < 0n && unpack(trimScale(exponent)).units % 2n !== 0n;
  return rounded(isNegative ? -result : result, working, scale);
}
