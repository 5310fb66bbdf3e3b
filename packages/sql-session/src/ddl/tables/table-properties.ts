import { sqlTree } from '@themisdb/planner';
import { sqlError, unsupported, type pg } from '@themisdb/sql';
import type { ForeignKeySpec, SqlTuning } from '@themisdb/catalog';
import { mustBeDefaultStorage } from './options.ts';
import type { TableDraft } from './table-draft.ts';
import { deferrableOf } from './constraint-attributes.ts';
import { foreignKeyName } from '../../system-catalog/names/relations.ts';
import { columnTuningAfter, tuningAfter } from './tuning.ts';

// The commands of ALTER TABLE that change neither the columns nor the set of constraints.

const { nodeAs } = sqlTree;

/** Whether a command changes nothing in the definition. `alterTable` applies those about access itself. */
export function hasNoEffect({ subtype, name }: pg.AlterTableCmd): boolean {
  if (subtype === 'AT_SetTableSpace') mustBeDefaultStorage(name);
  if (subtype === 'AT_SetAccessMethod') mustBeDefaultStorage(undefined, name);
  return /^AT_(ChangeOwner|\w+RowSecurity|\w+Trig(User)?|DropOids|SetTableSpace|SetAccessMethod)$/.test(
    subtype!,
  );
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
  [/Inherit|Of$/, 'INHERIT or OF', 'Copy the columns with CREATE TABLE … (LIKE …).'],
  [/SetExpression/, 'SET EXPRESSION', 'Drop the column, and add it again.'],
  [/./, 'OPTIONS', 'Only foreign tables have such options.'],
];

export function changeProperty(draft: TableDraft, command: pg.AlterTableCmd): void {
  const { subtype, def, name } = command;
  const set = (patch: Pick<TableDraft['properties'], 'tuning' | 'skipsForeignKeys'>): void =>
    void (draft.properties = { ...draft.properties, ...patch });
  const tuning = tuningAfter(draft.properties.tuning, command, 'table');
  if (tuning !== undefined) return set({ tuning });
  switch (subtype) {
    case 'AT_ValidateConstraint':
      return changeConstraint(draft, name!, { isNotValid: undefined });
    case 'AT_AlterConstraint': {
      const given = nodeAs(def, 'ATAlterConstraint')!;
      if (given.alterEnforceability === true || given.alterInheritability === true)
        throw unsupported(
          'ALTER CONSTRAINT with ENFORCED or INHERIT',
          'Drop the constraint instead.',
        );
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
      if (subtype!.endsWith('Rule'))
        throw sqlError('42704', `rule "${name}" for table "${draft.name}" does not exist`);
      const [, words, wayOut] = refused.find(([pattern]) => pattern.test(subtype!))!;
      throw unsupported(`ALTER TABLE … ${words}`, wayOut);
    }
  }
}
