// Finds the objects that depend on another one, including those that the caller may not see.

import { sequenceNamesOf } from '@themisdb/database';
import { collectionNameOf, sqlKindOf, sqlSchemaOf } from '@themisdb/models';
import { sqlError } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/storage';
import {
  mentions,
  referencesIn,
  respelled,
  storedName,
  withTexts,
  type Definition,
  type QualifiedName,
  type Reference,
} from '../system-catalog/stored-text.ts';
import { qualifiedNameOf, type Ddl } from './ddl-context.ts';

export function dependedOn(what: string, dependent: CollectionInfo, ddl: Ddl): Error {
  return sqlError('2BP01', `cannot drop ${what} because other objects depend on it`, {
    detail: `${ddl.shown(dependent)} depends on ${what}`,
    hint: 'Use DROP ... CASCADE to drop the dependent objects too.',
  });
}

export function viewsOn({ name }: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  return ddl.everyCollection.filter(({ sql }) => sql?.view?.sources.includes(name));
}

export function ownedSequences(table: Definition, ddl: Ddl): CollectionInfo[] {
  const names = sequenceNamesOf(table);
  return ddl.everyCollection.filter(
    ({ name, sql }) => names.includes(name) && sql?.sequence !== undefined,
  );
}

export function ownersOf(sequence: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  return ddl.everyCollection.filter((table) => sequenceNamesOf(table).includes(sequence.name));
}

/** Changes the sequence that a column of a table owns. Without a new name, the column no longer owns one. */
export function withSequenceRenamed(
  { columns }: Definition,
  from: string,
  to: string | undefined,
): Definition {
  return {
    columns: columns?.map((column) =>
      column.sql?.sequence === from ? { ...column, sql: { ...column.sql, sequence: to } } : column,
    ),
  };
}

export function referenceKindOf(object: CollectionInfo): Reference['kind'] {
  return sqlKindOf(object) === 'type' ? 'type' : 'relation';
}

/** Returns the tables and views that name an object in a stored text, or have a column of its type. */
export function usersOf(object: CollectionInfo, ddl: Ddl): CollectionInfo[] {
  const [kind, name] = [referenceKindOf(object), qualifiedNameOf(object)];
  const oid = object.sql?.enum?.oid;
  return ddl.everyCollection.filter((other) => {
    let isUser =
      oid !== undefined && other.columns?.some(({ sql }) => sql?.enum?.oid === oid) === true;
    withTexts(other, (statement) => {
      isUser ||= mentions(statement, kind, name, ddl.names.parse);
      return statement;
    });
    return isUser;
  });
}

/** Runs a schema change, and then locks the objects on which its new definitions depend. */
export async function withDependenciesLocked<Result>(
  ddl: Ddl,
  change: () => Promise<Result>,
): Promise<Result> {
  const schema = ddl.session.schemaTransaction?.schema;
  if (schema === undefined) return await change();
  const before = new Set(ddl.everyCollection);
  const result = await change();
  const all = ddl.everyCollection;
  const [names, typeOids] = [new Set<string>(), new Set<number | undefined>()];
  for (const user of all.filter((each) => !before.has(each) && schema.hasChanged(each.id))) {
    names.add(collectionNameOf('', sqlSchemaOf(user)));
    for (const source of user.sql?.view?.sources ?? []) names.add(source);
    for (const { sql } of user.columns ?? []) typeOids.add(sql?.enum?.oid);
    withTexts(user, (statement) => {
      for (const each of referencesIn(ddl.names.parse(statement)))
        names.add(collectionNameOf(each.name, each.schema));
      return statement;
    });
  }
  await schema.dependOn(
    all.filter(({ name, sql }) => names.has(name) || (sql?.enum && typeOids.has(sql.enum.oid))),
  );
  return result;
}

/** Rewrites the stored texts of a table or view for the new name of an object. */
export function withNewName(
  user: Definition,
  object: CollectionInfo,
  to: QualifiedName,
  ddl: Ddl,
): Definition {
  const [wanted, from] = [referenceKindOf(object), qualifiedNameOf(object)];
  return withTexts(user, (statement) =>
    respelled(statement, ddl.names.parse, ({ kind, name, schema = 'public' }) =>
      kind === wanted && name === from.name && schema === from.schema ? storedName(to) : undefined,
    ),
  );
}
