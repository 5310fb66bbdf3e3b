import { hasCode } from '@themisdb/base';
import { duplicateKey } from '@themisdb/models';
import { OffendingRow, type CollectionInfo } from '@themisdb/storage';

/**
 * Rethrows the error of an index build or a rewrite, and reports a duplicate as PostgreSQL does.
 * @param table The definition that the change would have given.
 */
export function failBuild(error: unknown, table: CollectionInfo): never {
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
