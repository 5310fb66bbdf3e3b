// Compares and converts the stored values of key columns as SQL does. A column is undefined in a collection of documents.
import type { ColumnSpec } from '@themisdb/catalog';
import { type Value, equalValues, isThemisError } from '@themisdb/base';
import { utcContext, types } from '@themisdb/sql';
import { sqlColumnType, storedFromText } from './sql-rules.ts';
import { tryStored } from './column-types.ts';

type Column = ColumnSpec | undefined;

/** A marker, which is compared by identity. */
export const noEqualValue: Value = [];

/** Whether equal values of a column can be stored in different forms, such as 1.0 and 1.00. */
export function hasSeveralForms(column: Column): boolean {
  if (column?.sql === undefined) return false;
  const { type, isOrdered } = sqlColumnType(column);
  return !isOrdered && type.enum === undefined;
}

/** Returns the form in which a value is compared, and which an index holds. */
export function keyIn(column: Column, stored: Value): Value {
  if (stored === null || column?.sql === undefined) return stored;
  const { type, isOrdered, load } = sqlColumnType(column);
  if (isOrdered || type.enum !== undefined) return stored;
  const value = load === undefined ? stored : load(stored);
  return type.sortKey?.(value) ?? value;
}

export function areEqualIn(column: Column, a: Value, b: Value): boolean {
  return equalValues(keyIn(column, a), keyIn(column, b));
}

/** Converts a value for another column, as an assignment does. @throws If it does not fit. */
export function assignedTo(to: Column, value: Value, from: Column): Value {
  if (value === null || to?.sql === undefined) return value;
  const { type, load } = sqlColumnType(from ?? to);
  const text = type.output(load === undefined ? value : load(value), utcContext);
  return storedFromText(type === types.bpchar ? (type.sortKey!(text) as string) : text, to);
}

/** Returns the form in which another column would store an equal value. If it cannot, the result is `noEqualValue`. */
export function equalValueIn(to: Column, value: Value, from: Column): Value {
  if (to === undefined || from === undefined) return value;
  // The stored form of a decimal depends on its column's precision and scale.
  if (to.sql === undefined || from.sql === undefined)
    return to.type === 'decimal' && from.type === 'decimal'
      ? (tryStored(value, to) ?? value)
      : value;
  const isAlike = to.sql.type === from.sql.type && to.sql.typmod === from.sql.typmod;
  if (isAlike || ![to, from].some(({ sql }) => sql!.type === 'bpchar' || sql!.type === 'numeric'))
    return value;
  try {
    const converted = assignedTo(to, value, from);
    return areEqualIn(from, assignedTo(from, converted, to), value) ? converted : noEqualValue;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return noEqualValue;
  }
}
