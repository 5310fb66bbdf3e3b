import { hasCode } from '@themisdb/base';
import { systemNamespace } from '@themisdb/protocol';
import type { CollectionSpec, IndexSpec } from '@themisdb/catalog';
import { runSchemaChange } from '@themisdb/storage';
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
