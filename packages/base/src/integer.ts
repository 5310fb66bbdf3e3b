/**
 * An AQL number: a double, or a signed or unsigned 64-bit integer. Each number has exactly one
 * representation. An integer that is outside JavaScript's safe range (±(2^53 − 1)) but fits in 64 bits
 * is a `bigint`, even if a double could hold it. Every other number is a `number`. Equal numbers are
 * therefore identical under `===` and as Map or Set keys, and `<` compares exact values across the two
 * types.
 */
export type Numeric = number | bigint;
import { parseBigInt } from './bounded-calls.ts';

export const int64Min: bigint = -(2n ** 63n);
export const uint64Max: bigint = 2n ** 64n - 1n;

const unsafe = 2 ** 53;
const int64MinAsDouble = -(2 ** 63);
const pastUint64Max = 2 ** 64;

/** Converts a double to its canonical AQL representation. */
export function fromDouble(value: number): Numeric {
  if (value < unsafe && value > -unsafe) return value;
  return value >= int64MinAsDouble && value < pastUint64Max ? BigInt(value) : value;
}

/**
 * Converts an integer to an AQL number. It stays exact up to 64 bits, and otherwise becomes the nearest
 * double.
 */
export function fromInteger(value: bigint): Numeric {
  const near = Number(value);
  if (Number.isSafeInteger(near)) return near;
  return isInt64(value) ? value : fromDouble(near);
}

/** Whether the integer fits 64 bits, signed or unsigned. */
export function isInt64(value: bigint): boolean {
  return value >= int64Min && value <= uint64Max;
}

/**
 * Parses an integer literal, exactly up to 64 bits. A larger literal becomes a double if it is either
 * the exact value or the shortest representation of that double, which is how programs print doubles.
 *
 * @param text Decimal digits without leading zeros, or another form that BigInt() accepts.
 * @returns Undefined if digits would be lost or the literal exceeds the range of a double.
 */
export function tryParseInteger(text: string): Numeric | undefined {
  const near = Number(text);
  if (Number.isSafeInteger(near)) return near;
  if (!Number.isFinite(near)) return undefined;
  const exact = parseBigInt(text);
  if (isInt64(exact)) return exact;
  return exact === BigInt(near) || isShortestText(text, near) ? fromDouble(near) : undefined;
}

/** Whether `text`, ignoring trailing zeros, is the shortest digit string that parses to `value`. */
function isShortestText(text: string, value: number): boolean {
  const digits = value.toExponential().replace(/e.*$/, '').replace('.', '');
  return text.replace(/0+$/, '') === digits;
}
