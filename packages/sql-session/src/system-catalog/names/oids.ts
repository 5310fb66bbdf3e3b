import { crc32c, utf8Encode } from '@themisdb/base';
import { catalogSchemaOid, namespaceIdOf, oidRanges, type Catalog } from '@themisdb/catalog';
import { defaultNamespace } from '@themisdb/protocol';

export const ownerOid = 10;

const builtInSchemas: ReadonlyMap<string, number> = new Map([
  ['pg_catalog', catalogSchemaOid],
  ['public', 2200],
  ['information_schema', 13_209],
]);

export const tablespaceOid = 1663;

/** The oid of an object that has no record, such as a built-in collation. It lies above all stored oids, and below 2³¹. */
export function oidOfName(name: string): number {
  return oidRanges.role.end + 2 * (crc32c(utf8Encode(name)) % 48_000_000);
}

/** For the schemas that need no entry: the built-in and the temporary ones. See `Relations.schemaOid`. */
export function fixedSchemaOid(name: string): number {
  return builtInSchemas.get(name) ?? oidOfName(name);
}

/** The databases that PostgreSQL creates itself. Here, `postgres` is a second name for the default namespace. */
export const builtInDatabaseOids: Readonly<Record<string, number>> = {
  template1: 1,
  template0: 4,
  postgres: 5,
};

/** A namespace without collections has nothing in which to store an oid. */
export function databaseOid(catalog: Catalog, namespace: string): number {
  const id = namespace === defaultNamespace ? 0 : namespaceIdOf(catalog, namespace);
  return id === undefined ? oidOfName(`database ${namespace}`) : 2 ** 31 + id;
}

const fixedCollations: ReadonlyMap<string, number> = new Map([
  ['default', 100],
  ['C', 950],
  ['POSIX', 951],
]);

export function builtInCollationOid(name: string): number {
  return fixedCollations.get(name) ?? oidOfName(`collation ${name}`);
}
