import {
  attribute,
  equalValues,
  isArray,
  makeObject,
  suggest,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import { attributeOfColumn, columnTypeText, themisError, type ErrorCode } from '@themisdb/protocol';
import {
  shownNameOf,
  encryptionOf,
  ownColumnsIn,
  type CollectionInfo,
  type ColumnSpec,
  writtenText,
} from '@themisdb/catalog';
import { unsupported } from '@themisdb/sql';
import type { Rule } from '@themisdb/storage';
import type {
  CompileRowExpression,
  EvaluateRow,
  RowExpenses,
} from '../contract/row-expressions.ts';
import { columnTypes, tryStored, holdsNul } from './column-types.ts';
import { convertValue } from './convert-value.ts';
import { sqlRules, duplicateKey } from './sql-rules.ts';
import { valueInKey, isAwaited } from './awaited-defaults.ts';
import { encodingOf, overwrittenJson } from './external-values.ts';

const systemAttributes = ['_key', '_id', '_rev', '_urn', '_from', '_to'];

/**
 * The rules of a collection with declared columns. Writes with unknown attributes, wrong types or nulls
 * in NOT NULL columns are refused, and missing values get their defaults. Values are never cast: "12"
 * is not a number.
 */
export function columnRules(
  collection: CollectionInfo,
  columns: readonly ColumnSpec[],
  compile: CompileRowExpression,
): Rule[] {
  const known = new Set([...systemAttributes, ...columns.map((column) => column.name)]);
  // A traversal derives `_from` and `_to` from two foreign keys, so they are not stored when its edge is written back.
  const kept =
    collection.type !== 'edge' && collection.foreignKeys?.length === 2
      ? systemAttributes.slice(0, -2)
      : systemAttributes;
  const computed = new Map<ColumnSpec, EvaluateRow>();
  for (const column of columns) {
    const text = column.generated ?? column.defaultExpression;
    const evaluate = text === undefined ? undefined : compile(text, columns);
    if (evaluate !== undefined)
      computed.set(
        column,
        column.sql ? evaluate : (...args) => convertValue(evaluate(...args), column),
      );
  }
  const generated = columns.filter((column) => column.generated !== undefined);
  const byName = new Map(columns.map((column) => [column.name, column]));
  const storedColumns = (some: ValueObject, before: ValueObject | undefined): ValueObject => {
    const row = makeObject();
    for (const name in some) {
      const value = some[name]!;
      row[name] = Object.is(value, before?.[name])
        ? value
        : stored(collection, byName.get(name)!, value);
    }
    return row;
  };
  const declared: Rule = {
    kind: 'columns',
    duplicate: ({ name, keys }, row) =>
      duplicateKey(
        collection,
        name,
        keys.map(({ column }) => column),
        row,
      ),
    prepare(document, context) {
      if (context.isPartial === true) return storedColumns(document, context.before);
      const { operation, before, origin } = context;
      for (const name in document)
        if (!known.has(name)) throw unknownColumn(collection, columns, name);
      // The row has all declared columns, in declared order after the system attributes.
      const row = makeObject();
      const spent: RowExpenses = { units: 0, bytes: 0 };
      for (let i = 0; i < kept.length; i++) {
        const name = kept[i]!;
        if (Object.hasOwn(document, name)) row[name] = document[name]!;
      }
      for (let i = 0; i < columns.length; i++) {
        const column = columns[i]!;
        const { name } = column;
        // A row written before the column was added has null in it. An update must not replace that
        // null with the default.
        const isOlder = operation === 'update' && !Object.hasOwn(before!, name);
        if (column.generated !== undefined) row[name] = null;
        else if (Object.hasOwn(document, name) || isOlder) {
          let value = attribute(document, name);
          if (before !== undefined && context.isTyped !== true && encodingOf(column) === 'json')
            value = overwrittenJson(attribute(before, name), value);
          row[name] = stored(collection, column, value);
        } else if (isAwaited(column)) {
          // A replaced row keeps its value.
          const value =
            before === undefined
              ? valueInKey(collection, column, document)
              : attribute(before, name);
          if (value === undefined) throw sessionDefault(collection, column);
          row[name] = value;
        } else
          row[name] = stored(
            collection,
            column,
            column.default ?? computed.get(column)?.(null, spent, origin) ?? null,
          );
      }
      return row;
    },
  };
  const causes = generated.map((column) => causesOfGeneration(collection, column));
  const isKept = (i: number, assigned: readonly string[] | undefined): boolean =>
    assigned !== undefined && causes[i]?.some((name) => assigned.includes(name)) === false;
  const generation: Rule = {
    kind: 'generated columns',
    // In PostgreSQL, the plan decides whether a moved row keeps its values.
    mustBeMovable(row, { before, assigned, origin }) {
      const spent: RowExpenses = { units: 0, bytes: 0 };
      for (const [i, column] of generated.entries()) {
        if (!isKept(i, assigned)) continue;
        const value = stored(collection, column, computed.get(column)!(row, spent, origin));
        if (!equalValues(value, attribute(before, column.name)))
          throw unsupported(
            `moving a row whose generated column "${column.name}" differs from its expression to another partition`,
            'Also set an input of that column, as in SET a = a, or delete the row and insert it again.',
          );
      }
    },
    prepare(completed, { before, assigned, origin }, document) {
      const row = completed as Record<string, Value>;
      const spent: RowExpenses = { units: 0, bytes: 0 };
      for (let i = 0; i < generated.length; i++) {
        const column = generated[i]!;
        const value = isKept(i, assigned)
          ? attribute(before, column.name)
          : computed.get(column)!(row, spent, origin);
        row[column.name] = stored(collection, column, value);
        mustNotOverride(collection, column, document, [row, before]);
      }
      return row;
    },
  };
  return [
    declared,
    ...(generated.length > 0 ? [generation] : []),
    ...(collection.sql ? sqlRules(collection, compile) : []),
  ];
}

/**
 * The attributes of which an update must set one to compute a generated column again, as in PostgreSQL. The result can
 * differ for the same inputs, after a function is replaced or under other formats. Undefined if every update computes it.
 */
function causesOfGeneration({ sql }: CollectionInfo, column: ColumnSpec): string[] | undefined {
  const expression = column.sql?.expression;
  const hasBeforeTrigger = sql?.triggers?.some(
    ({ timing, level, events }) =>
      timing === 'before' && level === 'row' && events.includes('update'),
  );
  if (expression === undefined || hasBeforeTrigger === true) return undefined;
  return ownColumnsIn(expression).map((name) => attributeOfColumn(name));
}

function sessionDefault(collection: CollectionInfo, column: ColumnSpec): Error {
  const source = writtenText(column.sql!.expression ?? 'an identity');
  return columnError(
    collection,
    column,
    `needs a value here, because only an insert computes its default, ${source}`,
  );
}

function stored(collection: CollectionInfo, column: ColumnSpec, value: Value): Value {
  // `sqlRules` checks NOT NULL in the tables of SQL.
  if (value === null && column.notNull && collection.sql === undefined)
    throw columnError(collection, column, 'must not be null');
  const form = tryStored(value, column);
  if (form !== undefined) return form;
  if (holdsNul(value, column))
    throw columnError(
      collection,
      column,
      'cannot hold the character U+0000; remove it, or store bytes',
      { sqlstate: '22021' },
    );
  const type = column.sql?.type === 'numeric' ? 'decimal' : column.type;
  const requirement = `must be ${columnTypes[type].requirement(column)}`;
  // The value of an encrypted column must not reach a caller who may not decrypt it.
  const given = encryptionOf(collection, column.name) ? '' : `; the value was ${shownValue(value)}`;
  throw columnError(collection, column, requirement + given);
}

const shownUnitsMax = 60;

function shownValue(value: Value): string {
  if (typeof value === 'object') return isArray(value) ? 'an array' : 'an object';
  if (typeof value !== 'string') return String(value);
  return JSON.stringify(value.slice(0, shownUnitsMax)) + (value.length > shownUnitsMax ? '…' : '');
}

/**
 * Rejects a write that sets a generated column. The column's old or new value is accepted, so that a row
 * can be read and written back.
 */
function mustNotOverride(
  collection: CollectionInfo,
  column: ColumnSpec,
  document: ValueObject,
  rows: readonly (ValueObject | undefined)[],
): void {
  const given = tryStored(attribute(document, column.name), column);
  if (given === null) return;
  if (given !== undefined && rows.some((row) => equalValues(attribute(row, column.name), given)))
    return;
  throw columnError(
    collection,
    column,
    `is generated${column.sql ? '' : ` as ${column.generated}`}; leave it out`,
  );
}

function columnError(
  collection: CollectionInfo,
  column: ColumnSpec,
  requirement: string,
  facts?: { readonly sqlstate: string },
): Error {
  return themisError('SCHEMA_VIOLATION', {
    message: `column ${column.name} (${columnTypeText(column)}) of ${shownNameOf(collection)} ${requirement}`,
    details: {
      collection: collection.name,
      pointer: `/${column.name}`,
      keyword: column.type,
      ...facts,
    },
  });
}

/**
 * The maximum number of column names in an error message. A batch repeats the message for each item, so
 * it must stay short.
 */
const shownMax = 30;

function unknownColumn(
  collection: Pick<CollectionInfo, 'name'>,
  columns: readonly ColumnSpec[],
  name: string,
  code: ErrorCode = 'SCHEMA_VIOLATION',
): Error {
  const names = columns.map((column) => column.name);
  const hint = suggest(name, names);
  const shown = names.length > shownMax ? [...names.slice(0, shownMax), '…'] : names;
  return themisError(code, {
    message: `${shownNameOf(collection)} has no column ${JSON.stringify(name.slice(0, 100))}${hint ? `; did you mean "${hint}"?` : '.'} Columns: ${shown.join(', ')}`,
    details: { collection: collection.name, pointer: `/${name}`, keyword: 'column' },
  });
}

/** @throws UNKNOWN_COLUMN if the collection has columns, and `name` is neither one nor a system attribute. */
export function mustHaveColumn(
  collection: Pick<CollectionInfo, 'name' | 'columns'>,
  name: string,
): void {
  const { columns } = collection;
  if (columns === undefined || systemAttributes.includes(name)) return;
  if (!columns.some((column) => column.name === name))
    throw unknownColumn(collection, columns, name, 'UNKNOWN_COLUMN');
}
