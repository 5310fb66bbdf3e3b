import { withDigits, type Awaitable, type Value, type ValueObject } from '@themisdb/base';
import { convertValue, mustHaveColumn, tryStored } from '@themisdb/models';
import { columnTypeText, isWideDecimal, themisError } from '@themisdb/protocol';
import { checkRowExpression, renameAttributes } from '@themisdb/planner';
import {
  columnIndexes,
  neededIndexes,
  slotsMax,
  withRenamedTarget,
  type WriteOrigin,
} from '@themisdb/storage';
import {
  type CollectionInfo,
  type CollectionSpec,
  type ColumnSpec,
  declaredFields,
  encryptionOf,
  type EncryptionSpec,
  type IndexInfo,
  type IndexSpec,
  isCompiled,
  isDeepEqual,
  parseAttributePath,
  type SchemaSpec,
  shownNameOf,
  type SqlDefinition,
} from '@themisdb/catalog';
import { encryptedIndex } from '../encryption/encrypted-index.ts';
import { attributesOfField } from '../lookup/check-expressions.ts';
import { indexSpecOf, specOf } from './declarations.ts';
import { encryptionAfter, withEncrypted } from './encryption-change.ts';

/**
 * Changes to a collection. An omitted property is left unchanged, and null removes it. Columns are dropped,
 * renamed, replaced, altered and added in that order, so the later steps refer to columns by their new
 * names.
 */
export interface CollectionChange {
  readonly name?: string | undefined;
  readonly dropColumns?: readonly string[] | undefined;
  /** Maps old column names to new ones. */
  readonly renameColumns?: Readonly<Record<string, string>> | undefined;
  /** Replaces all columns. Those that are missing from the list are dropped. */
  readonly columns?: CollectionSpec['columns'];
  /** The properties to change in each named column. */
  readonly alterColumns?: readonly ColumnChange[] | undefined;
  readonly addColumns?: CollectionSpec['columns'];
  /** Replaces all foreign keys. */
  readonly foreignKeys?: CollectionSpec['foreignKeys'];
  readonly addForeignKeys?: CollectionSpec['foreignKeys'];
  readonly schema?: SchemaSpec | null | undefined;
  readonly retention?: string | null | undefined;
  /** The attributes that the server is to encrypt, beside those that it does already, by their new names. */
  readonly encryption?: Pick<EncryptionSpec, 'fields' | 'keys'> | undefined;
  /** Set if the change comes from SQL. */
  readonly sql?: SqlChange | undefined;
}

/** Computes the new value of a column from the old row. */
export interface Conversion {
  /** The columns of the old row that `compute` needs. */
  readonly reads: readonly string[];
  /** Whether it is known to give a row the same value each time. */
  readonly isStable?: boolean | undefined;
  compute(row: ValueObject): Awaitable<Value>;
}

export interface SqlChange {
  readonly definition: SqlDefinition;
  /** The columns that get other values although their stored type stays. `_key` stands for a new primary key. */
  readonly changedColumns?: readonly string[];
  /** By the name of the column. */
  readonly conversions?: ReadonlyMap<string, Conversion>;
  /** The value of the existing rows in new columns, if it is not the column's default. */
  readonly missingValues?: ReadonlyMap<string, Value>;
  /** The session for which the checks are evaluated. */
  readonly origin?: WriteOrigin;
  /** For a table that has none yet. */
  readonly shardKey?: string | undefined;
  /** Indexes that the table gains, beside those of its definition. */
  readonly addIndexes?: readonly IndexSpec[] | undefined;
  /** See `Migration`. */
  readonly isValidation?: boolean | undefined;
}

type Removable = 'precision' | 'scale' | 'defaultExpression' | 'generated';

/** The properties to change in a column. A new type also replaces the precision and the scale. */
export type ColumnChange = Pick<ColumnSpec, 'name'> &
  Partial<Omit<ColumnSpec, Removable>> & { readonly [Name in Removable]?: ColumnSpec[Name] | null };

/** The outcome of a change. */
export interface ChangePlan {
  readonly spec: CollectionSpec;
  readonly indexes: readonly IndexSpec[];
  /** See `Migration`. */
  readonly keptIndexes: ReadonlyMap<number, IndexSpec>;
  /** The value of the existing rows in each new column, unless it has to be computed for each row. */
  readonly missingValues: ReadonlyMap<string, Value>;
  /** Maps the old name of each remaining column to its new name. */
  readonly kept: ReadonlyMap<string, string>;
  /** The old names of the columns whose values may be different or gone afterwards. */
  readonly changed: ReadonlySet<string>;
  /** Whether the change requires rewriting the stored rows. */
  readonly rewrites: boolean;
  readonly getsShardKey: boolean;
  /** Whether it encrypts further attributes, or changes how some can be searched. */
  readonly encrypts: boolean;
  /** Whether a row can have another `_key` afterwards. */
  readonly changesKeys: boolean;
  /** The generated columns of SQL keep their values, which can stem from other settings or an earlier function. */
  readonly keptGenerated: ReadonlySet<string>;
  readonly conversions: SqlChange['conversions'];
}

/** Whether a change must be translated to ALTER TABLE, because the definition in SQL has to follow it. */
export function needsSql(old: CollectionInfo, change: CollectionChange): boolean {
  const { schema: _schema, sql, ...others } = change;
  return (
    old.sql !== undefined &&
    sql === undefined &&
    Object.values(others).some((each) => each !== undefined)
  );
}

/** Applies a change to a definition. @throws UNKNOWN_COLUMN, INVALID_FIELD */
export function planChange(old: CollectionInfo, change: CollectionChange): ChangePlan {
  const { name = old.name, schema = old.schema, retention = old.retention } = change;
  const { sql } = change;
  if (needsSql(old, change))
    throw invalid(`${shownNameOf(old)} was defined in SQL; change it with ALTER TABLE`);
  const { columns, kept } = columnsAfter(old, change);
  const isDropped = (column: string): boolean =>
    !kept.has(column) && old.columns?.some((each) => each.name === column) === true;
  const renamed = (column: string): string => kept.get(column) ?? column;
  const keptKeys = old.foreignKeys
    ?.filter(({ column }) => !isDropped(column))
    .map((key) => withRenamedTarget({ ...key, column: renamed(key.column) }, old.name, name, kept));
  const { foreignKeys = keptKeys, addForeignKeys } = change;
  const keptEncryption = old.encryption && encryptionAfter(old.encryption, isDropped, renamed);
  const encryption = withEncrypted(keptEncryption, change.encryption);
  const encrypts = !isDeepEqual(encryption?.fields, keptEncryption?.fields);
  const spec: CollectionSpec = {
    ...specOf(old),
    name,
    columns,
    foreignKeys:
      addForeignKeys === undefined ? foreignKeys : [...(foreignKeys ?? []), ...addForeignKeys],
    schema: schema ?? undefined,
    retention: retention ?? undefined,
    sql: sql?.definition ?? old.sql,
    shardKey: old.shardKey === undefined ? sql?.shardKey : renamed(old.shardKey),
    encryption,
  };
  const getsShardKey = old.shardKey === undefined && spec.shardKey !== undefined;
  const { conversions, addIndexes = [] } = sql ?? {};
  const alsoChanged = [...(sql?.changedColumns ?? []), ...(getsShardKey ? ['_key'] : [])];
  const changed = new Set([...changedColumns(old, spec, kept), ...alsoChanged]);
  const keptNames = new Set(kept.values());
  const added = (columns ?? []).filter((column) => !keptNames.has(column.name));
  const missingValues = missingValuesOf(added, sql?.missingValues);
  const rewrites =
    encrypts ||
    // Data keys and ciphertexts are bound to the name of their collection.
    (name !== old.name && old.encryption !== undefined) ||
    alsoChanged.length + (conversions?.size ?? 0) > 0 ||
    missingValues.size < added.length ||
    changesRows(old, { kept, changed, missingValues });
  mustBeChangeable(old, spec, kept);
  const keptIndexes = new Map(
    old.indexes
      .filter(
        ({ fields, storedValues }) =>
          ![...fields, ...storedValues].flatMap(attributesOfField).some(isDropped),
      )
      .map((index) => [index.id, withRenamedColumns(index, renamed)]),
  );
  const implied = columnIndexes(old);
  const isImplied = (index: IndexInfo): boolean =>
    implied.some(
      (each) =>
        (each.name === index.name || old.sql !== undefined) &&
        each.unique === (index.unique || undefined) &&
        each.fields.join() === index.fields.join(),
    );
  const indexes = old.indexes.flatMap((index) =>
    isImplied(index) || !keptIndexes.has(index.id)
      ? []
      : encrypts
        ? encryptedIndex(
            spec,
            withRenamedColumns({ ...index, fields: declaredFields(old, index) }, renamed),
          )
        : keptIndexes.get(index.id)!,
  );
  const wanted = neededIndexes(spec);
  // An implied index is named after its column.
  for (const index of old.sql === undefined ? old.indexes.filter(isImplied) : []) {
    const { fields } = keptIndexes.get(index.id) ?? {};
    const successor = wanted.find(
      (each) =>
        each.unique === (index.unique || undefined) && each.fields.join() === fields?.join(),
    );
    if (successor !== undefined) keptIndexes.set(index.id, successor);
  }
  return {
    spec,
    indexes: [...indexes, ...wanted, ...addIndexes],
    keptIndexes,
    missingValues,
    kept,
    changed,
    rewrites,
    getsShardKey,
    encrypts,
    changesKeys: ['_key', ...(old.sql?.primaryKey?.columns ?? [])].some(
      (name) => changed.has(name) || conversions?.has(renamed(name)) === true,
    ),
    keptGenerated: new Set(
      old.columns
        ?.filter((column) => column.generated !== undefined && column.sql?.expression !== undefined)
        .flatMap(({ name }) => kept.get(name) ?? []),
    ),
    conversions,
  };
}

function withRenamedColumns(index: IndexInfo, renamed: (column: string) => string): IndexSpec {
  const inNewNames = (path: string): string => {
    const [column] = parseAttributePath(path).steps;
    if (column !== undefined) return path.replace(column, () => renamed(column));
    if (path.endsWith('[*]')) return `${inNewNames(path.slice(0, -3))}[*]`;
    const text = renameAttributes(path, renamed);
    return text === path || isCompiled(text) || /^\w+\([^()]*\)$/.test(text) ? text : `(${text})`;
  };
  return {
    ...indexSpecOf(index),
    fields: index.fields.map(inNewNames),
    storedValues: index.storedValues.map(inNewNames),
  };
}

function missingValuesOf(
  added: readonly ColumnSpec[],
  given: SqlChange['missingValues'],
): Map<string, Value> {
  const values = new Map<string, Value>();
  for (const column of added) {
    const isGiven = given?.has(column.name) === true;
    if (!isGiven && (column.defaultExpression ?? column.generated) !== undefined) continue;
    const value = tryStored((isGiven ? given.get(column.name) : column.default) ?? null, column);
    if (value !== undefined) values.set(column.name, value);
  }
  return values;
}

/** Whether a column's type accepts every value of the type that it had, and stores and indexes it in the same form. */
export function keepsStoredValues(before: ColumnSpec, after: ColumnSpec): boolean {
  if (columnTypeText(before) === columnTypeText(after)) return true;
  return (
    before.type === after.type &&
    after.precision! >= before.precision! &&
    (before.scale ?? 0) === (after.scale ?? 0) &&
    isWideDecimal(before) === isWideDecimal(after)
  );
}

function columnsAfter(
  old: CollectionInfo,
  change: CollectionChange,
): Pick<ChangePlan, 'kept'> & Pick<CollectionSpec, 'columns'> {
  const { dropColumns = [], renameColumns = {}, alterColumns = [], addColumns = [] } = change;
  const renames = new Map(Object.entries(renameColumns));
  if (old.columns === undefined) {
    if (dropColumns.length + renames.size + alterColumns.length + addColumns.length > 0)
      throw invalid(
        old.model === 'relational'
          ? `${shownNameOf(old)} has no columns yet: declare all of them with "columns"`
          : `${shownNameOf(old)} has the model ${old.model}, and only relational collections have columns`,
      );
    return { columns: change.columns, kept: new Map() };
  }
  for (const name of [...dropColumns, ...renames.keys()]) mustBeColumn(old, name);
  const remaining = old.columns.filter(({ name }) => !dropColumns.includes(name));
  for (const { name, generated } of change.columns === undefined ? remaining : []) {
    const isChanged = alterColumns.some((each) => each.name === (renames.get(name) ?? name));
    if (generated === undefined || isChanged) continue;
    const source = checkRowExpression(generated, 'generated column').find((each) =>
      dropColumns.includes(each),
    );
    if (source !== undefined)
      throw invalid(
        `column ${source} cannot be dropped, because ${name} is generated from it; drop ${name} too, or change its expression`,
      );
  }
  const names = remaining.map(({ name }) => [name, renames.get(name) ?? name] as const);
  if (new Set(names.map(([, name]) => name)).size < names.length)
    throw invalid('renameColumns gives two columns the same name');
  const listed =
    change.columns ??
    remaining.map((column, n) => ({
      ...column,
      name: names[n]![1],
      ...(column.generated !== undefined && {
        generated: renameAttributes(column.generated, (name) => renames.get(name) ?? name),
      }),
    }));
  for (const { name } of alterColumns) mustBeColumn({ name: old.name, columns: listed }, name);
  const altered = listed.map((column) =>
    alterColumns.filter(({ name }) => name === column.name).reduce(alterColumn, column),
  );
  const kept = new Map(names.filter(([, name]) => listed.some((column) => column.name === name)));
  return { columns: [...altered, ...addColumns], kept };
}

function alterColumn(before: ColumnSpec, change: ColumnChange): ColumnSpec {
  const patch = Object.entries(change).filter(([, value]) => value !== undefined);
  const isDefaultReplaced = patch.some(([name, value]) =>
    name === 'generated' ? value !== null : name.startsWith('default'),
  );
  const properties = Object.entries({
    ...before,
    ...(change.type !== undefined && { precision: null, scale: null }),
    ...(isDefaultReplaced && { default: null, defaultExpression: null }),
    ...Object.fromEntries(patch),
  }).filter(([, value]) => value !== null);
  const after = Object.fromEntries(properties) as unknown as ColumnSpec;
  if (after.default === undefined || isDefaultReplaced) return after;
  return { ...after, default: convertValue(after.default, after) };
}

function mustBeColumn(collection: Pick<CollectionInfo, 'name' | 'columns'>, name: string): void {
  mustHaveColumn(collection, name);
  if (name.startsWith('_') && !collection.columns?.some((column) => column.name === name))
    throw invalid(`${name} is a system attribute and cannot be changed`);
}

/**
 * Returns the columns whose values may change. These include a generated column if its expression or one
 * of its source columns changes.
 */
function changedColumns(
  old: CollectionInfo,
  { columns = [] }: CollectionSpec,
  kept: ChangePlan['kept'],
): Set<string> {
  // When a collection gets columns for the first time, all existing values must be normalized.
  if (old.columns === undefined) return new Set(columns.map(({ name }) => name));
  const byName = new Map(columns.map((column) => [column.name, column]));
  const after = ({ name }: ColumnSpec): ColumnSpec | undefined => byName.get(kept.get(name) ?? '');
  const changed = new Set<string>();
  for (const before of old.columns) {
    const column = after(before);
    if (column === undefined || !keepsStoredValues(before, column)) changed.add(before.name);
  }
  for (const before of old.columns) {
    const generated = after(before)?.generated;
    if (generated === undefined) continue;
    const isSame =
      before.generated !== undefined &&
      // SQL cannot change the expression, and keeps the values when one of its functions is replaced.
      (before.sql?.expression !== undefined ||
        generated === renameAttributes(before.generated, (name) => kept.get(name) ?? name)) &&
      !checkRowExpression(before.generated, 'generated column').some((name) => changed.has(name));
    if (!isSame) changed.add(before.name);
  }
  return changed;
}

/** Whether a change of columns needs more than a new `RowLayout`. */
function changesRows(
  old: CollectionInfo,
  { kept, changed, missingValues }: Pick<ChangePlan, 'kept' | 'changed' | 'missingValues'>,
): boolean {
  // Rows that were written without columns have never been checked or normalized.
  if (old.layout === undefined) return changed.size > 0;
  // A ciphertext is bound to the name of its attribute, and system attributes identify the row.
  const isBound = (name: string): boolean =>
    ['_key', '_from', '_to'].includes(name) || encryptionOf(old, name) !== undefined;
  return (
    old.layout.slots.length + missingValues.size > slotsMax ||
    [...changed].some((name) => kept.has(name) || isBound(name)) ||
    [...kept].some(([from, to]) => from !== to && (isBound(from) || isBound(to))) ||
    // The catalog is JSON, and would lose hidden digits.
    [...missingValues.values()].some((value) => withDigits(value, 'shown') !== value) ||
    [...missingValues].some(([name, value]) => value !== null && isBound(name))
  );
}

function mustBeChangeable(
  old: CollectionInfo,
  spec: CollectionSpec,
  kept: ChangePlan['kept'],
): void {
  const [before, after] = [old, spec].map(({ columns, shardKey }) =>
    columns?.find(({ name }) => name === shardKey),
  );
  if (before !== undefined && (!kept.has(before.name) || before.type !== after?.type))
    throw invalid(
      `column ${before.name} is the shard key of ${shownNameOf(old)}, so it cannot be dropped or retyped`,
    );
  for (const { name, type } of old.columns ?? []) {
    const to = spec.columns?.find((column) => column.name === kept.get(name))?.type ?? type;
    if (type === 'bytes' && spec.sql === undefined && !['bytes', 'string', 'json'].includes(to))
      throw invalid(`column ${name} holds bytes, which cannot become ${to}, only a string`);
  }
  if (old.encryption?.keys !== 'client') return;
  const isMoved = [...kept].some(
    ([from, to]) => from !== to && encryptionOf(old, from) !== undefined,
  );
  if (spec.name !== old.name || isMoved)
    throw invalid(
      `clients have encrypted attributes of ${shownNameOf(old)} under their present names; copy the entities through a client that has the keys`,
    );
}

function invalid(message: string): Error {
  return themisError('INVALID_FIELD', { message });
}
