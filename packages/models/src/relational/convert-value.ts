import { isThemisError, type Value } from '@themisdb/base';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import type { ColumnType } from '@themisdb/storage';
import { columnTypes } from './column-types.ts';
import { tryStoredTimestamp } from './timestamps.ts';

/**
 * Converts the value of a column whose type changes. A value that has no exact counterpart is returned as it
 * is, so that the new type refuses it. Only a timestamp loses something: as a date, it is its day in UTC.
 */
export function convertValue(value: Value, to: ColumnType): Value {
  if (value === null || columnTypes[to].holds(value)) return value;
  if (to === 'string') return stringifyJson(value);
  if (to === 'bool' && (value === 0 || value === 1)) return value === 1;
  if (to === 'int' && typeof value === 'boolean') return Number(value);
  if (typeof value !== 'string') return value;
  if (to === 'timestamp') return tryStoredTimestamp(`${value}T00:00:00Z`) ?? value;
  if (to === 'date') return tryStoredTimestamp(value)?.slice(0, 10) ?? value;
  try {
    return parseJson(value) ?? value;
  } catch (error) {
    if (isThemisError(error)) return value;
    throw error;
  }
}
