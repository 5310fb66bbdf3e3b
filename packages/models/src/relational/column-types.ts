import {
  isArray,
  isNumber,
  isObject,
  withDigits,
  digitsAttribute,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { decimals, isJsonObject, isJsonText } from '@themisdb/sql';
import { doubleDigits, isWideDecimal, tryUuid } from '@themisdb/protocol';
import type { ColumnSpec, ColumnType } from '@themisdb/catalog';
import { formatChecks } from '../document/formats.ts';
import { significandOf, tryDecimal } from './decimal.ts';
import { tryStoredTimestamp } from './timestamps.ts';
import { encodedValue, encodingOf } from './external-values.ts';

/** The part of a column's declaration that determines its values. */
export type DeclaredType = Pick<ColumnSpec, 'sql' | 'type' | 'precision' | 'scale'>;

interface ColumnTypeRule {
  /** Returns the form in which a value is stored, or undefined if the column cannot hold it. */
  readonly store: (value: Value, column: DeclaredType) => Value | undefined;
  /** Describes the allowed values in error messages. */
  readonly requirement: (column: DeclaredType) => string;
}

function plain(requirement: string, holds: (value: Value) => boolean): ColumnTypeRule {
  return {
    store: (value) => (holds(value) ? withDigits(value, 'hidden') : undefined),
    requirement: () => requirement,
  };
}

function text(requirement: string, store: (text: string) => string | undefined): ColumnTypeRule {
  return {
    store: (value) => (typeof value === 'string' ? store(value) : undefined),
    requirement: () => requirement,
  };
}

function formatted(requirement: string, format: string): ColumnTypeRule {
  return text(requirement, (value) => (formatChecks[format]!(value) ? value : undefined));
}

/** Also accepts the infinities of SQL, which sort before and after all dates as strings. */
function orInfinite({ store, requirement }: ColumnTypeRule): ColumnTypeRule {
  const isInfinite = (value: Value): boolean => value === 'infinity' || value === '-infinity';
  return {
    store: (value, column) => (isInfinite(value) ? value : store(value, column)),
    requirement,
  };
}

export const columnTypes: Readonly<Record<ColumnType, ColumnTypeRule>> = {
  string: plain('a string', (v) => typeof v === 'string'),
  int: plain('a whole number of 64 bits', (v) => typeof v === 'bigint' || Number.isSafeInteger(v)),
  float: plain('a number', isNumber),
  decimal: { store: tryStoredDecimal, requirement: decimalRequirement },
  bool: plain('true or false', (v) => typeof v === 'boolean'),
  timestamp: orInfinite(
    text('a string of the form 2026-01-31T12:00:00Z (RFC 3339)', tryStoredTimestamp),
  ),
  date: orInfinite(formatted('a string of the form 2026-01-31', 'date')),
  uuid: text('a UUID as a string', tryUuid),
  bytes: text('a string of two hexadecimal digits for each byte, such as "00ff"', tryStoredBytes),
  json: plain('any value', () => true),
  array: plain('an array', isArray),
  object: plain('an object', isObject),
};

/** The stored forms of NaN and the infinities, which only the columns of SQL hold. `false` stands for −Infinity. */
const nonFinite: Readonly<Partial<Record<ColumnType, readonly Value[]>>> = {
  float: ['NaN', 'Infinity', false],
  decimal: ['NaN'],
};

/** The stored forms of the years before 1 and after 9999, which only the columns of SQL hold. */
const distantYears: Readonly<Partial<Record<ColumnType, RegExp>>> = {
  date: /^(\/\d{4}|>\d{7})-\d\d-\d\d$/,
  timestamp: /^(\/\d{4}|>\d{7})-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/,
};

/** Returns the form in which a column stores a value, or undefined if it cannot hold it. */
export function tryStored(given: Value, column: DeclaredType): Value | undefined {
  const value = encodedValue(given, column);
  // SQL's numeric without a precision is stored as text, which the rules of SQL then validate.
  if (column.type === 'string' && column.sql?.type === 'numeric' && isNumber(value))
    return tryStoredDecimal(value, column);
  if (column.sql !== undefined && nonFinite[column.type]?.includes(value) === true) return value;
  if (value === null) return null;
  if (holdsNul(value, column)) return undefined;
  const stored = columnTypes[column.type].store(value, column);
  if (stored !== undefined || column.sql === undefined || typeof value !== 'string') return stored;
  return distantYears[column.type]?.test(value) === true ? value : undefined;
}

/**
 * Whether a value has U+0000 in a text of SQL, which could not be restored from a dump. Only in a table that was not
 * declared in SQL may the documents in a column contain that character.
 */
export function holdsNul(value: Value, column: DeclaredType): boolean {
  if (column.sql === undefined && column.type !== 'string') return false;
  if (typeof value === 'string')
    return value.includes('\0') && !(isJsonText(value) && encodingOf(column) !== undefined);
  if (isArray(value)) return value.some((item) => holdsNul(item, column));
  if (!isObject(value)) return false;
  for (const name in value) {
    const isMark = name === digitsAttribute || (name === '\0' && isWrapper(value, column));
    if ((!isMark && name.includes('\0')) || holdsNul(value[name]!, column)) return true;
  }
  return false;
}

/** Whether an object is the stored form of a scalar of jsonb, or of an inner array of an array. */
function isWrapper(value: ValueObject, { sql }: DeclaredType): boolean {
  if (Object.keys(value).length > 1) return false;
  return isArray(value['\0']) ? sql?.type !== 'jsonb' : !isJsonObject(value);
}

/** Returns hexadecimal digits in lower case, whose order is that of the bytes. */
export function tryStoredBytes(hex: string): string | undefined {
  return hex.length % 2 === 0 && !/[^0-9a-f]/i.test(hex) ? hex.toLowerCase() : undefined;
}

/**
 * Converts a decimal to its column's canonical form, so that equal values are stored identically. It
 * never rounds.
 */
function tryStoredDecimal(value: Value, column: DeclaredType): Value | undefined {
  if (typeof value === 'number' && isStoredDecimal(value, column)) return value;
  const decimal = tryDecimal(value);
  if (decimal === undefined) return undefined;
  const { digits, magnitude } = significandOf(decimal);
  // A double with more than 15 digits is rejected, because it may already have been rounded.
  const isDouble = typeof value === 'number' && !Number.isSafeInteger(value);
  if (isDouble && digits.length > doubleDigits) return undefined;
  const { precision, scale = 0 } = column;
  if (precision === undefined) return decimals.decimalText(decimal);
  if (decimals.scaleOf(decimal) > scale || magnitude > precision - scale) return undefined;
  return isWideDecimal(column)
    ? decimals.decimalText(decimals.round(decimal, scale))
    : decimals.decimalToNumber(decimal);
}

const powers: readonly number[] = Array.from({ length: doubleDigits + 1 }, (_, i) =>
  Number(`1e${i}`),
);

/** Whether a column that holds its decimals as doubles has this one among them. */
function isStoredDecimal(
  value: number,
  { type, precision = Infinity, scale = 0 }: DeclaredType,
): boolean {
  if (type !== 'decimal' || precision > doubleDigits || scale < 0 || scale > precision)
    return false;
  const units = Math.round(value * powers[scale]!);
  return (
    Math.abs(units) < powers[precision]! &&
    units / powers[scale]! === value &&
    !Object.is(value, -0)
  );
}

function decimalRequirement({ precision, scale = 0 }: DeclaredType): string {
  const form = `a string of digits such as "19.99", or a number of at most ${doubleDigits} digits`;
  if (precision === undefined) return form;
  return `${form}, with at most ${precision - scale} digits before the point and ${scale} after it; it is never rounded, so use DECIMAL_ROUND(value, ${scale}) in AQL`;
}
