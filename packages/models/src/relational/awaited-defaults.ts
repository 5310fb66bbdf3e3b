import { tryParseInteger, type Value, type ValueObject } from '@themisdb/base';
import {
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  collectionNamesOf,
  oidsIn,
  entryWithOid,
} from '@themisdb/catalog';
import type { Rule } from '@themisdb/storage';

/** Whether the default of a column is not a row expression. */
export function isAwaited({ sql }: ColumnSpec): boolean {
  return sql?.needsSession === true || sql?.identity !== undefined;
}

/** Lets every writer fill in the columns whose default needs a sequence or a session. */
export function awaitedDefaultsRule(table: CollectionInfo, catalog: Catalog): Rule | undefined {
  const columns = (table.columns ?? []).filter(isAwaited).map((spec) => {
    const sequence = sequencesOf(spec, table, catalog).find(
      (each) => each?.sql?.kind === 'sequence',
    );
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

/** Returns the entries that can be the sequence of an identity, or of a default that is only a call of `nextval`. */
function sequencesOf(
  { sql, type }: ColumnSpec,
  table: CollectionInfo,
  catalog: Catalog,
): (CollectionInfo | undefined)[] {
  if (sql?.identity !== undefined)
    return collectionNamesOf(sql.sequence!, table.sql?.schema).map((name) =>
      catalog.find(table.namespace, name),
    );
  if (type !== 'int' || typeof sql?.expression !== 'object') return [];
  const shape = sql.expression.parts
    .map((part) => (typeof part === 'string' ? part : '?'))
    .join('');
  return /^(pg_catalog\.)?nextval\('\?'::regclass\)$/i.test(shape)
    ? oidsIn(sql.expression).map((oid) => entryWithOid(catalog, table.namespace, oid))
    : [];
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
