import { tryParseInteger, type Value, type ValueObject } from '@themisdb/base';
import { parseQualifiedName } from '@themisdb/sql';
import {
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  collectionNamesOf,
} from '@themisdb/catalog';
import type { Rule } from '@themisdb/storage';

/** Whether the default of a column is not a row expression. */
export function isAwaited({ sql }: ColumnSpec): boolean {
  return sql?.needsSession === true || sql?.identity !== undefined;
}

/** Lets every writer fill in the columns whose default needs a sequence or a session. */
export function awaitedDefaultsRule(table: CollectionInfo, catalog: Catalog): Rule | undefined {
  const columns = (table.columns ?? []).filter(isAwaited).map((spec) => {
    const [name, schema] = sequenceOf(spec, table);
    const sequence = (name === undefined ? [] : collectionNamesOf(name, schema))
      .map((each) => catalog.find(table.namespace, each))
      .find((each) => each?.sql?.sequence !== undefined);
    return { column: spec.name, spec, sequence };
  });
  if (columns.length === 0) return undefined;
  return {
    kind: columns.every(({ sequence }) => sequence !== undefined)
      ? 'sequences'
      : 'session defaults',
    awaitedDefaults: (row) =>
      columns.filter(
        ({ column, spec }) =>
          !Object.hasOwn(row, column) && valueInKey(table, spec, row) === undefined,
      ),
  };
}

/** Returns the name and the schema of the sequence. */
function sequenceOf(
  { sql, type }: ColumnSpec,
  table: CollectionInfo,
): readonly (string | undefined)[] {
  if (sql?.identity !== undefined) return [sql.sequence, table.sql?.schema];
  const name = /^(?:pg_catalog\.)?nextval\('((?:[^']|'')*)'(?:::regclass)?\)$/i.exec(
    sql?.expression ?? '',
  )?.[1];
  return name === undefined || type !== 'int'
    ? []
    : (parseQualifiedName(name.replaceAll("''", "'"))?.toReversed() ?? []);
}

/** The value of an integer primary key that a writer has given only as the `_key`. */
export function valueInKey(
  { sql }: CollectionInfo,
  { name, type }: ColumnSpec,
  { _key: key }: ValueObject,
): Value | undefined {
  const isKey =
    typeof key === 'string' && type === 'int' && sql?.primaryKey?.columns.join() === name;
  return isKey && /^(0|-?[1-9]\d*)$/.test(key) ? tryParseInteger(key) : undefined;
}
