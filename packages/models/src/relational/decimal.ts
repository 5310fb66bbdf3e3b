import { isNumber, tryParseInteger, type Numeric, type Value } from '@themisdb/base';

/**
 * The maximum precision of a `decimal` column, and the maximum number of digits on each side of an
 * operand's decimal point.
 */
export const decimalDigitsMax = 1_000;

/** A rounding mode. `half` rounds to the nearest value, with ties away from zero, as PostgreSQL does. */
export type Rounding = 'half' | 'floor' | 'ceil';

const syntax = /^([+-]?)(?=\.?\d)(\d*)(?:\.(\d*))?(?:e([+-]?\d{1,4}))?$/i;

/** An exact decimal number, `units` × 10^−`scale`, without trailing zeros in its fraction. */
export class Decimal {
  static readonly zero: Decimal = new Decimal(0n, 0);
  readonly units: bigint;
  readonly scale: number;

  constructor(units: bigint, scale: number) {
    if (scale < 0) [units, scale] = [units * power(-scale), 0];
    for (; scale > 0 && units % 10n === 0n; scale--) units /= 10n;
    this.units = units;
    this.scale = scale;
  }

  /**
   * Parses a number or a numeric string. A double is read as its shortest decimal representation, so 0.1
   * is exactly one tenth. Returns undefined for other values, and for values with too many digits.
   */
  static tryFrom(value: Value): Decimal | undefined {
    if (!isNumber(value) && typeof value !== 'string') return undefined;
    const text = String(value);
    const match = text.length > 2 * decimalDigitsMax + 8 ? null : syntax.exec(text);
    if (match === null) return undefined;
    const [, sign, whole = '', fraction = '', exponent = 0] = match;
    const scale = fraction.length - Number(exponent);
    if (scale > decimalDigitsMax || whole.length + Number(exponent) > decimalDigitsMax)
      return undefined;
    return new Decimal(BigInt(`${sign}${whole}${fraction}`), scale);
  }

  /**
   * The position of the leading digit relative to the decimal point: 3 for 123, 0 for 0.5 and −1 for
   * 0.05.
   */
  get magnitude(): number {
    return this.units === 0n ? 0 : this.#digits.length - this.scale;
  }

  get significantDigits(): number {
    let end = this.#digits.length;
    for (const digits = this.#digits; digits[end - 1] === '0';) end--;
    return end;
  }

  plus(other: Decimal): Decimal {
    const scale = Math.max(this.scale, other.scale);
    return new Decimal(this.#at(scale) + other.#at(scale), scale);
  }

  negated(): Decimal {
    return new Decimal(-this.units, this.scale);
  }

  times(other: Decimal): Decimal {
    return new Decimal(this.units * other.units, this.scale + other.scale);
  }

  /** The quotient, rounded to `digits` significant digits, but never to fewer places than the dividend has. */
  dividedBy(other: Decimal, digits: number): Decimal {
    const isLarger = this.#digits >= other.#digits.slice(0, other.significantDigits);
    const magnitude = this.magnitude - other.magnitude + (isLarger ? 1 : 0);
    const scale = Math.max(digits - magnitude, this.scale);
    const dividend = this.#at(scale + other.scale);
    return new Decimal(quotient(dividend, other.units, 'half'), scale);
  }

  /** The remainder, which has the sign of the dividend. */
  modulo(other: Decimal): Decimal {
    const scale = Math.max(this.scale, other.scale);
    return new Decimal(this.#at(scale) % other.#at(scale), scale);
  }

  rounded(scale: number, rounding: Rounding): Decimal {
    if (scale >= this.scale) return this;
    return new Decimal(quotient(this.units, power(this.scale - scale), rounding), scale);
  }

  compare(other: Decimal): number {
    const scale = Math.max(this.scale, other.scale);
    return Math.sign(Number(this.#at(scale) - other.#at(scale)));
  }

  /** The digits without an exponent, padded to at least `places` after the point. */
  toText(places = 0): string {
    const scale = Math.max(this.scale, places);
    const digits = (this.#digits + '0'.repeat(scale - this.scale)).padStart(scale + 1, '0');
    const text = scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
    return this.units < 0n ? `-${text}` : text;
  }

  /** Converts the decimal to a number, if there is a number with exactly these digits. */
  tryNumber(): Numeric | undefined {
    const text = this.toText();
    const number = this.scale === 0 ? tryParseInteger(text) : Number(text);
    return Decimal.tryFrom(number ?? null)?.compare(this) === 0 ? number : undefined;
  }

  /**
   * Returns a string whose sort order matches the numeric order. It consists of the sign, the magnitude
   * and the digits, which are complemented for negative numbers. Indexes store this format, so it must
   * never change.
   */
  sortKey(): string {
    if (this.units === 0n) return '1';
    const digits = `${5_000 + this.magnitude}${this.#digits.slice(0, this.significantDigits)}`;
    if (this.units > 0n) return `2${digits}`;
    return `0${digits.replace(/\d/g, (digit) => String(9 - Number(digit)))}~`;
  }

  get #digits(): string {
    return String(absolute(this.units));
  }

  #at(scale: number): bigint {
    return scale === this.scale ? this.units : this.units * power(scale - this.scale);
  }
}

/**
 * Converts a value to a sort key, so that it can be compared with the sort keys of decimals. Comparing
 * the keys gives the same result as comparing the numbers. An array is converted element by element.
 */
export function decimalSortKey(value: Value): Value {
  if (Array.isArray(value)) return value.map(decimalSortKey);
  return Decimal.tryFrom(value)?.sortKey() ?? (typeof value === 'string' ? `3${value}` : value);
}

function power(exponent: number): bigint {
  return 10n ** BigInt(exponent);
}

function absolute(value: bigint): bigint {
  return value < 0n ? -value : value;
}

function quotient(dividend: bigint, divisor: bigint, rounding: Rounding): bigint {
  const rest = dividend % divisor;
  const isNegative = dividend < 0n !== divisor < 0n;
  const isAway =
    rounding === 'half'
      ? 2n * absolute(rest) >= absolute(divisor)
      : rest !== 0n && isNegative === (rounding === 'floor');
  return dividend / divisor + (isAway ? (isNegative ? -1n : 1n) : 0n);
}
