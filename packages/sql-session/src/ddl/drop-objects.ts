// DROP of tables, views, sequences, types, functions and schemas.

import { sqlKindOf, sqlNameOf, type CollectionInfo, byOid } from '@themisdb/catalog';
import { findRelation } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import { columnOfAttribute } from '@themisdb/protocol';
import { expressionPrefix, referencesIn } from '../system-catalog/names/stored-text.ts';
import { objectNameOf, qualifiedNameOf, type Ddl, type RelationKind } from './ddl-context.ts';
import {
  dependedOn,
  means,
  ownedSequences,
  ownersOf,
  usersOf,
  usesObject,
  withSequenceRenamed,
} from './dependencies.ts';
import { dropAll, withPartitions } from './drop.ts';
import { TableChange } from './tables/table-change.ts';
import { setTriggers } from './routines/trigger-statements.ts';

export const relationKinds: Readonly<Partial<Record<pg.ObjectType, RelationKind>>> = {
  OBJECT_TABLE: 'table',
  OBJECT_VIEW: 'view',
  OBJECT_MATVIEW: 'materialized view',
  OBJECT_SEQUENCE: 'sequence',
};

/** Drops objects of any kind, and with `cascades` the views, columns, defaults and constraints that depend on them. */
export async function dropObjects(
  named: readonly CollectionInfo[],
  cascades: boolean,
  ddl: Ddl,
): Promise<void> {
  const given = [...new Set(named)];
  const ofKind = (...kinds: readonly string[]): CollectionInfo[] =>
    given.filter((each) => kinds.includes(sqlKindOf(each)));
  const remains = (other: CollectionInfo): boolean => given.every(({ id }) => id !== other.id);
  const current = ({ oid }: CollectionInfo): readonly CollectionInfo[] => ddl.lookup(byOid, oid);
  const relations = ofKind('table', 'view', 'materialized view');
  const releases: (readonly [table: CollectionInfo, used: CollectionInfo])[] = [];
  const owned = relations
    .flatMap((table) => ownedSequences(table, ddl))
    .filter((sequence) => !ownersOf(sequence, ddl).some(remains));
  const pending = [...given, ...owned];
  for (const used of pending) {
    const what = `${sqlKindOf(used)} ${qualifiedNameOf(used).name}`;
    for (const owner of ownersOf(used, ddl).filter(remains)) {
      if (
        owner.columns!.some(
          ({ sql }) => sql?.sequence === sqlNameOf(used) && sql.identity !== undefined,
        )
      )
        throw sqlError('2BP01', `cannot drop ${what} because ${ddl.shown(owner)} requires it`, {
          hint: 'Drop the column instead.',
        });
      ddl.mustManage(owner.name);
    }
    for (const user of usersOf(used, ddl, ddl.everyCollection.filter(remains))) {
      if (!cascades) throw dependedOn(what, user, ddl);
      ddl.mustManage(user.name);
      const { view, routine, type } = user.sql!;
      if (
        view ??
        routine ??
        (type === 'domain' && usesObject({ columns: user.columns }, used, ddl))
      ) {
        given.push(user);
        pending.push(user);
      } else releases.push([user, used]);
    }
  }
  await dropAll(ofKind('view', 'materialized view'), cascades, ddl);
  for (const [table, used] of releases)
    if (remains(table)) await release(current(table)[0]!, used, ddl);
  await dropAll(ofKind('table').flatMap(current), cascades, ddl);
  for (const object of [...ofKind('sequence', 'type', 'function'), ...ofKind('schema')].flatMap(
    current,
  )) {
    for (const owner of ownersOf(object, ddl))
      await ddl.redefine(owner, withSequenceRenamed(owner, sqlNameOf(object), undefined));
    await ddl.collections.drop(object.name);
  }
}

/** Removes the parts of a table that use another object. */
async function release(table: CollectionInfo, used: CollectionInfo, ddl: Ddl): Promise<void> {
  const triggers = table.sql!.triggers?.filter(
    (each) => !usesObject({ sql: { triggers: [each] } }, used, ddl),
  );
  if (triggers !== undefined) table = await setTriggers(table, triggers, ddl);
  if (!usesObject(table, used, ddl)) return;
  const change = new TableChange(table, ddl);
  const { draft } = change;
  const uses = (text: string | undefined): boolean =>
    text !== undefined &&
    referencesIn(ddl.names.parse(expressionPrefix + text)).some((use) => means(use, used));
  draft.checks = draft.checks.filter(({ text }) => !uses(text));
  draft.indexes = draft.indexes.filter(
    ({ keys, predicate }) => !uses(predicate) && !keys.some(({ text }) => uses(text)),
  );
  // Generated columns go first, because they depend on others.
  for (const { name, sql, generated } of table.columns!.toSorted(
    (a, b) => Number(!a.generated) - Number(!b.generated),
  )) {
    const hasType = [sql?.enum, sql?.composite, sql?.domain].some(
      (type) => type && means({ ...type, kind: 'type' }, used),
    );
    if (hasType || (generated !== undefined && uses(sql?.expression)))
      change.apply({
        subtype: 'AT_DropColumn',
        name: columnOfAttribute(name),
        behavior: 'DROP_CASCADE',
      });
    else if (uses(sql?.expression)) draft.setDefault(name, undefined);
  }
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
