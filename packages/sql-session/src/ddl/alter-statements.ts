// Translates a change of the HTTP API for a table that SQL has defined. Its constraints, sequences and views then follow
// the change exactly as they follow ALTER TABLE.

import { isArray, type Value } from '@themisdb/base';
import type { CollectionChange } from '@themisdb/database';
import { sqlColumnType } from '@themisdb/models';
import {
  findNamed,
  shownNameOf,
  sqlNameOf,
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
} from '@themisdb/catalog';
import { columnOfAttribute, stringifyJson, themisError } from '@themisdb/protocol';
import { formatType, quoteIdentifier as quoted, types, type SqlType } from '@themisdb/sql';

type ColumnChange = NonNullable<CollectionChange['alterColumns']>[number];
type ForeignKey = NonNullable<CollectionChange['addForeignKeys']>[number];

const alternatives = {
  columns: 'use addColumns, alterColumns and dropColumns',
  foreignKeys: 'use addForeignKeys, or ALTER TABLE … DROP CONSTRAINT',
  schema: 'change it in a request of its own',
  retention: 'use a TTL index',
} as const;

/** @throws INVALID_FIELD for the parts of a change that have no counterpart in SQL. */
export function alterStatements(
  table: CollectionInfo,
  change: CollectionChange,
  catalog: Catalog,
): string[] {
  for (const [field, alternative] of Object.entries(alternatives))
    if (change[field as keyof typeof alternatives] !== undefined)
      throw refusal(table, field, alternative);
  const {
    dropColumns = [],
    alterColumns = [],
    addColumns = [],
    addForeignKeys = [],
    name = table.name,
  } = change;
  const renames = Object.entries(change.renameColumns ?? {});
  for (const column of [...alterColumns, ...addColumns])
    for (const field of ['defaultExpression', 'generated'] as const)
      if (typeof column[field] === 'string')
        throw refusal(table, field, 'write the expression in SQL, with ALTER TABLE');
  const oldColumn = (column: string): ColumnSpec | undefined => {
    const [old = column] = renames.find(([, to]) => to === column) ?? [];
    return table.columns?.find((each) => each.name === old);
  };
  const changes = [
    ...alterColumns.flatMap((column) => alterColumn(table, oldColumn(column.name), column)),
    ...addColumns.map(addColumn),
    ...addForeignKeys.map((key) => addForeignKey(table, key, catalog)),
    ...(change.encryption === undefined
      ? []
      : [`SET (encryption = ${literal(JSON.stringify(change.encryption), types.text)})`]),
  ];
  return [
    dropColumns.map((column) => `DROP COLUMN ${columnName(column)}`).join(', '),
    ...renames.map(([from, to]) => `RENAME COLUMN ${columnName(from)} TO ${columnName(to)}`),
    changes.join(', '),
    name === table.name ? '' : `RENAME TO ${quoted(name)}`,
  ]
    .filter((commands) => commands !== '')
    .map((commands) => `ALTER TABLE ${qualified(table)} ${commands}`);
}

function addColumn(column: ColumnSpec): string {
  const { name, notNull, unique, default: preset = null } = column;
  const { type, typmod } = sqlColumnType(column);
  return [
    `ADD COLUMN ${columnName(name)} ${formatType(type, typmod)}`,
    ...(preset === null ? [] : [`DEFAULT ${literal(preset, type)}`]),
    ...(notNull ? ['NOT NULL'] : []),
    ...(unique ? ['UNIQUE'] : []),
  ].join(' ');
}

function alterColumn(
  table: CollectionInfo,
  old: ColumnSpec | undefined,
  change: ColumnChange,
): string[] {
  const { name, notNull, unique, default: preset } = change;
  if (old === undefined)
    throw themisError('UNKNOWN_COLUMN', {
      message: `${shownNameOf(table)} has no column ${JSON.stringify(name)}`,
    });
  if (unique === false) throw refusal(table, 'unique: false', 'use ALTER TABLE … DROP CONSTRAINT');
  const isRetyped = [change.type, change.precision, change.scale].some(
    (each) => each !== undefined,
  );
  const kept = change.type === undefined ? old : undefined;
  const { precision = kept?.precision, scale = kept?.scale } = change;
  const { type, typmod } = sqlColumnType(
    isRetyped
      ? {
          name,
          type: change.type ?? (old.sql?.type === 'numeric' ? 'decimal' : old.type),
          precision: precision ?? undefined,
          scale: scale ?? undefined,
        }
      : old,
  );
  const target = formatType(type, typmod);
  const actions: string[] = [];
  if (preset !== undefined || change.defaultExpression === null) actions.push('DROP DEFAULT');
  if (change.generated === null) actions.push('DROP EXPRESSION IF EXISTS');
  const isGenerated = old.generated !== undefined && change.generated !== null;
  if (isRetyped && isGenerated) actions.push(`TYPE ${target}`);
  else if (isRetyped)
    actions.push(
      `TYPE ${target} USING ${type === types.jsonb ? `to_jsonb(${columnName(name)})` : `${columnName(name)}::${target}`}`,
    );
  if (preset !== undefined && preset !== null) actions.push(`SET DEFAULT ${literal(preset, type)}`);
  if (notNull !== undefined) actions.push(`${notNull ? 'SET' : 'DROP'} NOT NULL`);
  return [
    ...actions.map((action) => `ALTER COLUMN ${columnName(name)} ${action}`),
    ...(unique ? [`ADD UNIQUE (${columnName(name)})`] : []),
  ];
}

function addForeignKey(
  table: CollectionInfo,
  { column, references, onDelete, includesShardKey }: ForeignKey,
  catalog: Catalog,
): string {
  if (includesShardKey)
    throw refusal(table, 'includesShardKey', 'name both columns in ALTER TABLE … ADD FOREIGN KEY');
  const target = findNamed(references.collection, (name) =>
    catalog.find(table.namespace, name),
  ) ?? {
    name: references.collection,
  };
  const key = references.column === undefined ? '' : ` (${columnName(references.column)})`;
  const action =
    onDelete === 'cascade' ? 'CASCADE' : onDelete === 'set null' ? 'SET NULL' : 'RESTRICT';
  return `ADD FOREIGN KEY (${columnName(column)}) REFERENCES ${qualified(target)}${key} ON DELETE ${action}`;
}

function literal(value: Value, type: SqlType): string {
  const { element } = type;
  if (value === null) return 'NULL';
  if (element !== undefined && isArray(value))
    return `ARRAY[${value.map((item) => literal(item, element)).join(', ')}]::${formatType(type)}`;
  const isText = typeof value === 'string' && type !== types.json && type !== types.jsonb;
  const text = isText ? value : stringifyJson(value);
  return `'${type === types.bytea ? '\\x' : ''}${text.replaceAll("'", "''")}'`;
}

function columnName(attribute: string): string {
  return quoted(columnOfAttribute(attribute));
}

function qualified(table: Pick<CollectionInfo, 'name' | 'sql'>): string {
  return `${quoted(sqlSchemaOf(table))}.${quoted(sqlNameOf(table))}`;
}

function refusal(collection: CollectionInfo, field: string, alternative: string): Error {
  return themisError('INVALID_FIELD', {
    message: `${shownNameOf(collection)} was defined in SQL, so this change cannot have ${field}; ${alternative}`,
    details: { collection: collection.name },
  });
}
