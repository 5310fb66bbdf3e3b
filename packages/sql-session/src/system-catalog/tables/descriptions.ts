// The comments on objects.

import { sqlSchemaOf, oidOfCollection } from '@themisdb/catalog';
import { oidOfPolicy, oidOfSchema, rowTypeAt, triggersAt } from '../names/oids.ts';
import { columnNumber, type Relations } from '../names/relations.ts';
import { extensionOid, installedExtensions } from '../extensions.ts';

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

function findDescriptions(relations: Relations): Map<number, Description[]> {
  const all = new Map<number, Description[]>();
  const add = (
    table: string,
    oid: number,
    text: string | undefined,
    position: number = 0,
  ): void => {
    if (text !== undefined) all.set(oid, [...(all.get(oid) ?? []), { table, position, text }]);
  };
  for (const relation of relations.all) {
    const { oid, collection, columns, indexes, constraints } = relation;
    const { comment, indexComments, constraintComments } = collection.sql ?? {};
    if (collection.sql?.type === undefined) add('pg_class', oid, comment);
    else add('pg_type', oid + rowTypeAt, comment);
    for (const [i, each] of (collection.sql?.triggers ?? []).entries())
      add('pg_trigger', oid + triggersAt + i, each.comment);
    for (const each of collection.access?.policies ?? [])
      add('pg_policy', oidOfPolicy(oid, each.name), each.comment);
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
  for (const { sql } of relations.others)
    if (sql!.enum !== undefined) add('pg_type', sql!.enum.oid, sql!.comment);
  for (const each of relations.others)
    if (each.sql!.routine !== undefined) add('pg_proc', oidOfCollection(each), each.sql!.comment);
  const schemas = relations.others.filter(({ sql }) => sql!.isSchema);
  for (const each of schemas)
    add('pg_namespace', oidOfSchema(sqlSchemaOf(each)), each.sql!.comment);
  if (schemas.every((each) => sqlSchemaOf(each) !== 'public'))
    add('pg_namespace', oidOfSchema('public'), publicSchemaComment);
  add('pg_namespace', oidOfSchema('pg_catalog'), 'system catalog schema');
  const database = schemas.find(({ sql }) => sql!.database)?.sql!.database ?? {};
  for (const { name, comment } of installedExtensions({ database, relations }))
    add('pg_extension', extensionOid(name), comment);
  return all;
}
