// RENAME and SET SCHEMA.  Stored SQL refers to objects and columns by their ids, and so stays as it is.

import { assert } from '@themisdb/base';
import {
  collectionNameOf,
  isTemporary,
  parentOf,
  partitionTree,
  sqlNameOf,
  withStoredSql,
  withOwnTable,
  objectKindOf,
  type CollectionInfo,
  type ObjectKind,
} from '@themisdb/catalog';
import { sqlColumnType } from '@themisdb/models';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { QualifiedName } from '../system-catalog/names/stored-text.ts';
import { targetIndex } from './tables/alter.ts';
import { anyRelation, objectNameOf, objectWord, qualifiedNameOf, type Ddl } from './ddl-context.ts';
import { ownedSequences, ownersOf, withSequenceRenamed, renameInCopies } from './dependencies.ts';
import { moveType, targetType } from './types/enum-statements.ts';
import { inheritedNames, onlyRefused } from './tables/partition-draft.ts';
import { renameInPartitions } from './tables/partitions.ts';
import { moveRoutine } from './routines/routine-statements.ts';
import { TableChange } from './tables/table-change.ts';
import { columnOfType } from './tables/table-draft.ts';
import { targetOfKind } from './types/type-statements.ts';
import { moveCollation, targetCollation } from './types/collation-statements.ts';

type Move = (old: CollectionInfo, to: QualifiedName, ddl: Ddl) => Promise<void>;

const moves: Readonly<Record<Exclude<ObjectKind, 'schema'>, Move>> = {
  table: moveRelation,
  view: moveRelation,
  'materialized view': moveRelation,
  sequence: moveRelation,
  composite: moveRelation,
  domain: moveRelation,
  enum: moveType,
  function: moveRoutine,
  collation: moveCollation,
};

/** Gives an object another name or schema. */
export async function move(old: CollectionInfo, to: QualifiedName, ddl: Ddl): Promise<void> {
  const kind = objectKindOf(old);
  assert(kind !== 'schema', 'a schema is renamed by moving its contents');
  // The entry of a collation does not have the name that a relation would have.
  if (kind !== 'collation') ddl.mustManage(ddl.storageNames(to).name);
  await moves[kind](old, to, ddl);
}

/** A table takes its indexes and sequences with it. */
async function moveRelation(old: CollectionInfo, to: QualifiedName, ddl: Ddl): Promise<void> {
  const from = qualifiedNameOf(old);
  const stored = ddl.storageNames(to).name;
  const isMoved = from.schema !== to.schema;
  const sequences = isMoved ? ownedSequences(old, ddl).map(sqlNameOf) : [];
  const indexes = isMoved ? (old.sql?.indexes ?? []).map(({ name }) => name) : [];
  for (const name of [to.name, ...sequences, ...indexes]) ddl.isNew({ schema: to.schema, name });
  if (old.sql === undefined && stored !== to.name)
    throw unsupported(
      `this name for "${from.name}", which was not created in SQL,`,
      'Leave it in the schema public, under a name that is valid for a collection.',
    );
  for (const owner of ownersOf(old, ddl))
    await ddl.redefine(owner, withSequenceRenamed(owner, from.name, to.name));
  await renameInCopies(old, to, ddl);
  if (old.sql === undefined) return void (await ddl.collections.alter(old.name, { name: stored }));
  await renameInPartitions(old, stored, ddl);
  await ddl.redefine(
    old,
    withStoredSql(old, (text) => withOwnTable(text, to.name)),
    to,
  );
  for (const name of sequences)
    await move(
      ddl.collections.get(collectionNameOf(name, from.schema)),
      { schema: to.schema, name },
      ddl,
    );
}

function targetObject(type: pg.ObjectType, object: pg.Node, ddl: Ddl): CollectionInfo | undefined {
  return type === 'OBJECT_COLLATION'
    ? targetCollation(object, ddl)
    : targetType(objectNameOf(object), ddl);
}

export async function setSchema(
  { objectType, relation, object, newschema, missing_ok }: pg.AlterObjectSchemaStmt,
  ddl: Ddl,
): Promise<void> {
  if (!/^OBJECT_(TABLE|VIEW|MATVIEW|SEQUENCE|TYPE|DOMAIN|COLLATION)$/.test(objectType!))
    throw unsupported(
      'SET SCHEMA for this kind of object',
      'Only tables, views, sequences, types, functions and collations belong to a schema.',
    );
  const old = relation
    ? ddl.target(relation, anyRelation, missing_ok)
    : targetObject(objectType!, object!, ddl);
  if (old === undefined) return;
  const [from, schema] = [qualifiedNameOf(old), ddl.mustSchema(newschema!)];
  if (isTemporary(from.schema) || isTemporary(schema))
    throw sqlError('0A000', 'cannot move objects into or out of temporary schemas');
  if (ownersOf(old, ddl).length > 0)
    throw sqlError('0A000', 'cannot move an owned sequence into another schema');
  if (schema !== from.schema) await move(old, { ...from, schema }, ddl);
}

export async function rename(
  { renameType, relation, object, subname, newname, missing_ok }: pg.RenameStmt,
  ddl: Ddl,
): Promise<void> {
  const to = newname!;
  if (renameType === 'OBJECT_ATTRIBUTE')
    return renameColumn(targetOfKind(relation!, 'composite', ddl), subname!, to, ddl);
  if (renameType === 'OBJECT_DOMCONSTRAINT')
    return renameConstraint(targetOfKind(objectNameOf(object!), 'domain', ddl), subname!, to, ddl);
  // ALTER TABLE can also rename an index.
  const found =
    renameType === 'OBJECT_TABLE'
      ? ddl.names.findRelation({ schema: relation!.schemaname, name: relation!.relname! })
      : undefined;
  if (renameType === 'OBJECT_INDEX' || (found !== undefined && 'table' in found)) {
    const index = targetIndex(relation!, ddl, missing_ok);
    if (index === undefined) return;
    return renameConstraint(index.table.collection, index.name, to, ddl, 'index');
  }
  if (
    !/^OBJECT_(TABLE|VIEW|MATVIEW|SEQUENCE|TYPE|DOMAIN|COLLATION|COLUMN|TABCONSTRAINT)$/.test(
      renameType!,
    )
  )
    throw unsupported(`ALTER ${objectWord(renameType)} … RENAME`, 'Create it under the new name.');
  const isPart = renameType === 'OBJECT_COLUMN' || renameType === 'OBJECT_TABCONSTRAINT';
  const old = relation
    ? ddl.target(
        relation,
        isPart ? ['table', 'materialized view', 'view'] : anyRelation,
        missing_ok,
      )
    : targetObject(renameType!, object!, ddl);
  if (old === undefined) return;
  if (!isPart) return move(old, { ...qualifiedNameOf(old), name: to }, ddl);
  const catalog = ddl.session.schema.catalog();
  const isColumn = renameType === 'OBJECT_COLUMN';
  // Partitions share the names of columns and checks with their parent.
  const isShared = isColumn || old.sql?.checks?.some(({ name }) => name === subname) === true;
  if (isShared && relation!.inh !== true && partitionTree(old, catalog).length > 1)
    throw onlyRefused();
  if (!isColumn && inheritedNames(old, ddl).checks.includes(subname))
    throw sqlError('42P16', `cannot rename inherited constraint "${subname}"`);
  if (!isColumn) return renameConstraint(old, subname!, to, ddl);
  if (parentOf(old, catalog) !== undefined)
    throw sqlError('42P16', `cannot rename inherited column "${subname}"`);
  for (const table of partitionTree(old, catalog)) {
    await ddl.pause();
    await renameColumn(table, subname!, to, ddl);
  }
}

async function renameColumn(
  table: CollectionInfo,
  from: string,
  to: string,
  ddl: Ddl,
): Promise<void> {
  const change = new TableChange(table, ddl);
  const { draft } = change;
  const column = draft.column(from);
  if (draft.isTaken(to))
    throw sqlError('42701', `column "${to}" of relation "${draft.name}" already exists`);
  const { name } = columnOfType(to, sqlColumnType(column));
  draft.renameColumn(from, to);
  change.renamed = { [column.name]: name };
  await change.releaseDependents();
  await change.commit(false);
}

function renameConstraint(
  table: CollectionInfo,
  from: string,
  to: string,
  ddl: Ddl,
  kind: 'constraint' | 'index' = 'constraint',
): Promise<void> {
  const change = new TableChange(table, ddl);
  const { draft } = change;
  // A plain index can have the name of a check or of a foreign key, whereas a key shares its name with its index.
  const index = draft.indexes.find(({ name }) => name === from);
  const isKey = index?.constraint !== undefined;
  const renamesIndex = kind === 'index' || isKey;
  const renamesConstraint = kind === 'constraint' || isKey;
  if (kind === 'index' ? index === undefined : !draft.hasConstraint(from))
    throw sqlError('42704', `constraint "${from}" for table "${draft.name}" does not exist`);
  if (renamesIndex) ddl.isNew({ schema: draft.schema, name: to });
  if (renamesConstraint && draft.hasConstraint(to))
    throw sqlError('42710', `constraint "${to}" for relation "${draft.name}" already exists`);
  const renamed = <Item extends { readonly name?: string | undefined }>(item: Item): Item =>
    item.name === from ? { ...item, name: to } : item;
  draft.renamedParts.set(from, to);
  if (renamesIndex) {
    draft.indexes = draft.indexes.map(renamed);
    draft.indexComments = draft.indexComments.map(renamed);
  }
  if (renamesConstraint) {
    draft.checks = draft.checks.map(renamed);
    draft.foreignKeys = draft.foreignKeys.map(renamed);
    draft.constraintComments = draft.constraintComments.map(renamed);
  }
  return change.commit();
}
