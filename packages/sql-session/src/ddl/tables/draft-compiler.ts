// Turns the SQL text in a table's draft into the expressions and fields that storage evaluates.

import { domainOf, sqlColumnType } from '@themisdb/models';
import {
  compileGinIndex,
  defaultOfColumn,
  hasDomain,
  claimField,
  storedExpression,
  printStored,
} from '@themisdb/planner';
import { quoteIdentifier, sqlError, unsupported } from '@themisdb/sql';
import {
  encryptionOf,
  type CollectionInfo,
  type ColumnSpec,
  type SqlIndex,
  type ForeignKeySpec,
} from '@themisdb/catalog';
import { fieldOfColumn, indexOfSql, columnPairsOf, findColumn } from '@themisdb/storage';
import { attributesOfField, encryptedIndex } from '@themisdb/database';
import { columnOfAttribute } from '@themisdb/protocol';
import {
  invertedClassOf,
  isInverted,
  mustKeepEquality,
} from '../../system-catalog/tables/operator-classes.ts';
import type { DraftIndex, TableDraft } from './table-draft.ts';

/** Compiles the default or the generation expression of a column. */
export function compileColumn(draft: TableDraft, given: ColumnSpec): ColumnSpec {
  const isChecked = hasDomain({ type: sqlColumnType(given).type, domain: domainOf(given) });
  const domainCheck = isChecked
    ? (draft.compile(quoteIdentifier(columnOfAttribute(given.name)), { kind: 'domain' }).text ??
      true)
    : undefined;
  // The default that a column has from its domain is compiled again too.
  const column: ColumnSpec =
    (domainCheck ?? given.sql?.domainCheck) === undefined
      ? given
      : {
          ...given,
          default: undefined,
          defaultExpression: undefined,
          sql: { ...given.sql!, domainCheck, needsSession: undefined },
        };
  const text = defaultOfColumn(column);
  // An expression without bindings depends only on its own column.
  const isCompiled = typeof text === 'string' && draft.old?.columns?.includes(column) === true;
  if (text === undefined || isCompiled) return column;
  if (column.generated === undefined) {
    const { constant, text: computed } = draft.compile(text, {
      kind: 'DEFAULT expression',
      column,
    });
    return {
      ...column,
      sql: { ...column.sql!, needsSession: computed === undefined || undefined },
      default: constant ?? undefined,
      defaultExpression: constant === undefined ? computed : undefined,
    };
  }
  const {
    text: generated,
    isImmutable,
    columns,
  } = draft.compile(text, { kind: 'column generation expression', column });
  if (!isImmutable) throw sqlError('42P17', 'generation expression is not immutable');
  const other = columns.find((name) => draft.column(name).generated !== undefined);
  if (other !== undefined)
    throw sqlError(
      '42P17',
      `cannot use generated column "${other}" in column generation expression`,
    );
  return { ...column, generated };
}

/** Determines the stored fields of an index. For an encrypted column, these are its search tokens. */
export function compileIndex(draft: TableDraft, index: DraftIndex): SqlIndex {
  const plain = compileFields(draft, index);
  if (draft.encryption === undefined) return plain;
  for (const field of [...plain.fields, ...(plain.claimFields ?? [])]) {
    const secret = attributesOfField(field).find((name) => encryptionOf(draft, name));
    if (secret !== undefined && index.constraint === 'primary')
      throw unsupported(
        `the encrypted column "${secret}" in a primary key`,
        'A primary key is stored in plaintext. Use UNIQUE, and another primary key.',
      );
    if (secret !== undefined && (secret !== field || index.constraint === 'exclusion'))
      throw unsupported(
        `an index that computes with the encrypted column "${secret}"`,
        'Leave out expressions, WHERE, EXCLUDE and DEFERRABLE, and use a type whose values are compared as they are stored, such as text.',
      );
  }
  return { ...plain, fields: encryptedIndex(draft, indexOfSql(plain)).fields };
}

/** The fields of an index over the plaintext. */
export function compileFields(draft: TableDraft, index: DraftIndex): SqlIndex {
  const { keys, isUnique, constraint } = index;
  const { schema } = draft.ddl;
  const predicate =
    index.predicate === undefined ? undefined : storedExpression(index.predicate, schema);
  const { method } = index;
  if (isInverted(method) && !isOrderedGist(draft, index)) {
    if (constraint === 'exclusion')
      throw unsupported(
        'an exclusion constraint on a key of a search index',
        'Use EXCLUDE USING btree, or UNIQUE.',
      );
    const table = {
      name: draft.name,
      model: 'relational',
      columns: [...draft.columns],
      indexes: [],
    } as unknown as CollectionInfo;
    const parsed = keys.map(({ text, operatorClass }) => ({
      node: storedExpression(text, schema),
      classFor: invertedClassOf.bind(undefined, method, operatorClass),
    }));
    return {
      ...index,
      textConfig: undefined,
      ...compileGinIndex(parsed, predicate, table, schema),
      isEnforcing: false,
    };
  }
  const fields = keys.map(({ column, text, operatorClass }) => {
    if ((isUnique || constraint === 'exclusion') && operatorClass !== undefined)
      mustKeepEquality(operatorClass, draft.compile(text, { kind: 'index expression' }).type);
    const type = column === undefined ? undefined : sqlColumnType(draft.column(column));
    if (type?.type.isComparable === false)
      throw sqlError(
        '42704',
        `data type ${type.type.displayName} has no default operator class for access method "btree"`,
      );
    if (predicate === undefined && column !== undefined && isIndexedAsStored(draft.column(column)))
      return fieldOfColumn(draft.column(column).name);
    // A row with a null field is not null itself.
    const key =
      predicate !== undefined && index.nullsNotDistinct === true
        ? `ROW(${printStored(text, schema)})`
        : text;
    const partial = draft.compile(key, { kind: 'index expression', predicate });
    if (!partial.isImmutable)
      throw sqlError('42P17', 'functions in index expression must be marked IMMUTABLE');
    return partial.text!;
  });
  if (constraint === 'exclusion') {
    const fieldsWith = (operator: string): string[] =>
      fields.filter((_, i) => keys[i]!.operator === operator);
    return {
      ...index,
      fields: [...new Set(fieldsWith('=')), ...fieldsWith('&&')],
      isEnforcing: false,
    };
  }
  if (index.deferrable !== undefined) {
    const claimFields = keys.map(({ text }) =>
      claimField(draft.compile(text, { kind: 'index expression' }).text!),
    );
    return { ...index, fields, claimFields, isEnforcing: false };
  }
  // The `_key` makes a primary key unique, unless equal values can be stored in different forms.
  const isEnforcing =
    isUnique &&
    (constraint !== 'primary' ||
      keys.some(({ column }) => !isIndexedAsStored(draft.column(column!))));
  return { ...index, fields: [...new Set(fields)], isEnforcing };
}

/** Whether all keys of a GiST index have plain types. An ordered index then serves their ranges too. */
function isOrderedGist(draft: TableDraft, { method, keys }: DraftIndex): boolean {
  return (
    method === 'gist' &&
    keys.every(({ text, operatorClass }) => {
      const { type } = draft.compile(text, { kind: 'index expression' });
      return invertedClassOf(method, operatorClass, type) === 'scalar_ops';
    })
  );
}

/** The index of an enum column holds the labels. It serves only equality, but survives ALTER TYPE. */
function isIndexedAsStored(column: ColumnSpec): boolean {
  const { type, isOrdered } = sqlColumnType(column);
  return isOrdered || type.enum !== undefined;
}

/** Determines the fields of the index that finds the referring rows. */
export function compileForeignKey(draft: TableDraft, key: ForeignKeySpec): ForeignKeySpec {
  const columns = columnPairsOf(key).map(({ column }) => findColumn(draft.columns, column));
  const isPlain = (column: ColumnSpec | undefined): boolean =>
    column?.sql === undefined || isIndexedAsStored(column);
  const fieldOf = (column: ColumnSpec | undefined): string =>
    isPlain(column)
      ? fieldOfColumn(column!.name)
      : draft.compile(quoteIdentifier(columnOfAttribute(column!.name)), {
          kind: 'index expression',
        }).text!;
  return { ...key, fields: columns.every(isPlain) ? undefined : columns.map(fieldOf) };
}
