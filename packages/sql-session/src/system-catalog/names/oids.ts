import { crc32c, utf8Encode } from '@themisdb/base';
import { collationNames } from '@themisdb/sql';
import { type CollectionInfo, oidBlocks } from '@themisdb/catalog';

export const ownerOid = 10;

const builtInSchemas: ReadonlyMap<string, number> = new Map([
  ['pg_catalog', 11],
  ['public', 2200],
  ['information_schema', 13_209],
]);

/** Each collection has a block of oids: its own, then those of its indexes, and then those of its constraints. */
const { first: firstOid, size: blockOids } = oidBlocks;
export const constraintsAt = 200;
/** Its array type follows the row type. */
export const rowTypeAt: number = oidBlocks.rowTypeAt;
export const triggersAt = 300;
export const tablespaceOid = 1663;
/** The oids of schemas and types follow from their names. They lie above all blocks, and below 2³¹. */
const firstHashedOid = 2_050_000_000;

/** Returns an even number, so that a type can give the next one to its array type. */
export function oidOfName(name: string): number {
  return firstHashedOid + 2 * (crc32c(utf8Encode(name)) % 48_000_000);
}

export function oidOfSchema(name: string): number {
  return builtInSchemas.get(name) ?? oidOfName(name);
}

export function databaseOid(name: string): number {
  return 2 ** 31 + (crc32c(utf8Encode(name)) >>> 1);
}

const fixedCollations: ReadonlyMap<string, number> = new Map([
  ['default', 100],
  ['C', 950],
  ['POSIX', 951],
]);

export function collationOid(name: string): number {
  return fixedCollations.get(name) ?? oidOfName(`collation ${name}`);
}

/** The collations that are always listed, and those that the tables use. */
export function collationOids(
  tables: readonly { readonly collection: CollectionInfo }[] = [],
): ReadonlyMap<string, number> {
  const used = tables.flatMap(({ collection: { columns = [], sql } }) =>
    [
      ...columns.map((column) => column.sql),
      ...(sql?.indexes ?? []).flatMap(({ keys }) => keys),
    ].flatMap((each) => each?.collation ?? []),
  );
  return new Map([...collationNames(), ...used].map((name) => [name, collationOid(name)]));
}

/** The oid of the collection in whose block an oid lies. */
export function firstOidOfBlock(oid: number): number {
  return oid - ((oid - firstOid) % blockOids);
}

export function oidOfPolicy(tableOid: number, name: string): number {
  return oidOfName(`policy ${tableOid} ${name}`);
}
