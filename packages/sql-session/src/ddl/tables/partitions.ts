// Declarative partitions. A partition is a table with the columns of its parent, copies of the parent's constraints and
// indexes, and a check for its bounds.

import {
  boundCheckOf,
  parentOf,
  partitionsOf,
  partitionTree,
  isTemporary,
  sqlNameOf,
  encryptionOf,
  type CollectionInfo,
  type SqlPartitioning,
  keyOfStored,
  ownColumnsIn,
  isSameColumnType,
  referrersOf,
} from '@themisdb/catalog';
import { sqlTree } from '@themisdb/planner';
import { sqlError, type pg } from '@themisdb/sql';
import { columnOfAttribute } from '@themisdb/protocol';
import type { Ddl } from '../ddl-context.ts';
import { boundCheck, boundOf } from './partition-bounds.ts';
import { TableChange } from './table-change.ts';
import type { TableDraft } from './table-draft.ts';
import { ownTriggers, setTriggers } from '../routines/trigger-statements.ts';
import {
  inherit,
  inheritedNames,
  isSameExpression,
  current,
  onlyRefused,
  setBound,
} from './partition-draft.ts';

const { nodeAs } = sqlTree;
const depthMax = 8;

export function mustBePartitioned(table: CollectionInfo): CollectionInfo {
  if (table.sql?.partitioning !== undefined) return table;
  throw sqlError('42P17', `table "${sqlNameOf(table)}" is not partitioned`);
}

/** The columns of CREATE TABLE … PARTITION OF. Their sequences stay with the parent. */
export function addColumnsOf(parent: CollectionInfo, draft: TableDraft): void {
  draft.columns = parent.columns!.map((column) => ({
    ...column,
    sql: { ...column.sql!, identity: undefined, sequence: undefined, comment: undefined },
  }));
  draft.shardKey = parent.shardKey;
  draft.encryption = parent.encryption && {
    fields: parent.encryption.fields,
    keys: parent.encryption.keys,
  };
  inherit(draft, parent);
}

/** Changes the list of partitions, and with it the check of the default partition, whose rows are validated. */
async function setPartitions(
  name: string,
  ddl: Ddl,
  change: (all: SqlPartitioning['partitions']) => SqlPartitioning['partitions'],
): Promise<CollectionInfo> {
  const old = current(name, ddl);
  const existing = partitionsOf(old, ddl.session.catalog).map(({ table, bound }) => ({
    name: table.name,
    bound,
  }));
  const parent = await ddl.redefine(old, {
    sql: { partitioning: { ...old.sql!.partitioning!, partitions: change(existing) } },
  });
  for (const { table, bound } of partitionsOf(parent, ddl.session.catalog)) {
    await ddl.pause();
    if (bound.kind !== 'default') continue;
    const check = boundCheck(bound, parent, ddl);
    if (keyOfStored(boundCheckOf(table)) === keyOfStored(check)) continue;
    const own = new TableChange(table, ddl);
    setBound(own.draft, check);
    await own.commit();
  }
  return parent;
}

function mustMatchParent(table: CollectionInfo, parent: CollectionInfo, ddl: Ddl): void {
  const [name, catalog] = [sqlNameOf(table), ddl.session.schema.catalog()];
  if (parentOf(table, catalog) !== undefined)
    throw sqlError('42809', `"${name}" is already a partition`);
  if (partitionTree(table, catalog).some(({ id }) => id === parent.id))
    throw sqlError('42P07', 'circular inheritance not allowed');
  if (isTemporary(table.name) !== isTemporary(parent.name))
    throw sqlError('42809', 'a table and its partitions must be all temporary, or all permanent');
  for (
    let [depth, above] = [1, parentOf(parent, catalog)];
    above !== undefined;
    above = parentOf(above, catalog)
  )
    if (++depth > depthMax) throw sqlError('54000', `partitions can have ${depthMax} levels`);
  if (parent.shardKey !== undefined && table.shardKey !== parent.shardKey)
    throw sqlError(
      '42P16',
      `table "${name}" must have the same shard key as "${sqlNameOf(parent)}"`,
      { hint: `Create it WITH (shard_key = ${parent.shardKey}).` },
    );
  if (table.columns?.length !== parent.columns!.length)
    throw sqlError('42804', `table "${name}" must have the same columns as "${sqlNameOf(parent)}"`);
  for (const original of parent.columns!) {
    const { name: column, sql, notNull, generated } = original;
    const own = table.columns.find((each) => each.name === column);
    if (own === undefined) throw sqlError('42804', `child table is missing column "${column}"`);
    if (own.sql === undefined || !isSameColumnType(own, original))
      throw sqlError('42804', `child table "${name}" has different type for column "${column}"`);
    if (encryptionOf(parent, column) && !encryptionOf(table, column))
      throw sqlError('42804', `column "${column}" in child table must be encrypted`);
    if (notNull && !own.notNull)
      throw sqlError('42804', `column "${column}" in child table must be marked NOT NULL`);
    if (generated === undefined) continue;
    if (own.generated === undefined || own.sql.expression === undefined)
      throw sqlError('42804', `column "${column}" in child table must be a generated column`);
    if (!isSameExpression(own.sql.expression, sql!.expression!, parent, ddl))
      throw sqlError(
        '42804',
        `column "${column}" in child table has a conflicting generation expression`,
      );
  }
}

export async function attachPartition(
  old: CollectionInfo,
  table: CollectionInfo,
  spec: pg.PartitionBoundSpec,
  ddl: Ddl,
): Promise<void> {
  mustMatchParent(table, old, ddl);
  const bound = await boundOf(spec, sqlNameOf(table), old, ddl);
  const parent = await setPartitions(old.name, ddl, (all) => [...all, { name: table.name, bound }]);
  const change = new TableChange(table, ddl);
  change.draft.properties = { ...change.draft.properties, partitionOf: parent.name };
  inherit(change.draft, parent);
  setBound(change.draft, boundCheck(bound, parent, ddl));
  await change.commit();
  const inherited = parent.sql!.triggers?.filter(({ level }) => level === 'row');
  if (inherited !== undefined)
    await setTriggers(
      current(table.name, ddl),
      [...(table.sql!.triggers ?? []), ...inherited],
      ddl,
    );
}

/** Takes a partition off the list of its parent. */
export async function forgetPartition(table: CollectionInfo, ddl: Ddl): Promise<void> {
  const parent = parentOf(table, ddl.session.schema.catalog());
  if (parent !== undefined)
    await setPartitions(parent.name, ddl, (all) => all.filter(({ name }) => name !== table.name));
}

/** ATTACH PARTITION and DETACH PARTITION. */
export async function alterPartition(
  parent: CollectionInfo,
  { name, bound }: pg.PartitionCmd,
  ddl: Ddl,
): Promise<void> {
  mustBePartitioned(parent);
  const table = ddl.target(name!, ['table'])!;
  if (bound !== undefined) return await attachPartition(parent, table, bound, ddl);
  if (table.sql?.partitionOf !== parent.name)
    throw sqlError(
      '42P01',
      `relation "${name!.relname}" is not a partition of relation "${sqlNameOf(parent)}"`,
    );
  await forgetPartition(table, ddl);
  const change = new TableChange(table, ddl);
  change.draft.properties = { ...change.draft.properties, partitionOf: undefined };
  setBound(change.draft, undefined);
  await change.commit();
  await setTriggers(current(table.name, ddl), ownTriggers(table, parent), ddl);
}

/** Call this before a table gets another collection name. */
export async function renameInPartitions(
  old: CollectionInfo,
  name: string,
  ddl: Ddl,
): Promise<void> {
  const catalog = ddl.session.schema.catalog();
  const parent = parentOf(old, catalog);
  if (parent !== undefined)
    await setPartitions(parent.name, ddl, (all) =>
      all.map((each) => (each.name === old.name ? { ...each, name } : each)),
    );
  for (const { table } of partitionsOf(old, catalog)) {
    await ddl.pause();
    await ddl.redefine(table, { sql: { partitionOf: name } });
  }
}

/**
 * Passes ENABLE or DISABLE TRIGGER ALL on to the inherited foreign keys. A table has one switch for all its keys, so a
 * partition that also takes part in others goes on checking them all. That is only a warning, because frameworks switch
 * all tables one after another, in any order.
 */
export async function switchInheritedKeys(
  parent: CollectionInfo,
  skipsForeignKeys: true | undefined,
  ddl: Ddl,
): Promise<void> {
  const { schema } = ddl.session;
  const count = parent.foreignKeys?.length ?? 0;
  if (count === 0) return;
  for (const table of partitionTree(parent, schema.catalog()).slice(1)) {
    await ddl.pause();
    const hasOthers =
      table.foreignKeys?.length !== count || referrersOf(schema.catalog(), table).length > 0;
    if (hasOthers && skipsForeignKeys === undefined && table.sql!.skipsForeignKeys === true)
      ddl.scope.notice(
        'WARNING',
        '01000',
        `all foreign keys of the partition "${sqlNameOf(table)}" are enabled again, not only the inherited ones`,
      );
    if (hasOthers && skipsForeignKeys === true && table.sql!.skipsForeignKeys !== true)
      ddl.scope.notice(
        'WARNING',
        '01000',
        `the inherited foreign keys of the partition "${sqlNameOf(table)}" stay enabled, because it takes part in others; disable its triggers too`,
      );
    if (skipsForeignKeys === undefined || !hasOthers)
      await schema.alterCollection(table, { sql: { ...table.sql, skipsForeignKeys } });
  }
}

/** Refuses the commands that ALTER TABLE ONLY cannot keep from the partitions. */
export function mustAllowOnly(draft: TableDraft, { subtype, name, def }: pg.AlterTableCmd): void {
  if (partitionsOf(draft.old!, draft.ddl.session.catalog).length === 0) return;
  const added = nodeAs(def, 'Constraint')?.contype;
  const check = draft.checks.find((each) => each.name === name);
  if (added === 'CONSTR_FOREIGN') throw onlyRefused('42809');
  if (subtype === 'AT_DropExpression') throw onlyRefused('0A000');
  if (
    added === 'CONSTR_CHECK' ||
    (subtype === 'AT_DropConstraint' && check !== undefined) ||
    (subtype === 'AT_ValidateConstraint' && check?.isNotValid === true) ||
    (subtype === 'AT_AddColumn' && !draft.hasColumn(nodeAs(def, 'ColumnDef')!.colname!)) ||
    (/^AT_(DropColumn|DropNotNull|AlterColumnType)$/.test(subtype!) && draft.hasColumn(name!))
  )
    throw onlyRefused();
}

/** Refuses the commands that would make a partition differ from its parent, or change a partition key. */
export function mustKeepPartitioning(
  draft: TableDraft,
  { subtype, name, def }: pg.AlterTableCmd,
): void {
  const parent = parentOf(draft.old!, draft.ddl.session.schema.catalog());
  const changesType = subtype === 'AT_DropColumn' || subtype === 'AT_AlterColumnType';
  if (parent !== undefined && subtype === 'AT_AddColumn')
    throw sqlError('42809', 'cannot add column to a partition');
  if (
    parent?.columns!.some(
      (each) =>
        columnOfAttribute(each.name) === name &&
        (changesType ||
          subtype === 'AT_DropExpression' ||
          (subtype === 'AT_DropNotNull' && each.notNull)),
    )
  )
    throw sqlError('42P16', `cannot alter inherited column "${name}"`);
  const isDrop = subtype === 'AT_DropConstraint';
  const constraint = isDrop ? name : nodeAs(def, 'ATAlterConstraint')?.conname;
  if (
    constraint !== undefined &&
    Object.values(inheritedNames(draft.old!, draft.ddl)).flat().includes(constraint)
  )
    throw sqlError(
      '42P16',
      `cannot ${isDrop ? 'drop' : 'alter'} inherited constraint "${constraint}" of relation "${draft.name}"`,
    );
  const keys = changesType
    ? partitionTree(draft.old!, draft.ddl.session.catalog).flatMap(
        ({ sql }) => sql?.partitioning?.keys ?? [],
      )
    : [];
  if (keys.some(({ text }) => ownColumnsIn(text).includes(name!)))
    throw sqlError(
      '42P16',
      `cannot alter column "${name}" because it is part of the partition key of relation "${draft.name}"`,
    );
}
