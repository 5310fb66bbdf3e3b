import { hasCode } from '@themisdb/base';
import { duplicateKey } from '@themisdb/models';
import { themisError } from '@themisdb/protocol';
import { OffendingRow } from '@themisdb/storage';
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
  const stored = error.details['fields'] as readonly string[] | undefined;
  const index = table.sql?.indexes?.find(
    ({ isUnique, constraint, fields, claimFields = fields }) =>
      stored === undefined
        ? constraint === 'primary'
        : isUnique && claimFields.join() === stored.join(),
  );
  if (index === undefined) throw error;
  const columns = index.keys.map(({ column }) => column);
  throw duplicateKey(table, index.name, columns, error.cause.row, 'build');
}
