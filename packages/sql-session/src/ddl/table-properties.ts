import { sqlTree } from '@themisdb/query';
import { sqlColumnType } from '@themisdb/models';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { ColumnSpec, ForeignKeySpec, SqlTuning } from '@themisdb/storage';
import { checkedOptions, mustBeDefaultStorage, optionsAfter, type OptionOwner } from './options.ts';
import type { TableDraft } from './table-draft.ts';
import { deferrableOf } from './constraint-attributes.ts';
import { foreignKeyName } from '../system-catalog/relations.ts';
import { optionsOf } from './ddl-context.ts';

// The commands of ALTER TABLE that change neither the columns nor the set of constraints.

const { itemsOf, nodeAs } = sqlTree;

/** Whether a command changes nothing that is stored. The connected user owns every object. */
export function hasNoEffect({ subtype, name }: pg.AlterTableCmd): boolean {
  if (subtype === 'AT_SetTableSpace') mustBeDefaultStorage(name);
  if (subtype === 'AT_SetAccessMethod') mustBeDefaultStorage(undefined, name);
  return /^AT_(ChangeOwner|(Disable|NoForce)RowSecurity|(En|Dis)ableTrigUser|DropOids|SetTableSpace|SetAccessMethod)$/.test(
    subtype!,
  );
}

/** Returns the change that a command makes to the tuning of a whole relation, if it is such a command. */
export function tuningAfter(
  before: SqlTuning | undefined,
  { subtype, def }: pg.AlterTableCmd,
  owner: OptionOwner,
): SqlTuning | undefined {
  if (/^AT_Set(Un)?Logged$/.test(subtype!))
    return { ...before, isUnlogged: subtype === 'AT_SetUnLogged' };
  if (
    !(owner === 'column' ? /^AT_(Set|Reset)Options$/ : /^AT_(Set|Reset)RelOptions$/).test(subtype!)
  )
    return undefined;
  const isReset = subtype!.includes('Reset');
  const given = isReset ? optionsOf(itemsOf(def)) : checkedOptions(itemsOf(def), owner);
  const fixed = ['shard_key', 'global', 'check_option'].find((name) => given.has(name));
  if (fixed !== undefined)
    throw unsupported(
      `changing the parameter ${fixed}`,
      'Create a new object, and copy the rows with INSERT … SELECT.',
    );
  return { ...before, options: optionsAfter(before?.options, itemsOf(def), isReset) };
}

function columnTuningAfter(column: ColumnSpec, command: pg.AlterTableCmd): SqlTuning {
  const { subtype, def } = command;
  const before = column.sql?.tuning;
  if (subtype === 'AT_SetStatistics') {
    const target = def === undefined ? -1 : (nodeAs(def, 'Integer')!.ival ?? 0);
    if (target < -1) throw sqlError('22023', `statistics target ${target} is too low`);
    return { ...before, statistics: Math.min(target, 10_000) };
  }
  if (subtype!.endsWith('Options')) return tuningAfter(before, command, 'column')!;
  const word = nodeAs(def, 'String')!.sval!;
  const [property, codes] =
    subtype === 'AT_SetStorage'
      ? ['storage', { plain: 'p', external: 'e', extended: 'x', main: 'm' }]
      : ['compression', { pglz: 'p', lz4: 'l', default: '' }];
  const code = new Map(Object.entries(codes)).get(word);
  if (code === undefined) throw sqlError('22023', `invalid ${property} type "${word}"`);
  const { length, displayName } = sqlColumnType(column).type;
  if (length !== -1 && word !== 'plain' && word !== 'default')
    throw sqlError(
      '0A000',
      `column data type ${displayName} does not support the ${property} ${word}`,
    );
  return { ...before, [property]: code };
}

/** Gives one index of a table a mark, and takes it from the others. */
function markIndex(
  draft: TableDraft,
  name: string | undefined,
  mark: SqlTuning,
  unmarked: SqlTuning,
): void {
  if (name !== undefined && draft.indexes.every((index) => index.name !== name))
    throw sqlError('42704', `index "${name}" for table "${draft.name}" does not exist`);
  draft.indexes = draft.indexes.map((index) => ({
    ...index,
    tuning: { ...index.tuning, ...(index.name === name ? mark : unmarked) },
  }));
}

function changeConstraint(
  draft: TableDraft,
  name: string,
  patch: Pick<ForeignKeySpec, 'deferrable' | 'isNotValid'>,
): void {
  const described = `constraint "${name}" of relation "${draft.name}"`;
  const key = draft.foreignKeys.findIndex((each) => foreignKeyName(draft.name, each) === name);
  const check = 'deferrable' in patch ? -1 : draft.checks.findIndex((each) => each.name === name);
  if (key >= 0) draft.foreignKeys[key] = { ...draft.foreignKeys[key]!, name, ...patch };
  else if (check >= 0) draft.checks[check] = { ...draft.checks[check]!, ...patch };
  else if (draft.hasConstraint(name))
    throw sqlError(
      '42809',
      `${described} is not a foreign key ${'deferrable' in patch ? '' : 'or check '}constraint`,
    );
  else throw sqlError('42704', `${described} does not exist`);
}

const refused: readonly (readonly [RegExp, string, string])[] = [
  [/RowSecurity/, 'ROW LEVEL SECURITY', 'Grant permissions on whole tables with themisdb role.'],
  [
    /Partition/,
    'ATTACH or DETACH PARTITION',
    'Rows are distributed over the shards automatically.',
  ],
  [/Inherit|Of$/, 'INHERIT or OF', 'Copy the columns with CREATE TABLE … (LIKE …).'],
  [/SetExpression/, 'SET EXPRESSION', 'Drop the column, and add it again.'],
  [/./, 'OPTIONS', 'Only foreign tables have such options.'],
];

export function changeProperty(draft: TableDraft, command: pg.AlterTableCmd): void {
  const { subtype, def, name } = command;
  const set = (patch: TableDraft['properties']): void =>
    void (draft.properties = { ...draft.properties, ...patch });
  const tuning = tuningAfter(draft.properties.tuning, command, 'table');
  if (tuning !== undefined) return set({ tuning });
  switch (subtype) {
    case 'AT_ValidateConstraint':
      return changeConstraint(draft, name!, { isNotValid: undefined });
    case 'AT_AlterConstraint': {
      const given = nodeAs(def, 'ATAlterConstraint')!;
      return changeConstraint(draft, given.conname!, { deferrable: deferrableOf(given) });
    }
    case 'AT_EnableTrigAll':
    case 'AT_DisableTrigAll':
      return set({ skipsForeignKeys: subtype === 'AT_DisableTrigAll' || undefined });
    case 'AT_ClusterOn':
    case 'AT_DropCluster':
      return markIndex(draft, name, { isClustered: true }, { isClustered: undefined });
    case 'AT_ReplicaIdentity': {
      const { identity_type: replicaIdentity, name: index } = nodeAs(def, 'ReplicaIdentityStmt')!;
      markIndex(draft, index, { replicaIdentity }, { replicaIdentity: undefined });
      return set({ tuning: { ...draft.properties.tuning, replicaIdentity } });
    }
    case 'AT_SetStatistics':
    case 'AT_SetStorage':
    case 'AT_SetCompression':
    case 'AT_SetOptions':
    case 'AT_ResetOptions':
      return draft.change(name!, {}, { tuning: columnTuningAfter(draft.column(name!), command) });
    default: {
      if (hasNoEffect(command)) return;
      if (/(Trig|Rule)$/.test(subtype!))
        throw sqlError(
          '42704',
          `${subtype!.endsWith('Rule') ? 'rule' : 'trigger'} "${name}" for table "${draft.name}" does not exist`,
        );
      const [, words, wayOut] = refused.find(([pattern]) => pattern.test(subtype!))!;
      throw unsupported(`ALTER TABLE … ${words}`, wayOut);
    }
  }
}
