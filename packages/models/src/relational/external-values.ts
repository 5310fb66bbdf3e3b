// Four kinds of SQL values are stored in an encoding, which preserves their order or their text. AQL, the HTTP API and
// the change feed use their external form instead:
//
//   Value                  Stored                            External
//   -Infinity              false                             "-Infinity"
//   44 BC; the year 12345  "/9956-03-15"; ">0012345-01-01"   "-000043-03-15"; "+012345-01-01"
//   the null of jsonb      {"\0": "null"}                    null
//   a json value           its text, after `jsonTextMark`    the parsed value
//
// `tryStored` accepts both forms, because restores and migrations write stored rows again.

import {
  digitsAttribute,
  equalValues,
  isArray,
  isObject,
  isThemisError,
  mapChanged,
  objectFrom,
  type MutableObject,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { padded, stringifyJson, themisError } from '@themisdb/protocol';
import {
  compositeType,
  fromJsonb,
  isJsonText,
  jsonTextMark,
  plainDocument,
  toDocument,
  types,
  utcContext,
  type CompositeDefinition,
  type SqlType,
} from '@themisdb/sql';
import { shownNameOf, type CollectionInfo, type ColumnSpec } from '@themisdb/catalog';
import type { StoredRecord } from '@themisdb/storage';
import { storedFromText } from './sql-rules.ts';

/** A map has the encodings of the fields of a composite type. */
export type Encoding = 'float' | 'time' | 'json' | ReadonlyMap<string, Encoding>;

type Table = Pick<CollectionInfo, 'name' | 'columns' | 'sql'>;

/** The encoding of a column's values, or of their elements. */
export function encodingOf({ sql }: Pick<ColumnSpec, 'sql'>): Encoding | undefined {
  if (sql?.composite !== undefined)
    return encodingOfType(compositeType(sql.composite as CompositeDefinition));
  return sql === undefined || sql.enum !== undefined ? undefined : encodings.get(sql.type);
}

function encodingOfType(type: SqlType): Encoding | undefined {
  const { fields } = type.element ?? type;
  if (fields === undefined) return encodings.get(type.name);
  const found = new Map<string, Encoding>();
  for (const field of fields) {
    const encoding = encodingOfType(field.type);
    if (encoding !== undefined) found.set(field.name, encoding);
  }
  return found.size === 0 ? undefined : found;
}

/** Converts the fields of an object. Returns the same value if none changes. */
function mapFields(value: Value, convert: (part: Value, name: string) => Value): Value {
  if (!isObject(value)) return value;
  let copy: MutableObject | undefined;
  for (const name in value) {
    const part = convert(value[name]!, name);
    if (part !== value[name]) (copy ??= objectFrom(value))[name] = part;
  }
  return copy ?? value;
}

/** Reverses `externalValue`. A value that is already encoded is returned unchanged. */
export function encodedValue(value: Value, { sql }: Pick<ColumnSpec, 'sql'>): Value {
  if (sql === undefined || sql.enum !== undefined) return value;
  return encoded(
    value,
    sql.type,
    sql.composite && compositeType(sql.composite as CompositeDefinition).fields,
  );
}

function encoded(value: Value, typeName: string, fields: SqlType['fields']): Value {
  if (fields !== undefined) return encodedFields(value, fields);
  if (typeName === 'json') return jsonText(value);
  if (typeName === '_json') return isArray(value) ? value.map(jsonElement) : value;
  const encoding = encodings.get(typeName);
  return encoding === 'float' || encoding === 'time' ? orderedValue(value, encoding) : value;
}

function encodedFields(value: Value, fields: NonNullable<SqlType['fields']>): Value {
  if (isArray(value)) return mapChanged(value, (item) => encodedFields(item, fields));
  return mapFields(value, (part, name) => {
    const type = fields.find((field) => field.name === name)?.type;
    return type === undefined ? part : encoded(part, type.name, (type.element ?? type).fields);
  });
}

function jsonText(value: Value): Value {
  return value === null || isJsonText(value) ? value : jsonTextMark + stringifyJson(value);
}

/** An inner array is a further dimension if it holds only stored elements, and otherwise a JSON array. */
function jsonElement(item: Value): Value {
  const isStored = (part: Value): boolean =>
    isArray(part) ? part.length > 0 && part.every(isStored) : part === null || isJsonText(part);
  return isStored(item) ? item : jsonText(item);
}

const encodings = new Map(
  (
    [
      ['float4', 'float'],
      ['float8', 'float'],
      ['date', 'time'],
      ['timestamp', 'time'],
      ['timestamptz', 'time'],
      ['json', 'json'],
      ['jsonb', 'json'],
    ] as const
  ).flatMap(([name, encoding]): [string, Encoding][] => [
    [name, encoding],
    [`_${name}`, encoding],
  ]),
);

/** Decodes a value or the elements of an array. Values that are not encoded are returned unchanged. */
export function externalValue(stored: Value, encoding: Encoding): Value {
  if (isArray(stored)) return mapChanged(stored, (item) => externalValue(item, encoding));
  if (typeof encoding === 'object')
    return mapFields(stored, (part, name) =>
      encoding.has(name) ? externalValue(part, encoding.get(name)!) : part,
    );
  if (encoding === 'float') return stored === false ? '-Infinity' : stored;
  if (encoding === 'time') return typeof stored === 'string' ? externalTime(stored) : stored;
  return isJsonText(stored) ? parsed(stored.slice(jsonTextMark.length)) : fromJsonb(stored);
}

function parsed(text: string): Value {
  try {
    return plainDocument(toDocument(types.json, text, utcContext));
  } catch (error) {
    // The type json accepts more than a document can hold, such as an unpaired surrogate.
    if (isThemisError(error)) return text;
    throw error;
  }
}

/** Uses the expanded years of ISO 8601, in which 1 BC is the year 0. */
function externalTime(stored: string): string {
  if (stored[0] !== '/' && stored[0] !== '>') return stored;
  return stored.replace(/^(?:\/\d{4}|>\d{7})(?=-\d\d-\d\d)/, (text) => {
    const year = Number(text.slice(1)) - (text[0] === '/' ? 9999 : 0);
    return (year < 0 ? '-' : '+') + padded(Math.abs(year), 6);
  });
}

/** Reverses `externalValue` for the encodings that preserve an order. */
export function orderedValue(value: Value, encoding: 'float' | 'time'): Value {
  if (isArray(value)) return mapChanged(value, (item) => orderedValue(item, encoding));
  if (encoding === 'float') return value === '-Infinity' ? false : value;
  if (typeof value !== 'string' || (value[0] !== '+' && value[0] !== '-')) return value;
  return value.replace(/^(?:\+\d{6,7}|-00\d{4})(?=-\d\d-\d\d)/, (text) => {
    const year = Number(text);
    return year < 1
      ? `/${padded(9999 + year, 4)}`
      : year > 9999
        ? `>${padded(year, 7)}`
        : padded(year, 4);
  });
}

/** Returns the same object if the row has no encoded value. */
export function externalRow(table: Table | undefined, row: ValueObject): ValueObject {
  if (table?.columns === undefined) return row;
  let copy: MutableObject | undefined;
  for (const column of table.columns) {
    const encoding = encodingOf(column);
    const stored = encoding && row[column.name];
    if (stored === undefined) continue;
    const value = externalValue(stored, encoding!);
    if (value !== stored) (copy ??= objectFrom(row))[column.name] = value;
  }
  return copy ?? row;
}

/** The document that clients see. */
export function externalDocument(record: StoredRecord): ValueObject {
  return externalRow(record.collection, record.document());
}

export function hasEncodings(table: Table | undefined): boolean {
  return table?.columns?.some(encodingOf) === true;
}

/**
 * The value to store when a client writes `given` over `stored` in a column of json or jsonb. Their external form is
 * lossy, so a value that is written back as it was read stays as it is.
 */
export function overwrittenJson(stored: Value, given: Value): Value {
  if (given === stored) return given;
  const external = externalValue(stored, 'json');
  if (external === stored) return given;
  if (equalValues(external, given)) return stored;
  if (!isObject(stored) || !isObject(given) || equalValues(stored, given)) return given;
  // A patch has been merged into the encoding of null.
  return objectFrom(
    Object.fromEntries(Object.entries(given).filter(([name]) => !Object.hasOwn(stored, name))),
  );
}

/**
 * Checks a client's document for the encodings that are also ordinary values, and returns the document.
 *
 * @param mayShowDigits Set for an import, whose readers pass on the digits of jsonb in `digitsAttribute`.
 * @throws SCHEMA_VIOLATION
 */
export function mustBeExternal(
  table: Table,
  document: ValueObject,
  mayShowDigits = false,
): ValueObject {
  const { columns } = table;
  if (columns === undefined) return document;
  for (const column of columns) {
    const { name } = column;
    const encoding = encodingOf(column);
    const value = encoding && document[name];
    if (value === undefined) continue;
    if (encoding !== 'float' && !mayShowDigits && showsDigits(value))
      throw themisError('SCHEMA_VIOLATION', {
        message: `column ${name} of ${shownNameOf(table)} cannot hold the character U+0000`,
        details: { collection: table.name, pointer: `/${name}`, sqlstate: '22021' },
      });
    if (encoding === 'float' && externalValue(value, 'float') !== value)
      throw themisError('SCHEMA_VIOLATION', {
        message: `column ${name} of ${shownNameOf(table)} holds numbers, "NaN", "Infinity" and "-Infinity"; the value was false`,
        details: { collection: table.name, pointer: `/${name}`, keyword: column.type },
      });
  }
  return document;
}

function showsDigits(value: Value): boolean {
  if (isArray(value)) return value.some(showsDigits);
  if (!isObject(value)) return false;
  for (const name in value) if (name === digitsAttribute || showsDigits(value[name]!)) return true;
  return false;
}

/** In an export, this attribute lists the columns whose null is a JSON null instead of NULL. */
export const jsonNullsAttribute = '$jsonNulls';

/** Restores the JSON nulls of an exported row. @throws SCHEMA_VIOLATION */
export function withJsonNulls(table: Table, row: ValueObject): ValueObject {
  const { columns } = table;
  if (columns === undefined || !Object.hasOwn(row, jsonNullsAttribute)) return row;
  const { [jsonNullsAttribute]: names, ...others } = row;
  const restored: MutableObject = objectFrom(others);
  for (const name of isArray(names) ? names : [null]) {
    const column = columns.find((each) => each.name === name);
    if (column === undefined || !/^jsonb?$/.test(column.sql?.type ?? ''))
      throw themisError('SCHEMA_VIOLATION', {
        message: `${jsonNullsAttribute} must list json or jsonb columns of ${shownNameOf(table)}, but is ${stringifyJson(names!).slice(0, 100)}`,
        details: { collection: table.name, pointer: `/${jsonNullsAttribute}` },
      });
    restored[column.name] ??= storedFromText('null', column);
  }
  return restored;
}
