import { hasCode } from '@themisdb/base';
import { systemNamespace, themisError } from '@themisdb/protocol';
import type { CollectionInfo, CollectionSpec, IndexSpec } from '@themisdb/catalog';
import { runSchemaChange, type Transaction } from '@themisdb/storage';
import type { OpenDatabase } from '../session/open-database.ts';

/** Creates a collection in the system namespace when it is first needed. Any node may call this. */
export async function ensureSystemCollection(
  database: OpenDatabase,
  spec: CollectionSpec,
  indexes: readonly IndexSpec[] = [],
): Promise<void> {
  if (database.store.catalog().find(systemNamespace, spec.name) !== undefined) return;
  try {
    await runSchemaChange(
      database,
      { namespace: systemNamespace, signal: database.closing },
      async (schema) => {
        const collection = await schema.createCollection(systemNamespace, spec);
        for (const index of indexes) await schema.createIndex(collection, index);
      },
    );
  } catch (error) {
    if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
  }
  await database.store.syncCatalog();
}

/** Finds such a collection, which can be newer than the transaction. @throws WRITE_CONFLICT */
export function systemCollectionIn(transaction: Transaction, name: string): CollectionInfo {
  if (transaction.catalog.find(systemNamespace, name) === undefined) transaction.refreshCatalog();
  const collection = transaction.catalog.find(systemNamespace, name);
  if (collection !== undefined) return collection;
  throw themisError('WRITE_CONFLICT', {
    message: 'the catalog was changed during the transaction; run it again',
  });
}
