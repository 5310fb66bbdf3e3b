import {
  fromDouble,
  tryParseInteger,
  type Numeric,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { subtract } from './exact.ts';

/** AQL truth: null, false, 0 and "" are false; arrays and objects are true, also empty ones. */
export function truthy(value: Value): boolean {
  return value === true || (value !== false && value !== null && value !== 0 && value !== '');
}

// The syntax of strtod in the C locale, without "inf" and "nan", with optional surrounding white space.
const decimalText = /^[ \t\r\n\f\v]*([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[ \t\r\n\f\v]*$/;
const hexText = /^[ \t\r\n\f\v]*([+-]?)(0[xX][0-9a-fA-F]+)[ \t\r\n\f\v]*$/;

/** TO_NUMBER of a string, or undefined when it does not hold a number. */
export function tryParseNumber(text: string): Numeric | undefined {
  const decimal = decimalText.exec(text);
  if (decimal !== null) return numberOf(decimal[1]!);
  const hex = hexText.exec(text);
  if (hex === null) return undefined;
  const value = numberOf(hex[2]!);
  return hex[1] !== '-' || value === undefined ? value : subtract(0, value);
}

/** Integers are exact up to 64 bits. Longer ones are rounded, as in every cast. */
function numberOf(text: string): Numeric | undefined {
  const value = Number(text);
  if (Number.isSafeInteger(value)) return value;
  if (!Number.isFinite(value)) return undefined;
  return (/^[+-]?\d+$|^0x/i.test(text) ? tryParseInteger(text) : undefined) ?? fromDouble(value);
}

/** The cast of the arithmetic operators and TO_NUMBER ("Type check and cast functions"). */
export function toNumeric(value: Value): Numeric {
  switch (typeof value) {
    case 'number':
    case 'bigint':
      return value;
    case 'boolean':
      return value ? 1 : 0;
    case 'string':
      return tryParseNumber(value) ?? 0;
    default:
      return Array.isArray(value) && value.length === 1 ? toNumeric(value[0] as Value) : 0;
  }
}

/** Like `toNumeric`, but always returns a double. */
export function toNumber(value: Value): number {
  return typeof value === 'number' ? value : Number(toNumeric(value));
}

const integerMax = 2 ** 63;

/** Truncates a value to an integer, for positions and counts. */
export function toInteger(value: Value): number {
  const number = Math.trunc(toNumber(value));
  return Math.max(-integerMax, Math.min(integerMax, number)) + 0;
}

/** TO_STRING: null is "", a string itself, everything else its JSON text. */
export function toText(value: Value): string {
  switch (typeof value) {
    case 'string':
      return value;
    case 'number':
    case 'bigint':
      return String(value);
    case 'boolean':
      return value ? 'true' : 'false';
    default:
      return value === null ? '' : jsonText(value);
  }
}

/** The maximum length of a string that an expression produces, in UTF-16 units. */
export const textUnitsMax: number = 16 * 1024 * 1024;

/** The maximum JSON length for an implicit cast. Larger values need TO_STRING(), which yields to the event loop. */
const castUnitsMax = 1024 * 1024;

/** Serializes a value after estimating its length. Throws LIMIT_EXCEEDED above `castUnitsMax`. */
function jsonText(value: Value): string {
  if (typeof value === 'object' && unitsLeft(value, castUnitsMax) < 0) {
    throw themisError('LIMIT_EXCEEDED', {
      message: `An array or object whose JSON text is longer than ${String(castUnitsMax)} UTF-16 units cannot be cast to a string implicitly: cast it with TO_STRING().`,
      details: { limit: castUnitsMax },
    });
  }
  return stringifyJson(value);
}

export function textTooLong(): Error {
  return themisError('LIMIT_EXCEEDED', {
    message: `A text would be longer than the ${String(textUnitsMax)} UTF-16 units allowed.`,
    details: { limit: textUnitsMax },
  });
}

/** Subtracts the approximate JSON length of `value` from `budget`. Stops early when the budget is used up. */
function unitsLeft(value: Value, budget: number): number {
  if (typeof value === 'string') return budget - value.length - 2;
  if (typeof value !== 'object' || value === null) return budget - 5;
  let left = budget - 2;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++)
      left = unitsLeft(value[i] as Value, left - 1);
    return left;
  }
  const object = value as ValueObject;
  for (const name of Object.keys(object)) {
    if (left < 0) break;
    left = unitsLeft(object[name]!, left - name.length - 4);
  }
  return left;
}

/** TO_ARRAY: null is [], an array itself, an object its values, everything else the only element. */
export function toArray(value: Value): readonly Value[] {
  if (value === null) return [];
  if (Array.isArray(value)) return value as readonly Value[];
  return typeof value === 'object' ? Object.values(value) : [value];
}
