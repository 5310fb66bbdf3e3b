/**
 * The parameters of SQL in the HTTP and embedded APIs. Each becomes the text that a driver would send, and is then read by
 * the input function of its type, as on a connection.
 *
 * A request can declare `types`, as the message Parse does. The SDKs always do. Without them, parameters have the forms of
 * results, which differ only for `bytea`: a string then holds hexadecimal digits.
 */
import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import { keptDigitsOf, padded, stringifyWithKeptDigits, themisError } from '@themisdb/protocol';
import { withoutClock } from '@themisdb/query';
import {
  allTypes,
  elementUnits,
  findCast,
  isVector,
  mustFitBudget,
  sqlError,
  types,
  untyped,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { Declared, PreparedStatement } from '../statement/statement.ts';
import type { SqlRequest } from './request-session.ts';

type Parameters = Pick<SqlRequest, 'params' | 'types' | 'refusesClock'>;

const typesByName = new Map(
  allTypes.flatMap((type): [string, SqlType][] => [
    [type.name, type],
    [type.displayName, type],
  ]),
);

/** The types with which the statement of a request is prepared. */
export function declaredTypesOf({ params = [], types: names }: Parameters): Declared {
  if (names === undefined) return [];
  if (names.length !== params.length)
    throw themisError('INVALID_FIELD', {
      message: `there are ${params.length} parameters, but ${names.length} types; use "unknown" to let the statement decide`,
      details: { path: ['types'] },
    });
  // The plan is then shared with the requests that declare nothing.
  return names.every(isOpen) ? [] : names.map(typeNamed);
}

/**
 * An attribute of a document gives a parameter no type, so the parameter keeps that of its JSON value. Returns the types with
 * which the statement has to be prepared again, if any.
 */
export function withJsonTypes(
  { parameterTypes, typedLikeAttributes }: PreparedStatement,
  declared: Declared,
  { params = [] }: Parameters,
): Declared | undefined {
  if ((typedLikeAttributes?.size ?? 0) === 0 && !parameterTypes.includes(untyped)) return undefined;
  const own = (type: SqlType, i: number): SqlType | undefined => {
    const value = params[i] ?? null;
    if (value === null || typeof value === 'string') return undefined;
    if (type === untyped) return types.jsonb;
    if (typedLikeAttributes?.has(i + 1) !== true) return undefined;
    if (typeof value === 'boolean') return types.bool;
    if (typeof value === 'bigint') return types.int8;
    if (typeof value === 'number') return types.float8;
    return keptDigitsOf(value) === undefined ? undefined : types.numeric;
  };
  return parameterTypes.some(own)
    ? parameterTypes.map((type, i) => declared[i] ?? own(type, i))
    : undefined;
}

/** Whether the statement decides the type. A parameter that is declared `binary` has the binary form of that type. */
const isOpen = (name: string): boolean => name === 'unknown' || name === 'binary';

function typeNamed(name: string): SqlType | undefined {
  if (isOpen(name)) return undefined;
  const isList = name.endsWith('[]');
  const named = typesByName.get(isList ? name.slice(0, -2) : name);
  const type = isList ? named?.array : named;
  if (type !== undefined && type.category !== 'P') return type;
  throw sqlError('42704', `"${name}" is not the name of a built-in type`, {
    hint: 'Declare the parameter as "unknown", and cast it in the statement.',
  });
}

/** Returns the function that converts the parameter at a position. Each conversion can take a call's whole budget. */
export function parameterReader(
  { parameterTypes }: PreparedStatement,
  { params = [], types: names, refusesClock }: Parameters,
  context: SqlContext,
): (position: number) => Value {
  if (params.length !== parameterTypes.length)
    throw sqlError(
      '42P02',
      `the statement has ${parameterTypes.length} parameters, but ${params.length} values were given`,
    );
  const reading = { isTyped: names !== undefined, context };
  return (i) => {
    const type = parameterTypes[i]!;
    const value = params[i]!;
    if (value === null) return null;
    if (names?.[i] === 'binary') {
      const bytes = types.bytea.input(textOf(types.bytea, value, reading), context);
      return type.receive(types.bytea.send(bytes));
    }
    const text = textOf(type, value, reading);
    return type.input(text, refusesClock === true ? withoutClock(context, value) : context);
  };
}

interface Reading {
  /** Whether the request has declared types. */
  readonly isTyped: boolean;
  readonly context: SqlContext;
}

function textOf(type: SqlType, value: Value, reading: Reading): string {
  if (typeof value === 'string') return stringText(type, value, reading);
  if (typeof value === 'number') return String(value);
  if (isArray(value)) return listText(type, value, reading);
  const digits = keptDigitsOf(value);
  if (digits !== undefined) return numberText(type, digits, reading.context);
  return isObject(value) ? objectText(type, value, reading) : String(value);
}

/** As with PostgreSQL's drivers, a string is the text of a value, also of `json`. */
function stringText(type: SqlType, text: string, { isTyped }: Reading): string {
  if (type === types.bytea) return isTyped || text.startsWith('\\x') ? text : `\\x${text}`;
  // SQL does not read the expanded years of ISO 8601.
  const expanded = isTime(type) ? /^([+-]\d{4,9}|0000(?=.*Z$))(-.*)/.exec(text) : null;
  if (expanded === null) return text;
  const year = Number(expanded[1]);
  return `${padded(year < 1 ? 1 - year : year, 4)}${expanded[2]!}${year < 1 ? ' BC' : ''}`;
}

export function isTime(type: SqlType): boolean {
  return type === types.date || type === types.timestamp || type === types.timestamptz;
}

/** JSON does not tell 1.0 from 1, so both are integers. */
function numberText(type: SqlType, digits: string, context: SqlContext): string {
  if (![types.int2, types.int4, types.int8, types.oid].includes(type)) return digits;
  return types.numeric.output(types.numeric.input(digits, context), context).replace(/\.0+$/, '');
}

function listText(type: SqlType, items: readonly Value[], reading: Reading): string {
  const { element, fields } = type;
  if (type === types.int2vector || type === types.oidvector)
    return items.map(stringifyWithKeptDigits).join(' ');
  if (element !== undefined) return arrayText(element, items, reading);
  if (fields?.length === items.length) return recordText(type, items, reading);
  if (type === types.bytea) {
    // An SDK cannot always see that an empty list is one of bytes.
    if (items.length === 0) return '';
    throw sqlError('22P02', 'a list cannot be a value of type bytea', {
      hint: 'Send bytes, or a text such as "\\x00ff".',
    });
  }
  // As JSON, a list of two bounds would read as a range that includes both.
  if (type.category === 'R')
    throw sqlError('22P02', `a list cannot be a value of type ${type.displayName}`, {
      hint: 'Send a text such as "[1,5)", which says whether each bound is included.',
    });
  return reading.isTyped && type.category === 'S'
    ? arrayText(type, items, reading)
    : stringifyWithKeptDigits(items);
}

function arrayText(element: SqlType, items: readonly Value[], reading: Reading): string {
  mustFitBudget(3 * elementUnits * items.length, reading.context);
  const texts = items.map((item) => {
    if (item === null) return 'NULL';
    if (typeof item === 'number') return String(item);
    if (isArray(item) && !isValueOf(element, item)) return arrayText(element, item, reading);
    const text = textOf(element, item, reading);
    return /^$|^null$|[{},;:"\\\s]/i.test(text) ? quoted(text) : text;
  });
  return `{${texts.join(element.delimiter ?? ',')}}`;
}

/** Whether a list within an array is one element, and not a further dimension. */
function isValueOf(type: SqlType, list: readonly Value[]): boolean {
  if (type === types.bytea) return list.length === 0;
  const takesLists = type === types.json || type === types.jsonb || isVector(type);
  return takesLists || (type.fields ?? type.element) !== undefined;
}

function recordText({ fields }: SqlType, values: readonly Value[], reading: Reading): string {
  const texts = values.map((value, i) =>
    value === null ? '' : quoted(textOf(fields![i]!.type, value, reading)),
  );
  return `(${texts.join()})`;
}

/** The SDKs write an object as they write a document, so its attributes always have the forms of results. */
function objectText(type: SqlType, object: ValueObject, { context }: Reading): string {
  const reading = { isTyped: false, context };
  if (type.fields !== undefined) {
    const values = type.fields.map(({ name }) => object[name] ?? null);
    return recordText(type, values, reading);
  }
  if (type === types.hstore) {
    const pair = ([key, value]: [string, Value]): string =>
      `${quoted(key)}=>${value === null ? 'NULL' : quoted(textOf(types.text, value, reading))}`;
    return Object.entries(object).map(pair).join();
  }
  const json = stringifyWithKeptDigits(object);
  if (type !== types.geometry) return json;
  const { convert } = findCast(types.jsonb, type, 'explicit')!;
  return type.output(convert!(JSON.parse(json) as Value, context), context);
}

function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&')}"`;
}
