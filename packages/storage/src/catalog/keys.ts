import { noItems } from '@themisdb/base';
import { attributeOfColumn } from '@themisdb/protocol';
import {
  type CollectionInfo,
  type ColumnSpec,
  type ForeignKeySpec,
  type IndexInfo,
  type SqlIndex,
  declaredFields,
  isCompiled,
  writtenText,
} from '@themisdb/catalog';
import { isPersistent } from './persistent-index.ts';

/** Returns the columns of a foreign key, each with the column that it refers to. The shard key is not included. */
export function columnPairsOf({
  column,
  references,
  moreColumns = [],
}: ForeignKeySpec): readonly { readonly column: string; readonly references: string }[] {
  return [{ column, references: references.column ?? '_key' }, ...moreColumns];
}

/** Finds a declared column by its name in SQL, or by its attribute. */
export function findColumn(
  columns: readonly ColumnSpec[] | undefined,
  name: string,
): ColumnSpec | undefined {
  const escaped = attributeOfColumn(name);
  for (const column of columns ?? noItems)
    if (column.name === name || column.name === escaped) return column;
  return undefined;
}

/** Returns the field by which an index names a column, quoted if it would read as a path or a call. */
export function fieldOfColumn(name: string): string {
  return /[.[\]()]/.test(name) ? `(\`${name.replace(/[`\\]/g, '\\$&')}\`)` : name;
}

/** Whether the primary key or a unique index consists of exactly these columns, and possibly `optional`. */
export function isUniqueOn(
  { indexes, sql }: Pick<CollectionInfo, 'indexes' | 'sql'>,
  columns: readonly string[],
  optional?: string,
): boolean {
  const matches = (names: readonly (string | undefined)[]): boolean =>
    columns.every((column) => names.includes(column)) &&
    names.every((name) => name !== undefined && (name === optional || columns.includes(name)));
  if (sql?.primaryKey !== undefined && matches(sql.primaryKey.columns)) return true;
  return indexes.some(
    (index) =>
      index.state === 'ready' &&
      index.unique &&
      isPersistent(index) &&
      (matches(index.fields) ||
        sql?.indexes?.some(
          ({ fields, keys, predicate }) =>
            predicate === undefined &&
            fields.join() === index.fields.join() &&
            matches(keys.map(({ column }) => column && attributeOfColumn(column))),
        ) === true),
  );
}

/** Returns the deferrable constraint that a unique index enforces, if any. */
export function deferrableOn({ sql }: CollectionInfo, { fields }: IndexInfo): SqlIndex | undefined {
  return sql?.indexes?.find(
    ({ claimFields }) => claimFields !== undefined && claimFields.join() === fields.join(),
  );
}

/** Returns the keys of an index as the user wrote them, for messages. */
export function keyNamesOf(collection: CollectionInfo, index: IndexInfo): readonly string[] {
  const keys = collection.sql?.indexes?.find(
    ({ fields, claimFields = fields }) => claimFields.join() === index.fields.join(),
  )?.keys;
  return keys?.length === index.fields.length
    ? keys.map(({ column, text }) => column ?? writtenText(text))
    : declaredFields(collection, index).map((field) => (isCompiled(field) ? 'expression' : field));
}
