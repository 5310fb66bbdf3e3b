// A simple in-memory reference model of one namespace. Each operation is applied to a copy of the model,
// and is rejected if `mustHold`, which checks all constraints by brute force, finds a violation in the
// copy.

import type { Value } from '@themisdb/base';
import type { ColumnSpec, ForeignKeySpec } from '@themisdb/catalog';

export type Row = Record<string, Value>;

export interface Table {
  kind: 'relational' | 'document' | 'edge' | 'timeseries';
  columns: ColumnSpec[];
  foreignKeys: ForeignKeySpec[];
  /** The attribute that a strict JSON Schema requires. */
  required: string | undefined;
  retentionDays: number | undefined;
  isEncrypted: boolean;
  /** The indexes that were created explicitly, by name. Each has one field and is sparse. */
  indexes: Map<string, { field: string; unique: boolean; isExpression: boolean }>;
  /** Rows by key, or points by time. Null values are left out. */
  rows: Map<string, Row>;
}

/** A deferred constraint on a column: a unique one, or a foreign key to the `id` of its own table. */
export type DeferredKind = 'unique' | 'reference';

/** A table that SQL has declared, with the primary key `id`. */
export interface SqlTable {
  /** The other columns. A default is a stored value, and the check is that an integer is not negative. */
  columns: Map<
    string,
    {
      type: string;
      default: Value;
      notNull: boolean;
      unique: boolean;
      isChecked: boolean;
      deferred: DeferredKind | null;
    }
  >;
  /** Whether a trigger gives each new row with an `id` below 10 a twin, whose `id` is higher by 10. */
  hasTrigger: boolean;
  /** The column that the table's policy reads. Such a table also has row-level security, and a grant. */
  guarded: string | null;
  isPartitioned: boolean;
  /** The stored values by `id`, without nulls. */
  rows: Map<string, Row>;
}

export interface Model {
  tables: Map<string, Table>;
  sqlTables: Map<string, SqlTable>;
  /** Each graph's edge collection and vertex collection. */
  graphs: Map<string, { edges: string; vertices: string }>;
}

/** Thrown by an operation that the model does not allow. */
class Refused extends Error {}

export function refuseUnless(isAllowed: unknown, why: string): asserts isAllowed {
  if (!isAllowed) throw new Refused(why);
}

export function emptyModel(): Model {
  return { tables: new Map(), sqlTables: new Map(), graphs: new Map() };
}

export function tableOf(model: Model, name: string): Table {
  const table = model.tables.get(name);
  refuseUnless(table, `${name} does not exist`);
  return table;
}

/** Returns the model after a change, or the reason why the change is refused. */
export function applied(
  model: Model,
  change: (copy: Model) => void,
  isCommit: boolean = true,
): Model | string {
  const copy = structuredClone(model);
  try {
    change(copy);
    mustHold(copy, isCommit);
    return copy;
  } catch (error) {
    if (error instanceof Refused) return error.message;
    throw error;
  }
}

export function violatesDeferred({ columns, rows }: SqlTable): boolean {
  return [...columns].some(([name, { deferred }]) => {
    const values = [...rows.values()].flatMap((row) =>
      name in row ? JSON.stringify(row[name]) : [],
    );
    return deferred === 'unique'
      ? new Set(values).size < values.length
      : deferred === 'reference' && !values.every((id) => rows.has(id));
  });
}

/** @throws Refused if any declared constraint is broken. Deferred ones count only at a commit. */
export function mustHold(model: Model, isCommit: boolean = true): void {
  refuseUnless(
    !isCommit || ![...model.sqlTables.values()].some(violatesDeferred),
    'a deferred constraint is violated',
  );
  for (const { columns, rows } of model.sqlTables.values())
    for (const [name, { notNull, unique, isChecked }] of columns) {
      const values = [...rows.values()].flatMap((row) =>
        name in row ? JSON.stringify(row[name]) : [],
      );
      refuseUnless(!notNull || values.length === rows.size, `${name} is null`);
      refuseUnless(!unique || new Set(values).size === values.length, `${name} is not unique`);
      refuseUnless(
        !isChecked || values.every((value) => Number(value) >= 0),
        `${name} is negative`,
      );
    }
  for (const [name, table] of model.tables) {
    const rows = [...table.rows.values()];
    if (table.kind === 'relational') mustFitColumns(name, table);
    for (const field of uniqueFields(table)) {
      const values = rows.flatMap((row) => row[field] ?? []);
      refuseUnless(new Set(values).size === values.length, `${name}.${field} is not unique`);
    }
    const { required } = table;
    if (required !== undefined)
      refuseUnless(
        rows.every((row) => required in row),
        `${name} requires ${required}`,
      );
    for (const key of table.foreignKeys) mustRefer(model, table, key);
  }
}

function mustFitColumns(name: string, { columns, rows, indexes, foreignKeys }: Table): void {
  const names = new Set(columns.map((column) => column.name));
  refuseUnless(names.size === columns.length && names.size > 0, `${name} has bad column names`);
  const used = [
    ...[...rows.values()].flatMap((row) => Object.keys(row)),
    ...[...indexes.values()].map(({ field }) => field),
    ...foreignKeys.map(({ column }) => column),
  ];
  for (const each of used) refuseUnless(names.has(each), `${name} has no column ${each}`);
  for (const column of columns) {
    const values = [...rows.values()].map((row) => row[column.name]);
    refuseUnless(!column.notNull || !values.includes(undefined), `${column.name} is null`);
    const fits = (value: Value | undefined): boolean =>
      value === undefined || storedAs(value, column) === value;
    refuseUnless([...values, column.default].every(fits), `${column.name} has another type`);
  }
}

/** Converts a value to a column's new type. Returns undefined if it cannot be converted. */
export function storedAs(value: Value, { type, precision }: ColumnSpec): Value | undefined {
  if (type === 'string') return String(value);
  if (type === 'bytes')
    return typeof value === 'string' && /^0[a-d]$/.test(value) ? value : undefined;
  const number = Number(value);
  if (Number.isNaN(number) || (type === 'int' && !Number.isInteger(number))) return undefined;
  return precision === 20 ? number.toFixed(2) : number;
}

function uniqueFields({ columns, indexes }: Table, orExpressions = true): string[] {
  return [
    ...columns.flatMap(({ name, unique }) => (unique ? [name] : [])),
    ...[...indexes.values()].flatMap(({ field, unique, isExpression }) =>
      unique && (orExpressions || !isExpression) ? [field] : [],
    ),
  ];
}

function mustRefer(
  model: Model,
  from: Table,
  { column, references, onDelete }: ForeignKeySpec,
): void {
  const to = tableOf(model, references.collection);
  const { column: target } = references;
  refuseUnless(to.kind !== 'timeseries', 'series expire');
  refuseUnless(
    target === undefined || uniqueFields(to, false).includes(target),
    `${target} is not unique`,
  );
  const isNotNull = from.columns.find(({ name }) => name === column)?.notNull;
  refuseUnless(onDelete !== 'set null' || !isNotNull, `${column} cannot be set to null`);
  const known = [...to.rows].map(([key, row]) => (target === undefined ? key : row[target]));
  for (const { [column]: value } of from.rows.values())
    refuseUnless(
      value === undefined ||
        known.some((each) => refersTo([from, column, value], [to, target, each])),
      `${column} refers to nothing`,
    );
}

type Cell = readonly [table: Table, column: string | undefined, value: Value | undefined];

/** Two decimals are compared as numbers, because their stored form depends on the precision. */
function refersTo(from: Cell, to: Cell): boolean {
  const isDecimal = ([{ columns }, column]: Cell): boolean =>
    columns.some(({ name, type }) => name === column && type === 'decimal');
  return isDecimal(from) && isDecimal(to) ? Number(from[2]) === Number(to[2]) : from[2] === to[2];
}

/** Returns the foreign keys that refer to a table, each with its own table. */
export function referencesTo(model: Model, name: string): [string, Table, ForeignKeySpec][] {
  return [...model.tables].flatMap(([from, table]) =>
    table.foreignKeys
      .filter(({ references }) => references.collection === name)
      .map((key): [string, Table, ForeignKeySpec] => [from, table, key]),
  );
}

/** Removes a row, and follows the `onDelete` actions of the rows that refer to it. */
export function removeRow(model: Model, name: string, key: string): void {
  const { rows } = tableOf(model, name);
  const removed = rows.get(key);
  if (removed === undefined) return;
  rows.delete(key);
  for (const [from, table, { column, references, onDelete }] of referencesTo(model, name)) {
    const value = references.column === undefined ? key : removed[references.column];
    for (const [childKey, child] of table.rows) {
      if (
        value === undefined ||
        !refersTo([table, column, child[column]], [tableOf(model, name), references.column, value])
      )
        continue;
      if (onDelete === 'cascade') removeRow(model, from, childKey);
      else if (onDelete === 'set null') delete child[column];
      else throw new Refused(`${from} still refers to it`);
    }
  }
}
