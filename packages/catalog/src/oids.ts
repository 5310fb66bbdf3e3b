// Every object has a stored oid from a counter, which is unique within its namespace. Renames, truncations and rewrites
// keep it, and so do templates, standbys and restores of whole namespaces.

import type { CollectionInfo } from './catalog.ts';
import { traitsOf } from './object-kinds.ts';

/**
 * Each range has a counter of its own, so that the temporary tables of a standby take no oid that its primary hands out
 * later. Only the counter of temporary objects wraps around.
 */
export const oidRanges = {
  permanent: { first: 16_384, end: 1_800_000_000 },
  temporary: { first: 1_800_000_000, end: 2_000_000_000 },
  role: { first: 2_000_000_000, end: 2_050_000_000 },
} as const;

/** The parts that live as long as their entry take the oids after its own. A view has a rule in place of a key. */
export const oidOffsets = {
  type: 1,
  arrayType: 2,
  rule: 3,
  keyIndex: 3,
  keyConstraint: 4,
  end: 5,
} as const;

/** The oid of the schema `pg_catalog`, whose entry has the properties of the database. */
export const catalogSchemaOid = 11;

export function oidOfCollection({ oid }: CollectionInfo): number {
  return oid;
}

/** The system table that describes an object, and its oid there. */
export function addressOf(entry: CollectionInfo): [systemTable: string, oid: number] {
  const { systemTable } = traitsOf(entry);
  return [systemTable, systemTable === 'pg_type' ? entry.oid + oidOffsets.type : entry.oid];
}

export type PartKind =
  | 'index'
  | 'stored index'
  | 'constraint'
  | 'unnamed key'
  | 'default'
  | 'trigger'
  | 'policy'
  | 'extension'
  | 'publication'
  | 'membership'
  | 'default grants';

/** A key of `CollectionSpec.partOids`. */
export type Part = `${PartKind}:${string}`;

/** The name under which a column's parts are listed, which a rename leaves alone. */
function slotOf({ layout }: CollectionInfo, column: string): string | number {
  return layout?.slots.findIndex(({ name }) => name === column) ?? column;
}

export function defaultPart(table: CollectionInfo, column: string): Part {
  return `default:${slotOf(table, column)}`;
}

export function foreignKeyPart(table: CollectionInfo, position: number): Part {
  const { name, column } = table.foreignKeys![position]!;
  if (name !== undefined) return `constraint:${name}`;
  const earlier = table
    .foreignKeys!.slice(0, position)
    .filter((key) => key.name === undefined && key.column === column);
  return `unnamed key:${slotOf(table, column)} ${earlier.length}`;
}

/** The objects within an entry that can be created and dropped separately. */
export function partsOf(entry: CollectionInfo): Part[] {
  const { sql, access, columns = [], foreignKeys = [], indexes } = entry;
  const named = (kind: PartKind, items: readonly { readonly name: string }[] = []): Part[] =>
    items.map(({ name }): Part => `${kind}:${name}`);
  return [
    ...columns
      .filter(
        (each) =>
          (each.sql?.expression ?? each.default ?? each.defaultExpression ?? each.generated) !==
          undefined,
      )
      .map(({ name }) => defaultPart(entry, name)),
    ...named('index', sql?.indexes),
    ...named('stored index', indexes),
    ...named(
      'constraint',
      sql?.indexes?.filter(({ constraint }) => constraint),
    ),
    ...named(
      'constraint',
      sql?.checks?.filter(({ isBound }) => !isBound),
    ),
    ...foreignKeys.map((_, position) => foreignKeyPart(entry, position)),
    ...named('trigger', sql?.triggers),
    ...named('policy', access?.policies),
    ...named('extension', sql?.database?.extensions),
    ...(sql?.database?.publications ?? []).map(({ id }): Part => `publication:${id}`),
    ...(access?.publications ?? []).map((id): Part => `membership:${id}`),
    ...(access?.defaults ?? []).map(({ kind, owner }): Part => `default grants:${kind} ${owner}`),
  ];
}

export function oidOfPart({ partOids }: CollectionInfo, part: Part): number {
  return partOids![part]!;
}

/** All oids that belong to an entry. */
export function oidsOf({ oid, partOids = {}, sql }: CollectionInfo): number[] {
  return [
    ...Array.from(
      { length: oid === catalogSchemaOid ? 1 : oidOffsets.end },
      (_, offset) => oid + offset,
    ),
    ...Object.values<number>(partOids),
    ...(sql?.enum?.labelOids ?? []),
    ...(sql?.database?.subscriptions ?? []).map(({ id }) => id),
  ];
}
