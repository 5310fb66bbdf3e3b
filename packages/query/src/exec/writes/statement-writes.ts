import { hasCode, makeObject, type ValueObject } from '@themisdb/base';
import { duplicateKey } from '@themisdb/models';
import { uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Run } from '../operator.ts';

/** Runs the writes of an SQL statement, and then its deferred checks. See `Transaction.beginStatement`. */
export async function* asStatement<Item>(
  writes: AsyncIterable<Item>,
  collection: CollectionInfo,
  run: Run,
): AsyncIterableIterator<Item> {
  const statement = run.transaction.beginStatement(collection, run.context.session);
  try {
    yield* writes;
    await statement.finish();
  } finally {
    statement.close();
  }
}

/**
 * Words a duplicate key as PostgreSQL does, and returns any other error unchanged.
 * @param written The inserted row, or the patch of the row with the key `key`.
 */
export async function asSqlViolation(
  error: unknown,
  {
    collection,
    written,
    key,
  }: { collection: CollectionInfo; written: ValueObject; key?: string | undefined },
  run: Pick<Run, 'transaction'>,
): Promise<unknown> {
  if (!hasCode(error, 'KEY_EXISTS', 'UNIQUE_VIOLATION')) return error;
  // The statement of a trigger has worded its own error.
  if (error.details['context'] !== undefined) return error;
  const stored = collection.indexes.find(({ name }) => name === error.details['index']);
  const { primaryKey, indexes = [] } = collection.sql ?? {};
  const declared = indexes.find(
    ({ isEnforcing, fields }) => isEnforcing && fields.join() === stored?.fields.join(),
  );
  const constraint = (declared ?? stored ?? primaryKey)?.name ?? `${collection.name}_pkey`;
  const columns = declared?.keys.map(({ column }) => column) ??
    stored?.fields ??
    primaryKey?.columns ?? ['_key'];
  const before =
    key === undefined
      ? undefined
      : await run.transaction.get(collection, uuidOfKey(collection, key));
  const row = Object.assign(makeObject(), before?.document(), written);
  return duplicateKey(collection, constraint, columns, row);
}
