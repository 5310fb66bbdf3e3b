import { fromDouble, type Numeric, type Value, type ValueObject, type Steps } from '@themisdb/base';
import type { ErrorCode } from '@themisdb/protocol';
import type { EvaluationContext } from '../runtime/contract.ts';
import { countCast, textTooLong, textUnitsMax, toText } from '../runtime/convert.ts';
import { checkArrayLength } from '../runtime/range.ts';
import { settle } from '../runtime/steps.ts';
import { convertInPieces } from './characters.ts';
import type { AqlFunction } from './contract.ts';

/** The function categories, in the order of the reference page. */
export type Family =
  | 'Type check and cast'
  | 'String'
  | 'Numeric'
  | 'Bit'
  | 'Array'
  | 'Object and document'
  | 'Date'
  | 'Geography'
  | 'Text search'
  | 'Vector'
  | 'Miscellaneous';

type Context = EvaluationContext;
type Call = (values: readonly Value[], context: Context) => Value;

/**
 * Defines a function from a signature such as `LEFT(text, count) → string`, from which the allowed
 * argument counts are derived. `?` marks an optional argument, as in `SLICE(list, start, length?)`. A
 * trailing `*` allows any number of arguments, as in `MERGE(object, more*)`.
 */
export function define(signature: string, summary: string, call: Call): AqlFunction {
  const list = signature.slice(signature.indexOf('(') + 1, signature.indexOf(')'));
  const parameters = list === '' ? [] : list.split(', ');
  return {
    name: signature.slice(0, signature.indexOf('(')),
    argumentsMin: parameters.filter((parameter) => !/[?*]$/.test(parameter)).length,
    argumentsMax: list.endsWith('*') ? Infinity : parameters.length,
    deterministic: true,
    signature,
    summary,
    call,
  };
}

/** Like `define`, for potentially long-running functions, which are written as `Steps`. */
export function defineSteps(
  signature: string,
  summary: string,
  call: (values: readonly Value[], context: Context) => Steps,
): AqlFunction {
  return define(signature, summary, (values, context) => settle(call(values, context), context));
}

/** Like `define`, for functions of one argument. */
export function define1(
  signature: string,
  summary: string,
  call: (value: Value, context: Context) => Value,
): AqlFunction {
  return define(signature, summary, (values, context) => call(values[0]!, context));
}

/** Like `define`, for functions of two arguments. */
export function define2(
  signature: string,
  summary: string,
  call: (first: Value, second: Value, context: Context) => Value,
): AqlFunction {
  return define(signature, summary, (values, context) => call(values[0]!, values[1]!, context));
}

/** Defines a string conversion that processes long strings in chunks. */
export function converting(
  name: string,
  summary: string,
  convert: (piece: string) => string,
): AqlFunction {
  return define1(`${name}(text) → string`, summary, (value, context) => {
    const text = toText(value);
    return text.length <= uncountedMax
      ? convert(text)
      : settle(convertInPieces(text, convert, context), context);
  });
}

/**
 * Marks a function as nondeterministic: it depends on time, randomness or the database, or deliberately warns or fails.
 */
export function nondeterministic(entry: AqlFunction): AqlFunction {
  return { ...entry, deterministic: false };
}

/**
 * Wraps a function that casts its arguments to strings, and accounts for the work and memory of the
 * casts and of one pass over the strings.
 */
export function casting(entry: AqlFunction): AqlFunction {
  const call: Call = (values, context) => {
    for (const value of values) countCast(value, context);
    return entry.call(values, context);
  };
  return { ...entry, call };
}

/** The same function under another name. */
export function alias(name: string, entry: AqlFunction): AqlFunction {
  const signature = name + entry.signature.slice(entry.signature.indexOf('('));
  return { ...entry, name, signature, summary: `Alias of ${entry.name}().` };
}

/** Raises a warning and returns null, for use as the function's result. */
export function warned(context: Context, name: string, code: ErrorCode, what: string): null {
  context.warn(code, `${name}(): ${what}`);
  return null;
}

/** Warns about an argument of the wrong type and returns null. */
export function wrongType(context: Context, name: string, what = 'invalid argument type.'): null {
  return warned(context, name, 'AQL_INVALID_ARGUMENT_TYPE', what);
}

export function arrayExpected(context: Context, name: string): null {
  return warned(context, name, 'AQL_ARRAY_EXPECTED', 'an array was expected.');
}

// Allocations below this many bytes are not charged.
const uncountedMax = 1_024;

/** Charges memory for a string before it is built. Throws LIMIT_EXCEEDED or QUERY_MEMORY. */
export function chargeText(units: number, context: Context): void {
  if (units <= uncountedMax) return;
  if (units > textUnitsMax) throw textTooLong();
  context.charge(units);
}

/** Charges memory for appending to a string. Throws LIMIT_EXCEEDED or QUERY_MEMORY. */
export function chargeGrowth(total: number, added: number, context: Context): void {
  if (total + added > textUnitsMax) throw textTooLong();
  context.charge(pieceBytes + added);
}

// The overhead per piece of a concatenated string, which V8 stores as a rope.
const pieceBytes = 32;

/** Charges memory for an array before it is built. Throws QUERY_MEMORY or LIMIT_EXCEEDED. */
export function chargeElements(count: number, context: Context): void {
  if (count * 8 <= uncountedMax) return;
  context.charge(count * 8);
  checkArrayLength(count, context);
}

/** Returns the attribute names of an object, and counts the work of listing them. */
export function countedNames(object: ValueObject, context: Context): string[] {
  const names = Object.keys(object);
  // V8 keeps a large object in a hash table, and has to sort its names.
  context.work(names.length < 128 ? names.length : 10 * names.length);
  return names;
}

/** Normalizes a numeric result: non-finite numbers become null, and -0 becomes 0. */
export function finite(value: Numeric): Numeric | null {
  if (typeof value === 'bigint') return value;
  return Number.isFinite(value) ? fromDouble(value + 0) : null;
}
