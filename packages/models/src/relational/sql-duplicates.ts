import { hasCode, makeObject, type ValueObject } from '@themisdb/base';
import { sqlNameOf, partitionTree, type CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import type { Transaction } from '@themisdb/storage';
import { duplicateKey } from './sql-rules.ts';

/**
 * Words a duplicate key as PostgreSQL does, and returns any other error unchanged.
 * @param written The inserted row, or the patch of the row with the key `key`.
 */
export async function asSqlViolation(
  error: unknown,
  {
    collection: named,
    written,
    key,
  }: { collection: CollectionInfo; written: ValueObject; key?: string | undefined },
  transaction: Transaction,
): Promise<unknown> {
  if (!hasCode(error, 'KEY_EXISTS', 'UNIQUE_VIOLATION')) return error;
  // The statement of a trigger has worded its own error.
  if (error.details['context'] !== undefined) return error;
  const collection =
    partitionTree(named, transaction.catalog).find(
      ({ name }) => name === error.details['collection'],
    ) ?? named;
  const stored = collection.indexes.find(({ name }) => name === error.details['index']);
  const { primaryKey, indexes = [] } = collection.sql ?? {};
  const alike = indexes.filter(
    ({ isEnforcing, fields }) => isEnforcing && fields.join() === stored?.fields.join(),
  );
  const declared = alike.find(({ name }) => name === stored?.name) ?? alike[0];
  const constraint = (declared ?? stored ?? primaryKey)?.name ?? `${sqlNameOf(collection)}_pkey`;
  const columns = declared?.keys.map(({ column }) => column) ??
    stored?.fields ??
    primaryKey?.columns ?? ['_key'];
  const before =
    key === undefined
      ? undefined
      : await transaction.at(undefined).reader(collection).get(uuidOfKey(collection, key));
  const row = Object.assign(makeObject(), before?.document(), written);
  return duplicateKey(collection, constraint, columns, row);
}
