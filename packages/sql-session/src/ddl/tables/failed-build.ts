import { hasCode, equalValues } from '@themisdb/base';
import { duplicateKey } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { OffendingRow, indexOfSql } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';

/**
 * Rethrows the error of an index build, a validation or a rewrite, and reports a violation as PostgreSQL does.
 * @param table The definition that the change would have given.
 */
export function failBuild(error: unknown, table: CollectionInfo): never {
  if (hasCode(error, 'SCHEMA_VIOLATION') && error.cause instanceof OffendingRow) {
    const { details } = error;
    const { sqlstate, column, constraint, table: name } = details as Record<string, string>;
    if (sqlstate !== '23502' && sqlstate !== '23514') throw error;
    const message =
      sqlstate === '23502'
        ? `column "${column}" of relation "${name}" contains null values`
        : `check constraint "${constraint}" of relation "${name}" is violated by some row`;
    throw themisError('SCHEMA_VIOLATION', { message, details });
  }
  if (!hasCode(error, 'KEY_EXISTS', 'UNIQUE_VIOLATION') || !(error.cause instanceof OffendingRow))
    throw error;
  const { index: violated, fields } = error.details as { index?: string; fields?: string[] };
  const unique = table.sql?.indexes?.filter(({ isUnique }) => isUnique) ?? [];
  // A stored index can still have the name from before a rename.
  const index =
    fields === undefined
      ? unique.find(({ constraint }) => constraint === 'primary')
      : (unique.find((each) => indexOfSql(each).name === violated) ??
        unique.find(({ keys }) =>
          equalValues(
            keys.map(({ column }) => column ?? null),
            fields,
          ),
        ));
  if (index === undefined) throw error;
  const columns = index.keys.map(({ column }) => column);
  throw duplicateKey(table, index.name, columns, error.cause.row, 'build');
}
