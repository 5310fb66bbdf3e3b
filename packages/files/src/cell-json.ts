import { tryParseInteger } from '@themisdb/base';
import { survivesAsDouble, type CollectionBody } from '@themisdb/protocol';

/** The declared type of a column. `any` infers the type of each cell. */
export type CellType = 'any' | 'text' | 'number' | 'float' | 'boolean' | 'json';

/**
 * Converts a cell to JSON. If the column has no declared type, `true` and `false` become booleans, and a cell
 * becomes a number if that number prints as the same text. Everything else is text, so `007`, `3.10` and
 * `1E5` keep their formatting. If a cell does not match the declared type of its column, it stays text, and
 * the server then reports an error that names the column.
 */
export function cellJson(text: string, type: CellType, isText = false): string {
  if (type === 'text' || (type === 'any' && isText)) return stringJson(text);
  if (type !== 'boolean' && text.length <= 15 && shortNumber.test(text)) return text;
  return type === 'any' ? inferred(text) : typedJson(text, type);
}

/** Most numbers have this form. With up to 15 digits, a double prints them unchanged. */
const shortNumber = /^(?:0|-?[1-9]\d*(?:\.\d*[1-9])?|-?0\.0{0,5}[1-9](?:\d*[1-9])?)$/;

/** For short text, the test is quicker than `JSON.stringify`. */
function stringJson(text: string): string {
  return /[^ !#-[\]-\ud7ff]/.test(text) ? JSON.stringify(text) : `"${text}"`;
}

function typedJson(text: string, type: CellType): string {
  if (
    (type === 'number' || type === 'float') &&
    numeric.test(text) &&
    Number.isFinite(Number(text))
  )
    return type === 'float' && Object.is(Number(text), -0) ? '-0.0' : plain(text);
  if (type === 'boolean' && booleans.test(text)) return String(/^[t1]/i.test(text));
  if (type === 'json' && isJson(text)) return text.replaceAll(/[\r\n]/g, ' ');
  return stringJson(text);
}

function inferred(text: string): string {
  const first = text.charCodeAt(0);
  if (first === 0x2d || (first >= 0x30 && first <= 0x39)) {
    return isExact(text) ? text : stringJson(text);
  }
  return text === 'true' || text === 'false' ? text : stringJson(text);
}

function isExact(text: string): boolean {
  if (text === '-0.0') return true;
  if (text.length > 24 || !numeric.test(text)) return false;
  const value = Number(text);
  if (!Number.isFinite(value)) return false;
  return Number.isInteger(value) && !Number.isSafeInteger(value)
    ? isInt64Text(text)
    : String(value) === text;
}

function isInt64Text(text: string): boolean {
  if (!/^-?\d+$/.test(text)) return false;
  const value = tryParseInteger(text);
  return typeof value === 'bigint' && String(value) === text;
}

const numeric = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const booleans = /^(true|false|t|f|1|0)$/i;

/**
 * Normalizes a number in a declared column to JSON syntax. It keeps the digits, so large numbers stay
 * exact.
 */
function plain(text: string): string {
  if (/^[+-]?\d+$/.test(text)) return text.replace(/^\+?(-?)0*(?=\d)/, '$1').replace(/^-0$/, '0');
  if (/^-?(0|[1-9]\d*)(\.\d+)?$/.test(text)) return text;
  if (survivesAsDouble(text) && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER)
    return String(Number(text));
  const [, sign, whole, fraction, exponent] = /^\+?(-?)(\d*)\.?(\d*)(.*)$/.exec(text)!;
  return `${sign!}${whole!.replace(/^0+/, '') || '0'}.${fraction || '0'}${exponent!}`;
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

const columnTypes: Readonly<Record<string, CellType>> = {
  string: 'text',
  timestamp: 'text',
  date: 'text',
  uuid: 'text',
  bytes: 'text',
  decimal: 'text',
  int: 'number',
  float: 'float',
  integer: 'number',
  number: 'number',
  bool: 'boolean',
  boolean: 'boolean',
  json: 'json',
  array: 'json',
  object: 'json',
};

/** Returns the types that a collection declares in its columns or in its JSON Schema properties. */
export function declaredTypes(
  collection: Pick<CollectionBody, 'columns' | 'schema'> & { readonly model?: string },
): ReadonlyMap<string, CellType> {
  const types = new Map<string, CellType>([['_key', 'text']]);
  if (collection.model === 'timeseries') types.set('value', 'float').set('time', 'number');
  const note = (name: string, declared: unknown): void => {
    const names = [declared].flat().filter((type) => type !== 'null');
    const type = names.length === 1 ? columnTypes[String(names[0])] : undefined;
    if (type !== undefined) types.set(name, type);
  };
  for (const { name, type, sql } of collection.columns ?? [])
    note(name, sql?.type === 'json' ? 'json' : type);
  const { properties } = (collection.schema?.rule ?? {}) as {
    properties?: Readonly<Record<string, { readonly type?: unknown }>>;
  };
  for (const [name, property] of Object.entries(properties ?? {})) note(name, property?.type);
  return types;
}
