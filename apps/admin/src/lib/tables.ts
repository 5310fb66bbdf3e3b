import {
  columnTypeText,
  type CollectionBody,
  type ColumnBody,
  type ForeignKeyBody,
} from '@themisdb/protocol';

/** Whether the console presents a collection in the terms of SQL. Views count as tables. */
export function isTable({ model, sql, columns }: CollectionBody): boolean {
  return (
    columns !== undefined &&
    (model === 'relational' || (sql !== undefined && model !== 'timeseries'))
  );
}

export function quotedName(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** The name of a table in a statement. It has its schema, because a role may have any `search_path`. */
export function qualifiedName({ name, sql }: CollectionBody): string {
  const schema = sql?.schema ?? 'public';
  return `${schema === 'public' ? schema : quotedName(schema)}.${quotedName(sql?.name ?? name)}`;
}

/** The name of an attribute in SQL. A column such as `_id` swaps names with the system attribute. */
export function sqlColumnName({ sql, columns = [] }: CollectionBody, attribute: string): string {
  const system = /^(_(?:key|id|rev|urn))_?$/.exec(attribute)?.[1];
  if (
    system === undefined ||
    sql === undefined ||
    !columns.some(({ name }) => name === `${system}_`)
  )
    return attribute;
  return attribute === system ? `${system}_` : system;
}

/** The types of the HTTP API that have another name in SQL. */
const sqlTypes: Readonly<Record<string, string>> = {
  string: 'text',
  int: 'bigint',
  float: 'double precision',
  decimal: 'numeric',
  bool: 'boolean',
  timestamp: 'timestamptz',
  bytes: 'bytea',
  json: 'jsonb',
  array: 'jsonb',
  object: 'jsonb',
};

/** The type of a column in SQL. */
export function shownType(column: ColumnBody): string {
  const type = sqlTypes[column.type] ?? column.type;
  return shortType(column.sql?.declaredType ?? columnTypeText({ ...column, type }));
}

/** Replaces the longest of SQL's type names with their usual aliases. */
export function shortType(type: string): string {
  return type
    .replace(/^character varying/, 'varchar')
    .replace(/(\(\d\))? with time zone/, 'tz$1')
    .replace(' without time zone', '');
}

/** Each column of a foreign key, with the attribute that it references. */
export function columnPairs({
  column,
  references,
  moreColumns = [],
}: ForeignKeyBody): NonNullable<ForeignKeyBody['moreColumns']> {
  return [{ column, references: references.column ?? '_key' }, ...moreColumns];
}
