// The indexes of the catalog that several packages use.

import { CatalogIndex, type Catalog, type CollectionInfo } from './catalog.ts';
import { oidOfCollection, oidsOf } from './oids.ts';
import { collectionNameOf, hasEscapedName, isTemporary, sqlSchemaOf } from './sql-names.ts';
import { hasServerKeys } from './encryption.ts';

export const byOid: CatalogIndex = new CatalogIndex((entry) => [oidOfCollection(entry)]);

/** Also by the oids of the entry's types and parts. */
export const byOwnedOid: CatalogIndex = new CatalogIndex(oidsOf);

export const withServerKeys: CatalogIndex = CatalogIndex.where(hasServerKeys);

export const withUnfinishedIndexes: CatalogIndex = CatalogIndex.where(({ indexes }) =>
  indexes.some(({ state }) => state === 'building'),
);

export const temporaryObjects: CatalogIndex = CatalogIndex.where(({ name }) => isTemporary(name));

export const withEscapedName: CatalogIndex = CatalogIndex.where(hasEscapedName);

export const bySchema: CatalogIndex = new CatalogIndex((entry) => [sqlSchemaOf(entry)]);

const byNamespaceId = new CatalogIndex(({ namespaceId }) =>
  namespaceId === undefined ? undefined : [namespaceId],
);

/**
 * Tells a namespace from all others, including dropped ones of the same name. A namespace has no record of its own, so each new
 * collection takes the id from the existing ones. Undefined if there are none, and for the default namespace, which always exists.
 */
export function namespaceIdOf(catalog: Catalog, namespace: string): number | undefined {
  // Two transactions can each have created a first collection.
  const ids = catalog.keys(namespace, byNamespaceId) as readonly number[];
  return ids.length === 0 ? undefined : Math.min(...ids);
}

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

/** Returns the names of the collections that hold the sequences of a table's columns. */
export function sequenceNamesOf({
  columns = [],
  sql: table,
}: Pick<CollectionInfo, 'columns' | 'sql'>): string[] {
  return columns.flatMap(({ sql }) =>
    sql?.sequence === undefined ? [] : collectionNameOf(sql.sequence, table?.schema),
  );
}

const bySequence = new CatalogIndex(sequenceNamesOf);

/** The tables with a column to which a sequence belongs. */
export function ownersOfSequence(
  catalog: Catalog,
  { namespace, name }: Pick<CollectionInfo, 'namespace' | 'name'>,
): readonly CollectionInfo[] {
  return catalog.lookup(namespace, bySequence, name);
}
