// The comments on objects.

import { sqlSchemaOf, oidOfPart, addressOf } from '@themisdb/catalog';
import { columnNumber, type Relations, type Relation } from '../names/relations.ts';
import { extensionOid, installedExtensions } from '../extensions.ts';
import { fixedSchemaOid } from '../names/oids.ts';

export interface Description {
  /** The system table that lists the object. */
  readonly table: string;
  /** The number of a column, or 0 for the object itself. */
  readonly position: number;
  readonly text: string;
}

export const publicSchemaComment = 'standard public schema';

/** Returns all comments, by the oid of their object. */
export function descriptionsOf(relations: Relations): ReadonlyMap<number, readonly Description[]> {
  return relations.memo(findDescriptions, () => findDescriptions(relations));
}

/** Returns the comments on one object and its columns. */
export function descriptionsOn(oid: number, relations: Relations): readonly Description[] {
  const table = relations.containing(oid);
  const all =
    table === undefined
      ? descriptionsOf(relations)
      : relations.memo(`comments ${table.oid}`, () => findDescriptions(relations, table));
  return all.get(oid) ?? [];
}

function findDescriptions(relations: Relations, only?: Relation): Map<number, Description[]> {
  const all = new Map<number, Description[]>();
  const add = (
    table: string,
    oid: number,
    text: string | undefined,
    position: number = 0,
  ): void => {
    if (text !== undefined) all.set(oid, [...(all.get(oid) ?? []), { table, position, text }]);
  };
  for (const relation of only ? [only] : relations.all) {
    const { oid, collection, columns, indexes, constraints } = relation;
    const { comment, indexComments, constraintComments } = collection.sql ?? {};
    add(...addressOf(collection), comment);
    for (const each of collection.sql?.triggers ?? [])
      add('pg_trigger', oidOfPart(collection, `trigger:${each.name}`), each.comment);
    for (const each of collection.access?.policies ?? [])
      add('pg_policy', oidOfPart(collection, `policy:${each.name}`), each.comment);
    for (const { name, spec } of columns)
      add('pg_class', oid, spec?.sql?.comment, columnNumber(relation, name));
    for (const each of indexes)
      add('pg_class', each.oid, indexComments?.find(({ name }) => name === each.name)?.text);
    for (const each of constraints)
      add(
        'pg_constraint',
        each.oid,
        constraintComments?.find(({ name }) => name === each.name)?.text,
      );
  }
  if (only !== undefined) return all;
  for (const each of relations.others)
    if (each.sql!.kind !== 'schema') add(...addressOf(each), each.sql!.comment);
  const schemas = relations.others.filter(({ sql }) => sql!.kind === 'schema');
  for (const each of schemas)
    add('pg_namespace', relations.schemaOid(sqlSchemaOf(each)), each.sql!.comment);
  if (schemas.every((each) => sqlSchemaOf(each) !== 'public'))
    add('pg_namespace', fixedSchemaOid('public'), publicSchemaComment);
  add('pg_namespace', fixedSchemaOid('pg_catalog'), 'system catalog schema');
  const database = schemas.find(({ sql }) => sql!.database)?.sql!.database ?? {};
  for (const { name, comment } of installedExtensions({ database, relations }))
    add('pg_extension', extensionOid(name, { relations }), comment);
  return all;
}
