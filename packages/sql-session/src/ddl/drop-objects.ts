// DROP of tables, views, sequences, types, functions and schemas.

import {
  sqlKindOf,
  sqlNameOf,
  objectKindOf,
  type CollectionInfo,
  type Dependent,
  type DefinitionPart,
  type ObjectKind,
} from '@themisdb/catalog';
import { findRelation } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import { objectNameOf, qualifiedNameOf, type Ddl, type RelationKind } from './ddl-context.ts';
import {
  dependedOn,
  ownedSequences,
  ownersOf,
  withSequenceRenamed,
  noticeCascade,
} from './dependencies.ts';
import { dropAll, withPartitions } from './drop.ts';
import { TableChange } from './tables/table-change.ts';
import { setTriggers } from './routines/trigger-statements.ts';
import { groupedBy } from '../system-catalog/names/relations.ts';

export const relationKinds: Readonly<Partial<Record<pg.ObjectType, RelationKind>>> = {
  OBJECT_TABLE: 'table',
  OBJECT_VIEW: 'view',
  OBJECT_MATVIEW: 'materialized view',
  OBJECT_SEQUENCE: 'sequence',
};

/** Relations are dropped before the other objects, which they can use, and schemas once they are empty. */
type DropPhase = 'relations' | 'others' | 'schemas';

const dropPhases: Readonly<Record<ObjectKind, DropPhase>> = {
  table: 'relations',
  view: 'relations',
  'materialized view': 'relations',
  sequence: 'others',
  enum: 'others',
  composite: 'others',
  domain: 'others',
  function: 'others',
  collation: 'others',
  schema: 'schemas',
};

/** Drops objects of any kind, and with `cascades` the views, columns, defaults and constraints that depend on them. */
export async function dropObjects(
  named: readonly CollectionInfo[],
  cascades: boolean,
  ddl: Ddl,
): Promise<void> {
  const given = [...new Set(named)];
  const inPhase = (phase: DropPhase): CollectionInfo[] =>
    given.filter((each) => dropPhases[objectKindOf(each)] === phase);
  const remains = (other: CollectionInfo): boolean => given.every(({ id }) => id !== other.id);
  const current = (object: CollectionInfo): CollectionInfo | [] => ddl.current(object) ?? [];
  const parts: Dependent[] = [];
  const pending = [...given];
  for (const used of pending) {
    pending.push(
      ...ownedSequences(used, ddl).filter((sequence) => !ownersOf(sequence, ddl).some(remains)),
    );
    const { schema, name } = qualifiedNameOf(used);
    const what = `${sqlKindOf(used)} ${name === '' ? schema : name}`;
    for (const owner of ownersOf(used, ddl).filter(remains)) {
      if (
        owner.columns!.some(
          ({ sql }) => sql?.sequence === sqlNameOf(used) && sql.identity !== undefined,
        )
      )
        throw sqlError('2BP01', `cannot drop ${what} because ${ddl.shown(owner)} requires it`, {
          hint: 'Drop the column instead.',
        });
      ddl.mustManageDependent(owner);
    }
    for (const dependent of ddl.dependentsOf(used)) {
      const { entry, part } = dependent;
      if (!remains(entry)) continue;
      if (!cascades) throw dependedOn(what, dependent, ddl);
      ddl.mustManageDependent(entry);
      const whole = part.kind === 'object' ? withPartitions([entry], ddl).filter(remains) : [];
      if (part.kind !== 'object') parts.push(dependent);
      given.push(...whole);
      pending.push(...whole);
    }
  }
  await dropDependents(
    parts.filter(({ entry }) => remains(entry)),
    ddl,
  );
  await dropAll(inPhase('relations').flatMap(current), cascades, ddl);
  for (const object of [...inPhase('others'), ...inPhase('schemas')].flatMap(current)) {
    await ddl.pause();
    for (const owner of ownersOf(object, ddl))
      await ddl.redefine(owner, withSequenceRenamed(owner, sqlNameOf(object), undefined));
    await ddl.collections.drop(object.name);
  }
}

/** Drops objects or parts of tables, and all that depends on them. */
export async function dropDependents(dependents: readonly Dependent[], ddl: Ddl): Promise<void> {
  for (const group of groupedBy(dependents, ({ entry }) => [entry.id]).values()) {
    await ddl.pause();
    const entry = ddl.current(group[0]!.entry);
    if (entry === undefined) continue;
    ddl.mustManageDependent(entry);
    for (const dependent of group) noticeCascade(dependent, ddl);
    const parts = group.map(({ part }) => part);
    if (parts.some(({ kind }) => kind === 'object'))
      await dropObjects(withPartitions([entry], ddl), true, ddl);
    else await dropParts(entry, parts, ddl);
  }
}

async function dropParts(
  table: CollectionInfo,
  parts: readonly DefinitionPart[],
  ddl: Ddl,
): Promise<void> {
  const has = (kind: DefinitionPart['kind'], name?: string): boolean =>
    parts.some((part) => part.kind === kind && (name ?? part.name) === part.name);
  if (has('policy'))
    await ddl.changeAccess(table, {
      policies: table.access!.policies!.filter(({ name }) => !has('policy', name)),
    });
  if (has('trigger'))
    await setTriggers(
      ddl.current(table)!,
      (table.sql!.triggers ?? []).filter(({ name }) => !has('trigger', name)),
      ddl,
    );
  // A partition loses a column together with its parent.
  const others = parts.filter(
    ({ kind }) =>
      kind !== 'policy' &&
      kind !== 'trigger' &&
      (kind !== 'column' || table.sql!.partitionOf === undefined),
  );
  if (others.length === 0) return;
  const change = new TableChange(ddl.current(table)!, ddl);
  for (const part of others) change.dropPart(part);
  await change.commit();
}

export async function dropRelations(
  { objects, removeType, behavior, missing_ok }: pg.DropStmt,
  ddl: Ddl,
): Promise<void> {
  const kind = relationKinds[removeType!]!;
  const given = objects!.map(objectNameOf).flatMap((name) => {
    if (
      missing_ok !== true &&
      findRelation(name, ddl.schema) === undefined &&
      !name.relname!.startsWith('pg_')
    ) {
      if (name.schemaname !== undefined) ddl.mustSchema(name.schemaname);
      throw sqlError('42P01', `${kind} "${name.relname}" does not exist`);
    }
    return ddl.target(name, [kind], missing_ok) ?? [];
  });
  await dropObjects(withPartitions(given, ddl), behavior === 'DROP_CASCADE', ddl);
}
