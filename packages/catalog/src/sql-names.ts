// The names of SQL objects, and those of the collections that store them.

import {
  defaultNamespace,
  formatTableName,
  isName,
  parseTableName,
  splitEntityId,
  themisError,
  type TableName,
} from '@themisdb/protocol';
import type { Catalog, CollectionInfo } from './catalog.ts';
import { isTableOrView, sqlKindOf, storesRows } from './object-kinds.ts';

export type Named = Pick<CollectionInfo, 'name' | 'sql'>;

const shownNameMax = 512;

function escaped(name: string): string {
  return `_${name.replace(/[^A-Za-z0-9]/gu, (each) => `-${each.codePointAt(0)!.toString(36)}-`)}`;
}

function unescaped(text: string): string {
  return text
    .slice(1)
    .replace(/-([a-z\d]{1,4})-/g, (_, code: string) =>
      String.fromCodePoint(Math.min(parseInt(code, 36), 0x10ffff)),
    );
}

/** Returns the name of the collection that holds an object of SQL: `table` in `public`, and `schema-table` elsewhere. */
export function collectionNameOf(sqlName: string, schema: string = 'public'): string {
  if (schema === 'public') return isName(sqlName) ? sqlName : escaped(sqlName);
  return `${/^[A-Za-z_]\w*$/.test(schema) ? schema : escaped(schema)}-${/^\w*$/.test(sqlName) ? sqlName : escaped(sqlName)}`;
}

/** Reverses `collectionNameOf` for one schema. Returns undefined if the collection cannot be in that schema. */
export function sqlNameIn(schema: string, collection: string): string | undefined {
  const rest = collection.slice(schema === 'public' ? 0 : collectionNameOf('', schema).length);
  return [unescaped(rest), rest].find(
    (name) => name !== '' && collectionNameOf(name, schema) === collection,
  );
}

/** The usual name, and the one for an object whose usual name is taken, as that of `a.b` is by `"a-b"`. */
export function collectionNamesOf(sqlName: string, schema: string = 'public'): readonly string[] {
  const usual = collectionNameOf(sqlName, schema);
  return usual.includes('-') ? [usual, `${usual}-${schema === 'public' ? '' : '-'}`] : [usual];
}

/** The name of the collection that has the properties of a database, and lets it exist while it is empty. */
export const databaseEntryName: string = collectionNameOf('', 'pg_catalog');

/** Returns the namespace that stores a database of any name. */
export function namespaceOfDatabase(name: string): string {
  if (name === 'postgres') return defaultNamespace;
  return isName(name) && !name.startsWith('_') ? name : `sql${escaped(name)}`;
}

/** Reverses `namespaceOfDatabase`. */
export function databaseNameOf(namespace: string): string {
  const name = unescaped(namespace.slice(3));
  return name !== '' && namespaceOfDatabase(name) === namespace ? name : namespace;
}

/** A restore under another name makes the declared name obsolete. */
function hasDeclaredName({ name, sql }: Named): boolean {
  return sql?.name !== undefined && collectionNamesOf(sql.name, sql.schema).includes(name);
}

/** Returns the name of a collection in SQL, without its schema. */
export function sqlNameOf(collection: Named): string {
  return hasDeclaredName(collection) ? collection.sql!.name! : collection.name;
}

export function sqlSchemaOf(collection: Named): string {
  const schema = collection.sql?.schema ?? 'public';
  return schema === 'public' || hasDeclaredName(collection) ? schema : 'public';
}

/** The name that users see, such as `shop.items`. */
export function shownNameOf(collection: Named): string {
  return formatTableName(
    { schema: sqlSchemaOf(collection), name: sqlNameOf(collection) },
    collection.name,
  );
}

/**
 * A name that stands for one table in every namespace and at any time. The name of a collection does not if it could be an
 * escaped one: `shop-items` holds `shop.items` or `"shop-items"`, whichever was created first.
 */
export function exactName(table: TableName): string {
  return formatTableName(table, /^_|-/.test(table.name) ? '' : table.name);
}

export function exactNameOf(collection: Named): string {
  return exactName({ schema: sqlSchemaOf(collection), name: sqlNameOf(collection) });
}

/** Finds a collection by its own name, or by that which users see. */
export function findNamed<Found extends Named>(
  shown: string,
  find: (name: string) => Found | undefined,
): Found | undefined {
  const found = find(shown);
  if (found !== undefined || isName(shown) || shown.length > shownNameMax) return found;
  const { schema, name } = parseTableName(shown);
  return collectionNamesOf(name, schema)
    .map((each) => find(each))
    .find((each) => each !== undefined && sqlNameOf(each) === name && sqlSchemaOf(each) === schema);
}

/** Reverses `shownNameOf`, also for a table that does not exist. The name of a collection stands for itself. */
export function storedNameOf(shown: string, find: (name: string) => Named | undefined): string {
  if (isName(shown)) return shown;
  const { schema, name } = parseTableName(shown);
  const names = collectionNamesOf(name, schema);
  // A table that does not exist must not stand for another one, which has taken its usual name.
  return (
    findNamed(shown, find)?.name ?? names.find((each) => find(each) === undefined) ?? names.at(-1)!
  );
}

/** Returns the name of the collection that a name stands for. If there is none, the name stays as given, for the error. */
export function resolvedName(shown: string, catalog: Catalog, namespace: string): string {
  if (isName(shown)) return shown;
  return findNamed(shown, (name) => catalog.find(namespace, name))?.name ?? shown;
}

/** Translates an id that is given with the name of SQL, such as `shop.items/1`. Edges hold the result. */
export function storedIdOf(id: string, catalog: Catalog, namespace: string): string {
  const parts = splitEntityId(id);
  if (parts === undefined || isName(parts.collection)) return id;
  const found = findNamed(parts.collection, (name) => catalog.find(namespace, name));
  return found !== undefined && hasEscapedName(found) ? `${found.name}/${parts.key}` : id;
}

/** Whether the ids of a table's rows begin with another name than users see. */
export function hasEscapedName(collection: Named): boolean {
  return isListed(collection) && shownNameOf(collection) !== collection.name;
}

/** Like `shownNameOf`, for a definition that names a collection. */
export function shownNameIn(catalog: Catalog, namespace: string, name: string): string {
  return shownNameOf(catalog.find(namespace, name) ?? { name });
}

/** Whether the listings outside SQL show an entry of the catalog. */
export function isListed(collection: Named): boolean {
  return isTableOrView(collection) && !isTemporary(collection.name);
}

/** @throws COLLECTION_NOT_FOUND for the objects of SQL that have no entities of their own. */
export function mustHoldEntities(collection: CollectionInfo): CollectionInfo {
  if (collection.sql?.partitioning !== undefined)
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `${shownNameOf(collection)} is a partitioned table; use a query, or name the partition, as the _id of each row does`,
      details: { collection: collection.name },
    });
  return mustHoldRows(collection);
}

/** Like `mustHoldEntities`, but accepts a partitioned table. */
export function mustHoldRows(collection: CollectionInfo): CollectionInfo {
  if (storesRows(collection)) return collection;
  const kind = sqlKindOf(collection);
  throw themisError('COLLECTION_NOT_FOUND', {
    message: `${shownNameOf(collection)} is a ${kind}, not a collection; ${kind === 'view' ? 'read it with FOR or SELECT' : 'use it in SQL'}`,
    details: { collection: collection.name },
  });
}

/**
 * Returns the name of the schema for the temporary objects of a session.
 *
 * @param secret 16 hexadecimal digits.
 * @param person For the holder of a token: a 32-bit number that all of its sessions share.
 */
export function temporarySchemaName(backendPid: number, secret: string, person?: number): string {
  return `pg_temp_${backendPid}_${secret}${person === undefined ? '' : `_${person}`}`;
}

/** Returns the session that owns a temporary object, given the name of its collection or its schema. */
export function temporaryOwnerOf(
  name: string,
):
  | { readonly backendPid: number; readonly schema: string; readonly person?: string | undefined }
  | undefined {
  const [schema, pid, person] =
    /^pg_temp_(\d{1,10})_[\da-f]{16}(?:_(\d{1,10}))?(?=-|$)/.exec(name) ?? [];
  return schema === undefined ? undefined : { backendPid: Number(pid), schema, person };
}

/** Whether a name is that of a temporary schema, or of a collection in one. */
export function isTemporary(name: string): boolean {
  return temporaryOwnerOf(name) !== undefined;
}

/** Whether the rows of a relation are those of other collections. */
export function isReadByQuery(collection: Named): boolean {
  return sqlKindOf(collection) === 'view' || collection.sql?.partitioning !== undefined;
}
