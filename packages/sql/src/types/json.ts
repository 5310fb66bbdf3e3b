/**
 * json, whose value is its text, and jsonb, whose value is the parsed document.
 *
 * Two scalars of jsonb have no counterpart among the engine's values: a lone JSON null, which differs from SQL's NULL,
 * and a number whose digits a double would not reproduce, such as 19.90. Each is a *verbatim scalar*: an object whose
 * attribute "\0" holds its text. No key of jsonb can have that name. Only the null is ever stored in this form;
 * for the numbers, see `digitsAttribute`.
 */
import {
  attribute,
  compareStrings,
  concatBytes,
  digitsAttribute,
  fromDouble,
  isArray,
  isNumber,
  isObject,
  isThemisError,
  makeObject,
  mapChanged,
  objectFrom,
  tryParseInteger,
  utf8Encode,
  type MutableObject,
  type Numeric,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import { budgetOf, callUnitsMax, documentUnits, elementUnits, utcContext } from '../budget.ts';
import type { SqlContext, SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import {
  decimalFromNumber,
  decimalSortKey,
  decimalText,
  parseDecimal,
  trimScale,
  type Decimal,
} from './decimal.ts';
import { decodeText, defineType, invalidBinary, quoted, textForms } from './define.ts';
import { numeric } from './numeric.ts';
import { byteLength } from './scanner.ts';

const verbatim = '\0';
const jsonbNull = Object.freeze(objectFrom({ [verbatim]: 'null' }));

/** The text of a verbatim scalar. A document that was written over HTTP can have anything under that name. */
function verbatimText(value: Value): string | undefined {
  const text = isObject(value) ? value[verbatim] : undefined;
  return typeof text === 'string' && /^(?:null|-?(?:0|[1-9]\d*)(?:\.\d+)?)$/.test(text)
    ? text
    : undefined;
}

/** Like `isObject`, for a part of a document. */
export function isJsonObject(document: Value | undefined): document is ValueObject {
  return isObject(document) && verbatimText(document) === undefined;
}

/** The exact value of a number in a document, or undefined for any other part. */
export function decimalOf(document: Value): Decimal | undefined {
  if (isNumber(document))
    return typeof document === 'bigint' ? document : decimalFromNumber(document);
  const text = verbatimText(document);
  return text === undefined || text === 'null' ? undefined : parseDecimal(text);
}

function numberText(value: Numeric): string {
  const text = String(value);
  return text.includes('e') ? decimalText(parseDecimal(text)) : text;
}

/** The engine's number that is written with exactly these digits, if there is one. */
function tryNumber(text: string): Numeric | undefined {
  const near = Number(text);
  if (!Number.isFinite(near)) return undefined;
  const value = /[.e]/i.test(text) ? fromDouble(near) : tryParseInteger(text);
  return value !== undefined && numberText(value) === text ? value : undefined;
}

/** The number in a document that has all the digits of a finite decimal. */
export function exactNumber(value: Decimal): Value {
  const text = decimalText(value);
  return tryNumber(text) ?? objectFrom({ [verbatim]: text });
}

/** Replaces each verbatim number by the engine's number of the same value, or else by the result of `otherwise`. */
function withPlainNumbers(document: Value, otherwise: (digits: string) => Value): Value {
  if (typeof document !== 'object' || document === null) return document;
  const decimal = decimalOf(document);
  if (decimal !== undefined)
    return tryNumber(decimalText(trimScale(decimal))) ?? otherwise(decimalText(decimal));
  const parts = isArray(document) ? document : Object.values(document);
  const plain = parts.map((part) => withPlainNumbers(part, otherwise));
  if (plain.every((part, i) => part === parts[i])) return document;
  return isArray(document)
    ? plain
    : objectOf(Object.keys(document).map((key, i) => [key, plain[i]!]));
}

/** Converts a document for a response in JSON. As for `numeric`, digits that a double would lose become a string. */
export function plainDocument(document: Value): Value {
  return withPlainNumbers(document, (digits) => digits);
}

/**
 * Converts a jsonb value to the form that storage and AQL have.
 *
 * @throws 22003 for a number whose value would change.
 */
export function storedDocument(value: Value, context?: SqlContext): Value {
  const stored = withPlainNumbers(value, (digits) => {
    throw sqlError('22003', `the number ${quoted(digits)} cannot be stored exactly in jsonb`, {
      detail: 'A stored document holds 64-bit integers and double-precision numbers.',
      hint: 'Round it to 15 significant digits, write it as a string, or use a column of type numeric or json.',
    });
  });
  if (stored !== value)
    context?.warn?.(
      'the zeros at the end of a fraction were dropped; jsonb stores them only within an object in a jsonb column',
    );
  return stored;
}

/** Like `storedDocument`, for a jsonb column, whose objects keep the texts of their numbers. */
export function storedWithDigits(value: Value, context?: SqlContext): Value {
  if (isArray(value)) return mapChanged(value, (item) => storedWithDigits(item, context));
  if (!isJsonObject(value)) return storedDocument(value, context);
  let copy: MutableObject | undefined;
  for (const key in value) {
    const part = storedWithDigits(value[key]!);
    if (part === value[key]) continue;
    (copy ??= objectFrom(value))[key] = part;
    const digits = digitsOf(value[key]!);
    if (digits !== null) ((copy[digitsAttribute] ??= makeObject()) as MutableObject)[key] = digits;
  }
  return copy ?? value;
}

/** The text of a verbatim number, or the texts of those in an array, at their positions. */
function digitsOf(part: Value): Value {
  if (!isArray(part)) return verbatimText(part) ?? null;
  const texts = part.map(digitsOf);
  return texts.some((text) => text !== null) ? texts : null;
}

/** Whether `loadedWithDigits` has anything to do. Testing that is much faster. */
export function hasDigits(stored: Value): boolean {
  if (typeof stored !== 'object' || stored === null) return false;
  if (isArray(stored)) return stored.some(hasDigits);
  for (const key in stored) if (hasDigits(stored[key]!)) return true;
  return stored[digitsAttribute] !== undefined;
}

/** Reverses `storedWithDigits`. It ignores a text that is not that of the stored number. */
export function loadedWithDigits(stored: Value, digits?: Value): Value {
  if (typeof digits === 'string' && isNumber(stored)) {
    const text = numberText(stored);
    const zeros = text.includes('.') ? /^0+$/ : /^\.0+$/;
    const matches = digits.startsWith(text) && zeros.test(digits.slice(text.length));
    return matches ? objectFrom({ [verbatim]: digits }) : stored;
  }
  if (typeof stored !== 'object' || stored === null) return stored;
  if (isArray(stored))
    return mapChanged(stored, (item, i) =>
      loadedWithDigits(item, isArray(digits) ? digits[i] : null),
    );
  const own = stored[digitsAttribute];
  const copied = (): MutableObject =>
    objectOf(Object.entries(stored).filter(([key]) => key !== digitsAttribute));
  let copy = own === undefined ? undefined : copied();
  for (const key in copy ?? stored) {
    const part = loadedWithDigits(stored[key]!, attribute(own, key));
    if (part !== stored[key]) (copy ??= copied())[key] = part;
  }
  return copy ?? stored;
}

/** Converts a document, or a part of one, to a jsonb value. */
export function toJsonb(document: Value): Value {
  return document ?? jsonbNull;
}

/** Converts a jsonb value to its document. */
export function fromJsonb(value: Value): Value {
  return isObject(value) && value[verbatim] === 'null' ? null : value;
}

const limits = { depthMax: 1_000, attributesMax: Infinity };

/**
 * Parses a document. Unlike in a request, a repeated name replaces the earlier one, and numbers keep all their digits.
 *
 * @param numbers With `rounded`, which is much faster, they are doubles instead, and can be infinite.
 */
export function parseDocument(
  text: string,
  context: SqlContext,
  numbers: 'exact' | 'rounded' = 'exact',
): Value {
  const budget = budgetOf(context);
  const readNumber = (literal: string): Value => {
    if (numbers === 'rounded') return Number(literal);
    budget.spend(2 * elementUnits);
    const number = tryNumber(literal);
    if (number !== undefined) return number;
    budget.spend(10 * elementUnits);
    return exactNumber(numeric.input(literal, budget) as Decimal);
  };
  try {
    return parseJson(text, limits, (bytes) => budget.spend(bytes / 3), readNumber);
  } catch (error) {
    if (!isThemisError(error) || 'sqlstate' in error.details) throw error;
    if (error.code === 'LIMIT_EXCEEDED') throw sqlError('54001', 'stack depth limit exceeded');
    throw sqlError('22P02', 'invalid input syntax for type json', { detail: error.message });
  }
}

/** The names of an object in the order of jsonb: by their length in bytes, then bytewise. */
export function jsonbKeys(object: ValueObject): string[] {
  const keys = Object.keys(object);
  if (keys.length < 2) return keys;
  return keys
    .map((key) => [byteLength(key), key] as const)
    .sort((a, b) => a[0] - b[0] || compareStrings(a[1], b[1]))
    .map(([, key]) => key);
}

/** Formats a document as PostgreSQL formats jsonb. With `indent`, as `jsonb_pretty` does. */
export function documentText(document: Value, indent?: string): string {
  if (typeof document === 'string') return JSON.stringify(document);
  if (isNumber(document)) return numberText(document);
  if (typeof document !== 'object' || document === null) return String(document);
  const scalar = verbatimText(document);
  if (scalar !== undefined) return scalar;
  const inner = indent === undefined ? undefined : `${indent}    `;
  const [first, next, last] =
    indent === undefined ? ['', ', ', ''] : [`\n${inner}`, `,\n${inner}`, `\n${indent}`];
  const items = isArray(document)
    ? document.map((item) => documentText(item, inner))
    : jsonbKeys(document).map(
        (key) => `${JSON.stringify(key)}: ${documentText(document[key]!, inner)}`,
      );
  // `join` would copy a long item again at each level of nesting.
  const list = items.some(({ length }) => length > 4_096)
    ? items.reduce((text, item) => text + next + item)
    : items.join(next);
  const body = (items.length === 0 ? '' : first) + list + last;
  return isArray(document) ? `[${body}]` : `{${body}}`;
}

/** The text of a value for a client, or for a cast, whose budget has counted the value already. */
function jsonbText(value: Value, context: SqlContext): string {
  const budget = budgetOf(context);
  if (budget !== context) budget.spend(documentUnits(value, callUnitsMax));
  return documentText(value);
}

export function documentType(document: Value): string {
  const scalar = document === null ? 'null' : verbatimText(document);
  if (scalar !== undefined) return scalar === 'null' ? scalar : 'number';
  return isNumber(document) ? 'number' : isArray(document) ? 'array' : typeof document;
}

const typeOrder = ['null', 'string', 'number', 'boolean', 'array', 'object'];

function documentKey(document: Value): Value {
  const rank = typeOrder.indexOf(documentType(document));
  if (isArray(document)) return [rank, document.length, ...document.map(documentKey)];
  if (typeof document === 'number') return [rank, document, 0];
  const decimal = decimalOf(document);
  if (decimal !== undefined) return [rank, ...(decimalSortKey(decimal) as readonly Value[])];
  if (!isObject(document)) return [rank, document ?? 0];
  const keys = jsonbKeys(document);
  return [rank, keys.length, ...keys.flatMap((key) => [key, documentKey(document[key]!)])];
}

export function objectOf(entries: Iterable<readonly [string, Value]>): ValueObject {
  const object = makeObject();
  for (const [key, value] of entries) object[key] = value;
  return object;
}

function checkJson(text: string, context: SqlContext = utcContext): string {
  parseDocument(text, context, 'rounded');
  return text;
}

/** A document can contain U+0000, but the text of a jsonb value cannot. @throws 22P05 */
export function withoutNulEscape(text: string): string {
  if (text.includes('\\u0000') && text.replaceAll('\\\\', '').includes('\\u0000'))
    throw sqlError('22P05', 'unsupported Unicode escape sequence', {
      detail: '\\u0000 cannot be converted to text.',
    });
  return text;
}

function parseJsonb(text: string, context: SqlContext = utcContext): Value {
  return toJsonb(parseDocument(withoutNulEscape(text), context));
}

export const json: SqlType = defineType({
  ...textForms(checkJson),
  input: checkJson,
  oid: 114,
  name: 'json',
  category: 'U',
  isComparable: false,
});

const jsonbVersion = 1;

export const jsonb: SqlType = defineType<Value>({
  oid: 3802,
  name: 'jsonb',
  category: 'U',
  input: parseJsonb,
  output: jsonbText,
  receive(bytes) {
    if (bytes[0] !== jsonbVersion) throw invalidBinary();
    return parseJsonb(decodeText(bytes.subarray(1)));
  },
  send: (value) =>
    concatBytes(Uint8Array.of(jsonbVersion), utf8Encode(jsonbText(value, utcContext))),
  // In PostgreSQL, an empty array sorts before everything else.
  sortKey: (value) => (isArray(value) && value.length === 0 ? [-1] : documentKey(fromJsonb(value))),
});
