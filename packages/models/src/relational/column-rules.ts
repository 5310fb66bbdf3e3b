import { attribute, makeObject, suggest, type Value, type ValueObject } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import type { CollectionInfo, CollectionRules, ColumnSpec } from '@themisdb/storage';
import { columnTypes } from './column-types.ts';

const systemAttributes = ['_key', '_id', '_rev', '_urn', '_from', '_to'];

/**
 * The rules of a collection with declared columns. Writes with unknown attributes, wrong types or nulls
 * in NOT NULL columns are refused, and missing values get their defaults. Values are never cast: "12"
 * is not a number.
 */
export function columnRules(
  collection: CollectionInfo,
  columns: readonly ColumnSpec[],
): CollectionRules {
  const known = new Set([...systemAttributes, ...columns.map((column) => column.name)]);
  return {
    prepare(document, { operation, before }) {
      const unknown = Object.keys(document).find((name) => !known.has(name));
      if (unknown !== undefined) throw unknownColumn(collection, columns, unknown);
      return complete(collection, columns, document, operation === 'update' ? before : undefined);
    },
  };
}

/** The row with all declared columns, in declared order after the system attributes. */
function complete(
  collection: CollectionInfo,
  columns: readonly ColumnSpec[],
  document: ValueObject,
  patched: ValueObject | undefined,
): ValueObject {
  const row = makeObject();
  for (const name of systemAttributes) {
    if (Object.hasOwn(document, name)) row[name] = document[name]!;
  }
  for (const column of columns) {
    // A row that is older than a column has null there, which a default declared later must not change.
    const isOlder = patched !== undefined && !Object.hasOwn(patched, column.name);
    const value =
      Object.hasOwn(document, column.name) || isOlder
        ? attribute(document, column.name)
        : (column.default ?? null);
    checkColumn(collection, column, value);
    row[column.name] =
      value === null ? null : (columnTypes[column.type].normalize?.(value) ?? value);
  }
  return row;
}

function checkColumn(collection: CollectionInfo, column: ColumnSpec, value: Value): void {
  if (value === null) {
    if (column.notNull) throw columnError(collection, column, 'must not be null');
    return;
  }
  const type = columnTypes[column.type];
  if (!type.holds(value)) throw columnError(collection, column, `must be ${type.requirement}`);
}

function columnError(collection: CollectionInfo, column: ColumnSpec, requirement: string): Error {
  return themisError('SCHEMA_VIOLATION', {
    message: `column ${column.name} (${column.type}) of ${collection.name} ${requirement}`,
    details: { collection: collection.name, pointer: `/${column.name}`, keyword: column.type },
  });
}

function unknownColumn(
  collection: Pick<CollectionInfo, 'name'>,
  columns: readonly ColumnSpec[],
  name: string,
  code: ErrorCode = 'SCHEMA_VIOLATION',
): Error {
  const names = columns.map((column) => column.name);
  const hint = suggest(name, names);
  return themisError(code, {
    message: `${collection.name} has no column ${JSON.stringify(name.slice(0, 100))}${hint ? `; did you mean "${hint}"?` : '.'} Columns: ${names.join(', ')}`,
    details: { collection: collection.name, pointer: `/${name}`, keyword: 'column' },
  });
}

/** @throws UNKNOWN_COLUMN if the collection has columns, and `name` is neither one nor a system attribute. */
export function mustHaveColumn(
  collection: Pick<CollectionInfo, 'name' | 'columns'>,
  name: string,
): void {
  const { columns } = collection;
  if (columns === undefined || systemAttributes.includes(name)) return;
  if (!columns.some((column) => column.name === name))
    throw unknownColumn(collection, columns, name, 'UNKNOWN_COLUMN');
}
