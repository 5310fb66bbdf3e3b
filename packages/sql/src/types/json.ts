/** json, whose value is its text, and jsonb, whose value is the parsed document. */
import {
  compareStrings,
  concatBytes,
  fromDouble,
  hasCode,
  isArray,
  isNumber,
  isObject,
  isThemisError,
  makeObject,
  objectFrom,
  utf8Encode,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { decimalFromNumber, decimalOverflow, decimalText } from './decimal.ts';
import { decodeText, defineType, invalidBinary, textForms } from './define.ts';

/** The jsonb value `null`, which differs from SQL's NULL. Inside a document, null is itself. */
export const jsonbNull: ValueObject = Object.freeze(objectFrom({ $null: true }));

/** Converts a document, or a part of one, to a jsonb value. */
export function toJsonb(document: Value): Value {
  return document ?? jsonbNull;
}

/** Converts a jsonb value to its document. */
export function fromJsonb(value: Value): Value {
  return isObject(value) && value['$null'] === true && Object.keys(value).length === 1
    ? null
    : value;
}

const limits = { depthMax: 1_000, attributesMax: Infinity };

/** Parses a document. Unlike in a request, a repeated name replaces the earlier one, and numbers are rounded. */
export function parseDocument(text: string): Value {
  try {
    return parseJson(text, limits);
  } catch (error) {
    if (!isThemisError(error)) throw error;
    if (hasCode(error, 'LIMIT_EXCEEDED')) throw sqlError('54001', 'stack depth limit exceeded');
    const { code, message } = error as { code: string; message: string };
    try {
      if (code === 'DUPLICATE_ATTRIBUTE' || code === 'NUMBER_OUT_OF_RANGE')
        return JSON.parse(text, revive) as Value;
    } catch (second) {
      if (!(second instanceof SyntaxError)) throw second;
    }
    throw sqlError('22P02', 'invalid input syntax for type json', { detail: message });
  }
}

function revive(_name: string, value: Value): Value {
  if (typeof value !== 'number') return isObject(value) ? objectFrom(value) : value;
  if (!Number.isFinite(value)) throw decimalOverflow();
  return fromDouble(value);
}

/** The names of an object in the order of jsonb: by their length in bytes, then bytewise. */
export function jsonbKeys(object: ValueObject): string[] {
  const size = (key: string): number =>
    /[^\0-\x7f]/.test(key) ? utf8Encode(key).length : key.length;
  return Object.keys(object).sort((a, b) => size(a) - size(b) || compareStrings(a, b));
}

/** Formats a document as PostgreSQL formats jsonb. With `indent`, as `jsonb_pretty` does. */
export function documentText(document: Value, indent?: string): string {
  if (typeof document === 'string') return JSON.stringify(document);
  if (typeof document !== 'object' || document === null) {
    const text = String(document);
    return typeof document === 'number' && text.includes('e')
      ? decimalText(decimalFromNumber(document))
      : text;
  }
  const inner = indent === undefined ? undefined : `${indent}    `;
  const [open, close] = isArray(document) ? '[]' : '{}';
  const items = isArray(document)
    ? document.map((item) => documentText(item, inner))
    : jsonbKeys(document).map(
        (key) => `${JSON.stringify(key)}: ${documentText(document[key]!, inner)}`,
      );
  if (indent === undefined) return `${open}${items.join(', ')}${close}`;
  return `${open}${items.map((item) => `\n${inner}${item}`).join(',')}\n${indent}${close}`;
}

export function documentType(document: Value): string {
  if (document === null) return 'null';
  return isNumber(document) ? 'number' : isArray(document) ? 'array' : typeof document;
}

const typeOrder = ['null', 'string', 'number', 'boolean', 'array', 'object'];

function documentKey(document: Value): Value {
  const rank = typeOrder.indexOf(documentType(document));
  if (isArray(document)) return [rank, document.length, ...document.map(documentKey)];
  if (!isObject(document)) return [rank, document ?? 0];
  const keys = jsonbKeys(document);
  return [rank, keys.length, ...keys.flatMap((key) => [key, documentKey(document[key]!)])];
}

export function objectOf(entries: Iterable<readonly [string, Value]>): ValueObject {
  const object = makeObject();
  for (const [key, value] of entries) object[key] = value;
  return object;
}

function checkJson(text: string): string {
  parseDocument(text);
  return text;
}

function parseJsonb(text: string): Value {
  if (text.includes('\\u0000') && text.replaceAll('\\\\', '').includes('\\u0000'))
    throw sqlError('22P05', 'unsupported Unicode escape sequence', {
      detail: '\\u0000 cannot be converted to text.',
    });
  return toJsonb(parseDocument(text));
}

export const json: SqlType = defineType({
  ...textForms(checkJson),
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
  output: (value) => documentText(fromJsonb(value)),
  receive(bytes) {
    if (bytes[0] !== jsonbVersion) throw invalidBinary();
    return parseJsonb(decodeText(bytes.subarray(1)));
  },
  send: (value) =>
    concatBytes(Uint8Array.of(jsonbVersion), utf8Encode(documentText(fromJsonb(value)))),
  // In PostgreSQL, an empty array sorts before everything else.
  sortKey: (value) => (isArray(value) && value.length === 0 ? [-1] : documentKey(fromJsonb(value))),
});
