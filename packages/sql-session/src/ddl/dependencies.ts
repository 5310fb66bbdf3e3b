// Finds the objects that depend on another one, including those that the caller may not see.

import {
  collectionNameOf,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  sequenceNamesOf,
  ownersOfSequence,
} from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import { namesUsedBy, takes, withNames, type NameUse } from '../system-catalog/names/name-uses.ts';
import { type Definition, type QualifiedName } from '../system-catalog/names/stored-text.ts';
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
  const { schema, namespace } = ddl.session;
  return [...new Set(sequenceNamesOf(table))]
    .flatMap((name) => schema.catalog().find(namespace, name) ?? [])
    .filter(({ sql }) => sql?.sequence !== undefined);
}

export function ownersOf(sequence: CollectionInfo, ddl: Ddl): readonly CollectionInfo[] {
  return ownersOfSequence(ddl.session.schema.catalog(), sequence);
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

/** Whether a name means an object. A call is matched by the number of its arguments. */
export function means(
  { kind, name, schema = 'public', argumentCount }: NameUse,
  object: CollectionInfo,
): boolean {
  const [own, routine] = [qualifiedNameOf(object), object.sql?.routine];
  return (
    name === own.name &&
    schema === own.schema &&
    (routine === undefined
      ? kind !== 'function'
      : kind === 'function' && takes(routine, argumentCount!))
  );
}

export function usesObject(definition: Definition, object: CollectionInfo, ddl: Ddl): boolean {
  return namesUsedBy(definition, ddl.names.parse, qualifiedNameOf(object).name).some((use) =>
    means(use, object),
  );
}

/** Returns the objects whose definitions name an object, or have a column of its type. */
export function usersOf(
  object: CollectionInfo,
  ddl: Ddl,
  candidates: readonly CollectionInfo[] = ddl.everyCollection,
): CollectionInfo[] {
  return candidates.filter((other) => usesObject(other, object, ddl));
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
  const names = new Set<string>();
  for (const user of all.filter((each) => !before.has(each) && schema.hasChanged(each.id))) {
    mustUseTypes(user, before, ddl);
    names.add(collectionNameOf('', sqlSchemaOf(user)));
    for (const source of user.sql?.view?.sources ?? []) names.add(source);
    for (const { kind, name, schema = 'public' } of namesUsedBy(user, ddl.names.parse))
      if (kind !== 'function') names.add(collectionNameOf(name, schema));
      else for (const each of ddl.names.routines(name, schema)) names.add(each.name);
  }
  await schema.dependOn(all.filter(({ name }) => names.has(name)));
  return result;
}

/** @throws 42501 if a definition has come to use a type on which the caller lacks USAGE. */
function mustUseTypes(user: CollectionInfo, before: ReadonlySet<CollectionInfo>, ddl: Ddl): void {
  const { caller, privileges } = ddl.session;
  for (const type of before) {
    if (
      type.access?.grants === undefined ||
      sqlKindOf(type) !== 'type' ||
      privileges.has(caller.principal, type, 'U') ||
      !usesObject(user, type, ddl)
    )
      continue;
    const old = [...before].find(
      ({ id, originId = id }) => originId === (user.originId ?? user.id),
    );
    if (old === undefined || !usesObject(old, type, ddl))
      throw sqlError('42501', `permission denied for type ${sqlNameOf(type)}`);
  }
}

/** Rewrites the stored texts of a table or view for the new name of an object. */
export function withNewName(
  user: Definition,
  object: CollectionInfo,
  to: QualifiedName,
  ddl: Ddl,
): Definition {
  return withNames(user, ddl.names.parse, (use) =>
    means(use, object) ? { schema: to.schema, name: to.name } : undefined,
  );
}
