import { tryParseInteger } from '@themisdb/base';
import type { CollectionBody } from '@themisdb/protocol';
import { survivesAsDouble } from './exact-numbers.ts';

/** The declared type of a column. `any` infers the type of each cell. */
export type CellType = 'any' | 'text' | 'number' | 'float' | 'boolean' | 'json';

export interface CellRules {
  readonly type: CellType;
  /** Unquoted texts that mean null. Usually includes the empty string. */
  readonly nulls: ReadonlySet<string>;
  /**
   * Whether a quoted cell is always text. This is false for a file that quotes every cell, because its quotes
   * say nothing about the type.
   */
  readonly quotedIsText: boolean;
  /** For a declared column: receives a cell, its JSON and whether its quotes make it text, and returns the JSON to send. It may throw. */
  readonly read?: ((text: string, json: string, isText: boolean) => string) | undefined;
}

/**
 * Converts a cell to JSON. If the column has no declared type, `true` and `false` become booleans, and a cell
 * becomes a number if that number prints as the same text. Everything else is text, so `007`, `3.10` and
 * `1E5` keep their formatting. If a cell does not match the declared type of its column, it stays text, and
 * the server then reports an error that names the column.
 */
export function cellJson(text: string, isQuoted: boolean, rules: CellRules): string {
  const { type, nulls, quotedIsText } = rules;
  const isText = isQuoted && quotedIsText;
  if (!isText && nulls.has(text)) return 'null';
  if (type === 'any' && !isText) return inferred(text);
  const json = typedJson(text, type);
  return rules.read?.(text, json, isText) ?? json;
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
  return JSON.stringify(text);
}

function inferred(text: string): string {
  const first = text.charCodeAt(0);
  if (first === 0x2d || (first >= 0x30 && first <= 0x39)) {
    return isExact(text) ? text : JSON.stringify(text);
  }
  return text === 'true' || text === 'false' ? text : JSON.stringify(text);
}

function isExact(text: string): boolean {
  if (text === '-0.0') return true;
  if (text.length > 24) return false;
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
  if (/^[+-]?\d+$/.test(text)) return String(BigInt(text));
  if (/^-?(0|[1-9]\d*)(\.\d+)?$/.test(text)) return text;
  if (survivesAsDouble(text) && Math.abs(Number(text)) <= Number.MAX_SAFE_INTEGER)
    return String(Number(text));
  const [, sign, whole, fraction, exponent] = /^\+?(-?)(\d*)\.?(\d*)(.*)$/.exec(text)!;
  return `${sign!}${BigInt(whole!)}.${fraction || '0'}${exponent!}`;
}

function isJson(text: string): boolean {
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
