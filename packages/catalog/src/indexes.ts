// The indexes of the catalog that several packages use.

import { CatalogIndex, type Catalog, type CollectionInfo } from './catalog.ts';
import { oidOfCollection } from './oids.ts';
import { sqlSchemaOf } from './sql-names.ts';

export const byOid: CatalogIndex = new CatalogIndex((entry) => [oidOfCollection(entry)]);

export const bySchema: CatalogIndex = new CatalogIndex((entry) => [sqlSchemaOf(entry)]);

const byForeignKeyTarget = new CatalogIndex(({ foreignKeys }) =>
  foreignKeys?.map(({ references }) => references.collection),
);

/** The collections with a foreign key to a collection, which may be one of them. */
export function referrersOf(
  catalog: Catalog,
  { namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>,
): readonly CollectionInfo[] {
  return catalog.lookup(namespace, byForeignKeyTarget, name);
}
