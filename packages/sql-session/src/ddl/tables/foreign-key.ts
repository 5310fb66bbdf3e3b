import {
  isTemporary,
  encryptionOf,
  objectKindOf,
  type CollectionInfo,
  type ColumnSpec,
  type ForeignKeySpec,
  type ReferentialAction,
} from '@themisdb/catalog';
import { sqlColumnType } from '@themisdb/models';
import { declaredColumn, mustRelation, schemasFor, sqlTree, tableColumns } from '@themisdb/planner';
import { formatType, sqlError, types, unsupported, type pg } from '@themisdb/sql';
import { findColumn, isUniqueOn } from '@themisdb/storage';
import type { TableDraft } from './table-draft.ts';
import { deferrableOf } from './constraint-attributes.ts';

const { namesOf } = sqlTree;

const actions: Readonly<Record<string, ReferentialAction>> = {
  r: 'restrict',
  c: 'cascade',
  n: 'set null',
  d: 'set default',
};

/** Whether a name will mean the table of a draft, which may not exist yet. */
function isOwnName(
  { ddl, schema, name }: TableDraft,
  { schemaname, relname }: pg.RangeVar,
): boolean {
  if (relname !== name) return false;
  if (schemaname === undefined && isTemporary(schema)) return true;
  const first = schemasFor(schemaname, ddl.schema).find(
    (each) => each === schema || ddl.relations.named({ schema: each, name }),
  );
  return first === schema;
}

export function foreignKeysDisabled(): Error {
  return sqlError('55000', 'cannot add a foreign key while those of either table are disabled', {
    hint: 'Run ALTER TABLE … ENABLE TRIGGER ALL first.',
  });
}

/** Checks a foreign key of a draft. `own` is the final definition of the draft, to which the key can refer. */
export function foreignKeyOf(
  draft: TableDraft,
  constraint: pg.Constraint,
  columns: readonly string[],
  own: Pick<CollectionInfo, 'sql' | 'columns' | 'indexes'>,
): ForeignKeySpec {
  const { pktable, pk_attrs, fk_matchtype, fk_upd_action, fk_del_action, fk_del_set_cols } =
    constraint;
  const invalid = (message: string): Error => sqlError('42830', message);
  const other = isOwnName(draft, pktable!) ? undefined : mustRelation(pktable!, draft.ddl.schema);
  if (other !== undefined && isTemporary(other.name) !== isTemporary(draft.schema)) {
    const kind = isTemporary(draft.schema) ? 'temporary' : 'permanent';
    throw sqlError('42P16', `constraints on ${kind} tables may reference only ${kind} tables`);
  }
  const mustBeGranted = (attributes: readonly string[]): void => {
    const { privileges, caller } = draft.ddl.session;
    if (
      other !== undefined &&
      !privileges.has(caller.principal, other, 'x') &&
      !privileges.hasOnColumns(caller.principal, other, 'x', attributes)
    )
      throw sqlError('42501', `permission denied for table ${pktable!.relname}`, {
        hint: 'A foreign key needs the privilege REFERENCES on the table or on the referenced columns.',
      });
  };
  mustBeGranted([]);
  if (draft.properties.skipsForeignKeys === true || other?.sql?.skipsForeignKeys === true)
    throw foreignKeysDisabled();
  const target = other ?? own;
  if (target.sql?.partitioning !== undefined)
    throw unsupported(
      'a foreign key to a partitioned table',
      'Refer to a partition, or to a table without partitions.',
    );
  const targetName = pktable!.relname!;
  if (other !== undefined && (objectKindOf(other) !== 'table' || other.model === 'timeseries'))
    throw sqlError('42809', `referenced relation "${targetName}" is not a table`);
  const available = other ? tableColumns(other) : draft.columns.map(declaredColumn);
  const attributeOf = (column: string): string =>
    available.find(({ name }) => name === column)?.attribute ?? column;
  const hasKey = available.some(
    ({ attribute, isHidden }) => attribute === '_key' && isHidden !== true,
  );
  const referenced = pk_attrs
    ? namesOf(pk_attrs).map(attributeOf)
    : (target.sql?.primaryKey?.columns ?? (hasKey ? ['_key'] : undefined));
  const isDeferrable = target.sql?.indexes?.some(
    ({ deferrable, constraint: kind, keys }) =>
      deferrable &&
      (referenced === undefined
        ? kind === 'primary'
        : keys.every(({ column }) => referenced.includes(attributeOf(column!)))),
  );
  if (isDeferrable === true && !(referenced && isUniqueOn(target, referenced)))
    throw sqlError(
      '55000',
      `cannot use a deferrable unique constraint for referenced table "${targetName}"`,
    );
  if (referenced !== undefined && new Set(referenced).size < referenced.length)
    throw invalid('foreign key referenced-columns list must not contain duplicates');
  if (referenced === undefined)
    throw sqlError('42704', `there is no primary key for referenced table "${targetName}"`);
  mustBeGranted(referenced);
  if (referenced.length !== columns.length)
    throw invalid('number of referencing and referenced columns for foreign key disagree');
  const deleteSets =
    fk_del_set_cols &&
    [...new Set(namesOf(fk_del_set_cols))].map((column) => {
      draft.column(column);
      if (columns.includes(column)) return columns.indexOf(column);
      throw sqlError(
        '42P10',
        `column "${column}" referenced in ON DELETE SET action must be part of foreign key`,
      );
    });
  const name = draft.constraintName(constraint, columns, 'fkey');
  for (const [i, column] of columns.entries()) {
    const from = findColumn(draft.columns, column);
    const to = available.find((each) => each.attribute === referenced[i]);
    if (!from || !to)
      throw sqlError(
        '42703',
        `column "${from ? referenced[i] : column}" referenced in foreign key constraint does not exist`,
      );
    mustBeComparable(name, from, to);
    const event = /[cnd]/.test(fk_upd_action!) ? 'UPDATE' : /[nd]/.test(fk_del_action!) && 'DELETE';
    if (from.generated !== undefined && event !== false)
      throw sqlError(
        '42601',
        `invalid ON ${event} action for foreign key constraint containing generated column`,
      );
  }
  if (referenced.join() !== '_key' && !isUniqueOn(target, referenced))
    throw invalid(
      `there is no unique constraint matching given keys for referenced table "${targetName}"`,
    );
  if (referenced.some((each) => encryptionOf(other ?? draft, each)))
    throw unsupported('a foreign key to an encrypted column', 'Refer to the primary key.');
  const [first, ...more] = columns.map((column, i) => ({
    column: draft.column(column).name,
    references: referenced[i]!,
  }));
  return {
    name,
    column: first!.column,
    references: {
      collection: other?.name ?? draft.ddl.storageNames(draft).name,
      column: first!.references,
    },
    ...(more.length > 0 && { moreColumns: more }),
    ...(fk_matchtype === 'f' && { isMatchFull: true }),
    ...(more.length > 0 && deleteSets && { deleteSets }),
    deferrable: deferrableOf(constraint),
    isNotValid: draft.old && constraint.skip_validation,
    onUpdate: actions[fk_upd_action!],
    onDelete: actions[fk_del_action!],
  };
}

/** A foreign key converts values only within a family of types. @throws 42804 */
export function mustBeComparable(
  constraint: string,
  from: ColumnSpec,
  to: sqlTree.ModifiedType & { readonly name: string },
): void {
  const own = sqlColumnType(from);
  const family = ({ type }: sqlTree.ModifiedType): string =>
    /^int\d$/.test(type.name)
      ? 'integer'
      : type.enum !== undefined
        ? String(type.oid)
        : type === types.varchar || type === types.bpchar
          ? 'text'
          : type.name;
  if (family(own) === family(to)) return;
  const detail = `Key columns "${from.name}" and "${to.name}" are of incompatible types: ${formatType(own.type, own.typmod)} and ${formatType(to.type, to.typmod)}.`;
  throw sqlError('42804', `foreign key constraint "${constraint}" cannot be implemented`, {
    detail,
  });
}
