import { hasCode } from '@themisdb/base';
import { collectionNameOf, sqlNameOf } from '@themisdb/models';
import { findRelation, sqlTree } from '@themisdb/query';
import { quoteIdentifier, sqlError, unsupported, type pg } from '@themisdb/sql';
import type { CollectionInfo, ForeignKeySpec } from '@themisdb/storage';
import { sequencesOf } from '../catalog/sequences.ts';
import { kindOf, relationNameOf, type Ddl, type RelationKind } from './ddl-context.ts';

const { itemsOf, namesOf, nodesAs } = sqlTree;

export const relationKinds: Readonly<Partial<Record<pg.ObjectType, RelationKind>>> = {
  OBJECT_TABLE: 'table',
  OBJECT_VIEW: 'view',
  OBJECT_SEQUENCE: 'sequence',
};

export function viewsOn({ name }: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  return ddl.everyCollection.filter(({ sql }) => sql?.view?.sources.includes(name));
}

export function dependedOn(what: string, dependent: CollectionInfo, ddl: Ddl): Error {
  return sqlError('2BP01', `cannot drop ${what} because other objects depend on it`, {
    detail: `${ddl.shown(dependent)} depends on ${what}`,
    hint: 'Use DROP ... CASCADE to drop the dependent objects too.',
  });
}

/** Removes the foreign keys of a table that `isDropped` selects. */
export async function dropForeignKeys(
  table: CollectionInfo,
  isDropped: (key: ForeignKeySpec) => boolean,
  ddl: Ddl,
): Promise<void> {
  ddl.mustManage(table.name);
  const { foreignKeys = [], sql } = ddl.collections.get(table.name);
  await ddl.collections.alter(table.name, {
    foreignKeys: foreignKeys.filter((key) => !isDropped(key)),
    ...(sql && { sql: { definition: sql } }),
  });
}

export function ownedSequences(
  { columns = [] }: Pick<CollectionInfo, 'columns'>,
  ddl: Ddl,
): CollectionInfo[] {
  const names = columns.flatMap(({ sql }) =>
    sql?.sequence === undefined ? [] : collectionNameOf(sql.sequence),
  );
  return ddl.everyCollection.filter(
    ({ name, sql }) => names.includes(name) && sql?.sequence !== undefined,
  );
}

/** Drops those sequences that no column owns any more. A restored copy of a table shares the sequence of the original. */
export async function dropOrphans(sequences: readonly CollectionInfo[], ddl: Ddl): Promise<void> {
  for (const sequence of sequences)
    if (ownersOf(sequence, ddl).length === 0)
      await ddl.session.database.store.dropCollection(sequence);
}

function ownersOf(sequence: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  return ddl.everyCollection.filter((table) =>
    ownedSequences(table, ddl).some(({ id }) => id === sequence.id),
  );
}

/** Drops relations, each after those that depend on it. All dependencies are checked before the first is dropped. */
export async function dropAll(
  given: readonly CollectionInfo[],
  cascades: boolean,
  ddl: Ddl,
): Promise<void> {
  const order: CollectionInfo[] = [];
  const seen = new Set<string>();
  const refersTo = (table: CollectionInfo, { name }: CollectionInfo): boolean =>
    table.name !== name &&
    table.foreignKeys?.some(({ references }) => references.collection === name) === true;
  const visit = (collection: CollectionInfo): void => {
    if (seen.has(collection.name)) return;
    seen.add(collection.name);
    const what = `${kindOf(collection)} ${sqlNameOf(collection)}`;
    const owner = ddl.everyCollection.find((table) =>
      ownedSequences(table, ddl).some(({ id }) => id === collection.id),
    );
    if (owner !== undefined)
      throw sqlError('2BP01', `cannot drop ${what} because ${ddl.shown(owner)} requires it`, {
        hint: 'Drop the column instead.',
      });
    for (const other of [
      ...viewsOn(collection, ddl),
      ...ddl.everyCollection.filter((table) => refersTo(table, collection)),
    ]) {
      const isGiven = given.some(({ id }) => id === other.id);
      if (!isGiven && !cascades) throw dependedOn(what, other, ddl);
      ddl.mustManage(other.name);
      if (isGiven || kindOf(other) === 'view') visit(other);
    }
    order.push(collection);
  };
  given.forEach(visit);
  for (const collection of order) {
    for (const table of ddl.everyCollection.filter((each) => refersTo(each, collection)))
      await dropForeignKeys(
        table,
        ({ references }) => references.collection === collection.name,
        ddl,
      );
    const sequences = ownedSequences(collection, ddl);
    await ddl.collections.drop(collection.name);
    await dropOrphans(sequences, ddl);
  }
}

export async function dropRelations(
  { objects, removeType, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  const kind = relationKinds[removeType!]!;
  const given = objects!.flatMap((object) => {
    const name = relationNameOf(namesOf(itemsOf(object)));
    if (
      missing_ok !== true &&
      findRelation(name, ddl.schema) === undefined &&
      !name.relname!.startsWith('pg_')
    )
      throw sqlError('42P01', `${kind} "${name.relname}" does not exist`);
    return ddl.target(name, [kind], missing_ok) ?? [];
  });
  await dropAll(given, behavior === 'DROP_CASCADE', ddl);
}

export async function truncate(
  { relations, restart_seqs, behavior }: pg.TruncateStmt,
  ddl: Ddl,
): Promise<void> {
  const tables = nodesAs(relations, 'RangeVar').map((name) => ddl.target(name, ['table'])!);
  const referring = ({ name }: CollectionInfo): CollectionInfo[] =>
    ddl.everyCollection.filter(
      (other) =>
        other.name !== name &&
        other.foreignKeys?.some(({ references }) => references.collection === name),
    );
  const order: CollectionInfo[] = [];
  const seen = new Set<number>();
  const visit = (table: CollectionInfo): void => {
    if (seen.size === seen.add(table.id).size) return;
    for (const other of referring(table)) {
      if (behavior !== 'DROP_CASCADE' && !tables.some(({ id }) => id === other.id))
        throw sqlError('0A000', 'cannot truncate a table referenced in a foreign key constraint', {
          detail: `${ddl.shown(other)} references "${sqlNameOf(table)}".`,
          hint: 'Truncate that table at the same time, or use TRUNCATE ... CASCADE.',
        });
      ddl.mustManage(other.name);
      visit(other);
    }
    order.push(table);
  };
  tables.forEach(visit);
  for (const table of order) {
    // The store does not truncate a table that another one refers to.
    if (referring(table).length > 0)
      await ddl.run(ddl.parse(`DELETE FROM ${quoteIdentifier(sqlNameOf(table))}`));
    else await ddl.collections.truncate(table.name);
    for (const sequence of restart_seqs === true ? ownedSequences(table, ddl) : []) {
      const other = ownersOf(sequence, ddl).find((owner) =>
        order.every(({ id }) => id !== owner.id),
      );
      if (other === undefined)
        await sequencesOf(ddl.session.database).set(
          sequence,
          BigInt(sequence.sql!.sequence!.start),
        );
      else
        ddl.notice(
          `sequence "${sqlNameOf(sequence)}" is not restarted, because ${ddl.shown(other)} uses it too`,
        );
    }
  }
}

/** Ignores the error for a namespace without collections, which is not stored. */
export async function ignoringEmpty(drop: Promise<void>): Promise<void> {
  await drop.catch((error: unknown) => {
    if (!hasCode(error, 'NAMESPACE_NOT_FOUND')) throw error;
  });
}

export function refuseRenameWithViews(table: CollectionInfo, ddl: Ddl): void {
  const [view] = viewsOn(table, ddl);
  if (view !== undefined)
    throw unsupported(
      `this change of "${sqlNameOf(table)}", on which ${ddl.shown(view)} depends,`,
      'Drop the view, and create it again afterwards.',
    );
}
