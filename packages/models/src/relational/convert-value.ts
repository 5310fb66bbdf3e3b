import { isThemisError, type Value } from '@themisdb/base';
import { parseJson, stringifyJson } from '@themisdb/protocol';
import { tryStored, type DeclaredType } from './column-types.ts';
import { tryDecimal, tryExactNumber } from './decimal.ts';
import { tryStoredTimestamp } from './timestamps.ts';

/**
 * Converts a value to the new type of its column. A value that cannot be converted exactly is returned
 * unchanged, so that validation rejects it. The only lossy conversion is from timestamp to date, which
 * keeps the day in UTC.
 */
export function convertValue(value: Value, column: DeclaredType): Value {
  const to = column.type;
  if (tryStored(value, column) !== undefined) return value;
  if (to === 'string') return stringifyJson(value);
  if (to === 'bool' && (value === 0 || value === 1)) return value === 1;
  if (to === 'int' && typeof value === 'boolean') return Number(value);
  if (to === 'decimal' && typeof value === 'number') return String(value);
  if (typeof value !== 'string' || to === 'decimal' || to === 'bytes') return value;
  const decimal = to === 'int' ? tryDecimal(value) : undefined;
  if (decimal !== undefined) return tryExactNumber(decimal) ?? value;
  if (to === 'timestamp') return tryStoredTimestamp(`${value}T00:00:00Z`) ?? value;
  if (to === 'date') return tryStoredTimestamp(value)?.slice(0, 10) ?? value;
  try {
    return parseJson(value) ?? value;
  } catch (error) {
    if (isThemisError(error)) return value;
    throw error;
  }
}
