import type { Catalog, CollectionInfo } from './catalog.ts';
import { hasServerKeys } from './encryption.ts';
import { parentOf } from './partitions.ts';
import type { SqlPublication } from './sql-definition.ts';
import { collectionNameOf, databaseEntryName, isTemporary, sqlSchemaOf } from './sql-names.ts';
import { sqlKindOf } from './object-kinds.ts';

/** Points are not rows, and the server cannot read what clients have encrypted. */
export function isPublishable(table: CollectionInfo): boolean {
  return (
    sqlKindOf(table) === 'table' &&
    !isTemporary(table.name) &&
    table.model !== 'timeseries' &&
    (table.encryption === undefined || hasServerKeys(table))
  );
}

/** Lists the publications that have a table. The changes of a partitioned table are published as those of its partitions. */
export function publicationsOf(table: CollectionInfo, catalog: Catalog): SqlPublication[] {
  const all = catalog.find(table.namespace, databaseEntryName)?.sql?.database?.publications;
  if (
    all === undefined ||
    !isPublishable(table) ||
    table.sql?.partitioning !== undefined ||
    table.state === 'hidden'
  )
    return [];
  // As in PostgreSQL, "all tables" means the logged ones.
  const isLogged = table.sql?.tuning?.isUnlogged !== true;
  const listing = new Set<number>();
  for (let each: CollectionInfo | undefined = table; each; each = parentOf(each, catalog))
    for (const member of [
      each,
      isLogged ? catalog.find(each.namespace, collectionNameOf('', sqlSchemaOf(each))) : undefined,
    ])
      for (const id of member?.access?.publications ?? []) listing.add(id);
  return all.filter(({ id, hasAllTables }) => (hasAllTables && isLogged) || listing.has(id));
}

/**
 * Whether the whole old row identifies an updated or deleted one. A deferrable primary key can repeat for a while, and
 * a generated column of a key is not sent.
 */
export function hasFullIdentity({ sql, columns = [] }: CollectionInfo): boolean {
  const primary = sql?.indexes?.find(({ constraint }) => constraint === 'primary');
  return (
    /[fi]/.test(sql?.tuning?.replicaIdentity ?? '') ||
    primary?.deferrable !== undefined ||
    columns.some(
      ({ name, generated }) => generated !== undefined && sql?.primaryKey?.columns.includes(name),
    )
  );
}
