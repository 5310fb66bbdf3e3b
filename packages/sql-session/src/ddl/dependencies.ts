// Finds the objects that depend on another one, including those that the caller may not see.

import {
  collectionNameOf,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type CollectionInfo,
  sequenceNamesOf,
  ownersOfSequence,
  type Definition,
  type Dependent,
  entryWithOid,
  oidOfCollection,
  usedBy,
  dependentPartsOf,
  copiersOf,
} from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import type { QualifiedName } from '../system-catalog/names/stored-text.ts';
import { columnOfAttribute } from '@themisdb/protocol';
import { qualifiedNameOf, type Ddl } from './ddl-context.ts';

function shownDependent(dependent: Dependent | CollectionInfo, ddl: Ddl): string {
  if (!('part' in dependent)) return ddl.shown(dependent);
  const {
    entry,
    part: { kind, name },
  } = dependent;
  if (kind === 'object' || ddl.session.catalog.byId(entry.id) === undefined)
    return ddl.shown(entry);
  if (kind === 'index') return `index ${name}`;
  if (kind !== 'column' && kind !== 'default') return `${kind} ${name} on ${ddl.shown(entry)}`;
  return `${kind === 'default' ? 'default value for ' : ''}column ${columnOfAttribute(name)} of ${ddl.shown(entry)}`;
}

export function dependedOn(what: string, dependent: Dependent | CollectionInfo, ddl: Ddl): Error {
  return sqlError('2BP01', `cannot drop ${what} because other objects depend on it`, {
    detail: `${shownDependent(dependent, ddl)} depends on ${what}`,
    hint: 'Use DROP ... CASCADE to drop the dependent objects too.',
  });
}

export function cannotAlter(what: string, dependent: Dependent, ddl: Ddl): Error {
  return sqlError(
    '0A000',
    `cannot alter ${what} because ${shownDependent(dependent, ddl)} depends on it`,
    { hint: 'Drop that object, and create it again afterwards.' },
  );
}

export function noticeCascade(dependent: Dependent, ddl: Ddl): void {
  ddl.notice(`drop cascades to ${shownDependent(dependent, ddl)}`);
}

export function ownedSequences(table: Definition, ddl: Ddl): CollectionInfo[] {
  const { schema, namespace } = ddl.session;
  return [...new Set(sequenceNamesOf(table))]
    .flatMap((name) => schema.catalog().find(namespace, name) ?? [])
    .filter(({ sql }) => sql?.kind === 'sequence');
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

/** Whether the copy of a name is that of an object. */
export function isNameOf({ schema, name }: QualifiedName, object: CollectionInfo): boolean {
  const own = qualifiedNameOf(object);
  return name === own.name && schema === own.schema;
}

/** Runs a schema change, and then locks the objects on which its new definitions depend. @throws 42501 without USAGE on a type. */
export async function withDependenciesLocked<Result>(
  ddl: Ddl,
  change: () => Promise<Result>,
): Promise<Result> {
  const schema = ddl.session.schemaTransaction?.schema;
  if (schema === undefined) return await change();
  const { caller, privileges, namespace } = ddl.session;
  const before = schema.catalog();
  const result = await change();
  const catalog = schema.catalog();
  const locked = new Set<CollectionInfo>();
  for (const { after: user } of catalog.changesSince(before)) {
    if (user?.namespace !== namespace || !schema.hasChanged(user.id)) continue;
    const container = catalog.find(namespace, collectionNameOf('', sqlSchemaOf(user)));
    if (container !== undefined) locked.add(container);
    const old = entryWithOid(before, namespace, oidOfCollection(user)) ?? {};
    const known = usedBy(dependentPartsOf(old), before, namespace).map(oidOfCollection);
    for (const used of usedBy(dependentPartsOf(user), catalog, namespace)) {
      locked.add(used);
      const needsUsage =
        sqlKindOf(used) === 'type' &&
        used.access?.grants !== undefined &&
        !known.includes(oidOfCollection(used));
      if (needsUsage && !privileges.has(caller.principal, used, 'U'))
        throw sqlError('42501', `permission denied for type ${sqlNameOf(used)}`);
    }
  }
  await schema.dependOn([...locked]);
  return result;
}

/** Updates the copies that a definition has of the name of a type or of a trigger function. */
export function withNewName(
  { columns, sql }: Definition,
  object: CollectionInfo,
  to: QualifiedName,
): Definition {
  const renamed = <Name extends QualifiedName>(copy: Name): Name =>
    isNameOf(copy, object) ? { ...copy, schema: to.schema, name: to.name } : copy;
  if (object.sql?.kind === 'function')
    return {
      columns,
      sql: {
        ...sql,
        triggers: sql!.triggers!.map((each) => ({ ...each, function: renamed(each.function) })),
      },
    };
  return {
    columns: columns?.map((column) => {
      const { type = '', composite: old, domain } = column.sql ?? {};
      if ((old ?? domain) === undefined) return column;
      const composite = old && renamed(old);
      const name = composite && (type === old.name ? composite.name : `_${composite.name}`);
      return {
        ...column,
        sql: { ...column.sql, type: name ?? type, composite, domain: domain && renamed(domain) },
      };
    }),
    sql:
      sql?.kind !== 'function'
        ? sql
        : {
            ...sql,
            routine: {
              ...sql.routine,
              result: renamed(sql.routine.result),
              parameters: sql.routine.parameters.map((each) => ({
                ...each,
                type: renamed(each.type),
              })),
              aggregate: sql.routine.aggregate && {
                ...sql.routine.aggregate,
                state: renamed(sql.routine.aggregate.state),
              },
            },
          },
  };
}

/** Call this before an object is renamed. It changes no meaning, and so needs no rights on the other objects. */
export async function renameInCopies(
  object: CollectionInfo,
  to: QualifiedName,
  ddl: Ddl,
): Promise<void> {
  const { schema } = ddl.session;
  for (const user of copiersOf(object, schema.catalog())) {
    await ddl.pause();
    await schema.alterCollection(user, withNewName(user, object, to));
  }
}
