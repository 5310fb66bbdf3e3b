// Finds the objects that depend on another one, including those that the caller may not see.

import { sqlKindOf } from '@themisdb/models';
import { sqlError } from '@themisdb/sql';
import type { CollectionInfo } from '@themisdb/storage';
import { sequenceNamesOf } from '../../collections/dependents.ts';
import {
  mentions,
  respelled,
  storedName,
  withTexts,
  type Definition,
  type QualifiedName,
  type Reference,
} from '../catalog/stored-text.ts';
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
