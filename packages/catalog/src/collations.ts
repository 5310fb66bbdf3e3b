import { type Catalog, type CollectionInfo, CatalogIndex } from './catalog.ts';
import type { CollationRef } from './sql-definition.ts';
import { oidOfCollection } from './oids.ts';
import { byOid } from './indexes.ts';

export const byCollationName: CatalogIndex = new CatalogIndex(({ sql }) =>
  sql?.collation ? [sql.collation.name] : [],
);

export function builtInCollation(collation: CollationRef): string {
  return typeof collation === 'string' ? collation : collation.builtIn;
}

export function isSameCollation(a: CollationRef | undefined, b: CollationRef | undefined): boolean {
  if (typeof a !== 'object' || typeof b !== 'object') return a === b;
  return a.oid === b.oid && a.builtIn === b.builtIn;
}

export function collationDefinedBy(entry: CollectionInfo): CollationRef | undefined {
  const builtIn = entry.sql?.collation?.builtIn;
  return builtIn === undefined ? undefined : { oid: oidOfCollection(entry), builtIn };
}

/** Returns undefined for a built-in collation. A table that was restored without its collation has the built-in one too. */
export function entryOfCollation(
  collation: CollationRef,
  catalog: Catalog,
  namespace: string,
): CollectionInfo | undefined {
  if (typeof collation === 'string') return undefined;
  return (catalog.reader?.whole ?? catalog)
    .lookup(namespace, byOid, collation.oid)
    .find((entry) => isSameCollation(collationDefinedBy(entry), collation));
}
