import { isArray, isNumber, isObject, type Value } from '@themisdb/base';
import type { ColumnType } from '@themisdb/storage';
import { formatChecks } from '../document/formats.ts';
import { tryStoredTimestamp } from './timestamps.ts';

interface ColumnTypeRule {
  readonly holds: (value: Value) => boolean;
  /** Describes the allowed values in error messages. */
  readonly requirement: string;
  /** Returns the form in which a value that `holds` is stored. Default: the value itself. */
  readonly normalize?: (value: Value) => Value;
}

const isText =
  (holds: (text: string) => boolean) =>
  (value: Value): boolean =>
    typeof value === 'string' && holds(value);

export const columnTypes: Readonly<Record<ColumnType, ColumnTypeRule>> = {
  string: { holds: (v) => typeof v === 'string', requirement: 'a string' },
  int: {
    holds: (v) => typeof v === 'bigint' || Number.isSafeInteger(v),
    requirement: 'a whole number of 64 bits',
  },
  float: { holds: isNumber, requirement: 'a number' },
  bool: { holds: (v) => typeof v === 'boolean', requirement: 'true or false' },
  timestamp: {
    holds: isText((text) => tryStoredTimestamp(text) !== undefined),
    normalize: (value) => tryStoredTimestamp(value as string)!,
    requirement: 'a string of the form 2026-01-31T12:00:00Z (RFC 3339)',
  },
  date: { holds: isText(formatChecks['date']!), requirement: 'a string of the form 2026-01-31' },
  uuid: { holds: isText(formatChecks['uuid']!), requirement: 'a UUID as a string' },
  json: { holds: () => true, requirement: 'any value' },
  array: { holds: isArray, requirement: 'an array' },
  object: { holds: isObject, requirement: 'an object' },
};
