import { tryParseInteger, type Value, type ValueObject } from '@themisdb/base';
import { parseQualifiedName } from '@themisdb/sql';
import {
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  collectionNamesOf,
} from '@themisdb/catalog';
import type { CollectionRules } from '@themisdb/storage';

/** Lets every writer fill in the integer columns whose default is the next value of a sequence. */
export function serialRules(table: CollectionInfo, catalog: Catalog): CollectionRules {
  const serials = (table.columns ?? []).flatMap((spec) => {
    const [name, schema] = sequenceOf(spec, table);
    const sequence = (name === undefined ? [] : collectionNamesOf(name, schema))
      .map((each) => catalog.find(table.namespace, each))
      .find((each) => each?.sql?.sequence !== undefined);
    return sequence === undefined ? [] : { column: spec.name, spec, sequence };
  });
  if (serials.length === 0) return {};
  return {
    draws: (row) =>
      serials.filter(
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
