import { suggest } from '@themisdb/base';
import {
  columnOfAttribute,
  isModel,
  models,
  mustName,
  otherAttributes,
  themisError,
} from '@themisdb/protocol';
import { columnPairsOf, isRetention, isUniqueOn } from '@themisdb/storage';
import {
  shownNameOf,
  encryptionOf,
  type Catalog,
  type CollectionSpec,
  type ColumnSpec,
  type ForeignKeySpec,
} from '@themisdb/catalog';
import { compileSchema } from '../document/json-schema.ts';
import { columnTypes, tryStored, holdsNul } from '../relational/column-types.ts';
import { decimalDigitsMax } from '../relational/decimal.ts';

const served = ['document', 'relational', 'graph', 'vector', 'timeseries'];
const levels = ['none', 'new', 'moderate', 'strict'];
const actions = ['restrict', 'cascade', 'set null'];

/**
 * Throws if the declaration of a collection is invalid: malformed names, an unsupported model, unknown
 * column types, defaults that do not fit their column, or foreign keys without a target.
 */
export function checkCollectionSpec(
  namespace: string,
  spec: CollectionSpec,
  catalog: Catalog,
): void {
  mustName(spec.name, 'collection');
  const model = spec.model ?? 'document';
  if (!isModel(model)) {
    throw invalid(
      'model',
      `${JSON.stringify(model)} is not a model; allowed: ${models.join(', ')}`,
    );
  }
  if (!served.includes(model)) {
    throw themisError('NOT_IMPLEMENTED', {
      message: `model ${model} is not supported by this version; supported: ${served.join(', ')}`,
    });
  }
  if (model === 'relational') checkRelational(namespace, spec, catalog);
  else if (spec.columns !== undefined || spec.foreignKeys !== undefined) {
    throw invalid('columns', 'columns and foreignKeys require the model relational');
  }
  checkVector(spec);
  if (model === 'timeseries' && (spec.schema !== undefined || spec.type === 'edge')) {
    throw invalid('schema', 'a time series has points with tags: it takes no schema and no edges');
  }
  if (spec.retention !== undefined) checkRetention(spec.retention, model);
  if (spec.schema !== undefined) checkSchema(spec.schema);
  if (spec.encryption !== undefined) checkEncryption(spec);
  checkShardKey(spec);
}

function checkShardKey({ shardKey, disjoint, type, model, columns, vector }: CollectionSpec): void {
  if (disjoint === true && (type !== 'edge' || shardKey === undefined))
    throw invalid('disjoint', 'only a collection of type edge with a shardKey can be disjoint');
  if (shardKey === undefined) return;
  const shown = JSON.stringify(shardKey.slice(0, 80));
  if (!/^[^_.[\]][^.[\]]{0,127}$/.test(shardKey) && columnOfAttribute(shardKey) === shardKey)
    throw invalid(
      'shardKey',
      `${shown} must name one top-level attribute of up to 128 characters that does not begin with _`,
    );
  if (model === 'timeseries' && (shardKey === 'time' || shardKey === 'value'))
    throw invalid('shardKey', `the shard key of time series is a tag, and ${shown} is not`);
  if (vector !== undefined && shardKey === (vector.field ?? 'embedding'))
    throw invalid(
      'shardKey',
      `${shown} holds the vectors; choose an attribute with strings or integers`,
    );
  const column = columns?.find(({ name }) => name === shardKey);
  if (columns !== undefined && !['string', 'int', 'uuid'].includes(column?.type ?? ''))
    throw invalid('shardKey', `${shown} must be a column of type string, int or uuid`);
}

function checkEncryption(spec: CollectionSpec): void {
  const names = Object.keys(spec.encryption!.fields);
  if (names.length === 0)
    throw invalid('encryption', 'fields must name at least one attribute, or * for all');
  if (spec.model === 'timeseries') checkSeriesEncryption(spec.encryption!);
  const odd = names.find((name) => name !== otherAttributes && !isEncryptable(name, spec));
  if (odd !== undefined)
    throw invalid(
      'encryption',
      `${JSON.stringify(odd.slice(0, 80))} cannot be encrypted: only top-level attributes other than _key, _from and _to can be`,
    );
  for (const [name, searches] of Object.entries(spec.encryption!.fields)) {
    if (searches.includes('prefix') && searches.includes('range'))
      throw invalid('encryption', `${name} can have "prefix" or "range", not both`);
  }
  const { field = 'embedding' } = spec.vector ?? {};
  const known = [
    ...(spec.shardKey === undefined
      ? []
      : [[spec.shardKey, 'it is the shard key, which every _key shows'] as const]),
    ...(spec.sql?.partitioning?.keys ?? [])
      .flatMap(({ column }) => column ?? [])
      .map((column) => [column, 'it is the partition key'] as const),
    ...(spec.model === 'vector' && spec.encryption!.keys === 'client'
      ? [[field, 'the server needs the vectors to search them'] as const]
      : []),
    ...(spec.foreignKeys ?? [])
      .flatMap(columnPairsOf)
      .map(({ column }) => [column, 'it is a foreign key'] as const),
    ...(spec.columns ?? [])
      .filter(({ unique }) => unique)
      .map(({ name }) => [name, 'leave out "unique", and create a unique index on it'] as const),
  ];
  const refused = known.find(([name]) => encryptionOf(spec, name) !== undefined);
  if (refused !== undefined)
    throw invalid('encryption', `${refused[0]} cannot be encrypted: ${refused[1]}`);
}

function checkSeriesEncryption({ fields, keys }: NonNullable<CollectionSpec['encryption']>): void {
  if (keys === 'client')
    throw invalid('encryption', 'clients cannot encrypt points, which the server has to aggregate');
  if (Object.keys(fields).join() !== 'value' || fields['value']!.length > 0)
    throw invalid(
      'encryption',
      'a time series can encrypt only its values, with {"value": []}; its tags and times are keys',
    );
}

/** For newly encrypted attributes. A misspelled name would leave the intended column in plaintext. */
export function checkEncryptedNames({ encryption, columns, schema }: CollectionSpec): void {
  const { properties, additionalProperties, patternProperties } = schema?.rule ?? {};
  const isClosed = additionalProperties === false && patternProperties === undefined;
  const declared = columns?.map(({ name }) => name) ?? Object.keys(properties ?? {});
  const fields = Object.keys(encryption?.fields ?? {});
  const plain = fields.includes(otherAttributes)
    ? []
    : declared.filter((name) => !fields.includes(name));
  for (const name of fields) {
    if (name === otherAttributes || declared.includes(name)) continue;
    const shown = JSON.stringify(name.slice(0, 80));
    if (columns !== undefined || isClosed)
      throw invalid(
        'encryption',
        `${shown} cannot be encrypted, because the collection has no such column; it has: ${declared.slice(0, 30).join(', ')}`,
      );
    const meant = suggest(name, plain);
    if (meant !== undefined)
      throw invalid(
        'encryption',
        `${shown} is not declared, and "${meant}" would stay in plaintext; correct the name, or declare both attributes`,
      );
  }
}

function isEncryptable(name: string, spec: CollectionSpec): boolean {
  return name !== '' && !/[.[\]]/.test(name) && encryptionOf(spec, name) !== undefined;
}

function checkRetention(retention: string, model: string): void {
  if (model !== 'timeseries')
    throw invalid('retention', `only points expire; the model is ${model}, not timeseries`);
  if (!isRetention(retention))
    throw invalid(
      'retention',
      `${JSON.stringify(retention.slice(0, 40))} is not a positive duration; write an ISO 8601 duration such as "P90D"`,
    );
}

function checkVector({ model, type, vector }: CollectionSpec): void {
  if (model !== 'vector') {
    if (vector !== undefined) throw invalid('vector', '"vector" requires the model vector');
    return;
  }
  if (type === 'edge') throw invalid('type', 'a collection of model vector holds documents');
  if (vector === undefined)
    throw invalid(
      'vector',
      'a collection of model vector declares its vectors: {"vector": {"field": "embedding", "dimension": 768, "metric": "cosine"}}',
    );
}

export function checkSchema(schema: NonNullable<CollectionSpec['schema']>): void {
  if (!levels.includes(schema.level)) {
    throw themisError('INVALID_SCHEMA', {
      message: `schema level ${JSON.stringify(schema.level)} is unknown; allowed: ${levels.join(', ')}`,
    });
  }
  compileSchema(schema.rule);
}

/** The maximum number of columns, as in PostgreSQL. */
const columnsMax = 1600;
/** The maximum number of unique columns and foreign keys together. Each of them needs an index. */
const keysMax = 100;

function checkRelational(namespace: string, spec: CollectionSpec, catalog: Catalog): void {
  const columns = spec.columns ?? [];
  if (spec.columns?.length === 0 && spec.sql === undefined)
    throw invalid('columns', 'a relational collection declares at least one column');
  if (columns.length > columnsMax)
    throw invalid('columns', `a collection may have ${columnsMax} columns, not ${columns.length}`);
  const keys = columns.filter(({ unique }) => unique).length + (spec.foreignKeys?.length ?? 0);
  if (keys > keysMax)
    throw invalid(
      'columns',
      `a collection may have ${keysMax} unique columns and foreign keys together, not ${keys}`,
    );
  const names = new Set<string>();
  for (const column of columns) {
    if (names.has(column.name))
      throw invalid('columns', `column ${JSON.stringify(column.name)} is declared twice`);
    names.add(column.name);
    checkColumn(column);
  }
  // SQL has checked the foreign keys that have a name.
  for (const key of spec.foreignKeys ?? [])
    if (key.name === undefined) checkForeignKey(namespace, spec, key, names, catalog);
}

function checkColumn(column: ColumnSpec): void {
  if (column.sql === undefined && !/^[A-Za-z][A-Za-z0-9_]{0,127}$/.test(column.name)) {
    throw invalid(
      'columns',
      `column name ${JSON.stringify(column.name.slice(0, 80))} is not allowed: a letter, then up to 127 letters, digits and _`,
    );
  }
  if (!Object.hasOwn(columnTypes, column.type)) {
    const hint = suggest(column.type, Object.keys(columnTypes));
    throw invalid(
      'columns',
      `column ${column.name} has the unknown type ${JSON.stringify(column.type)}${hint ? `; did you mean "${hint}"?` : ''} Types: ${Object.keys(columnTypes).join(', ')}`,
    );
  }
  checkDigits(column);
  const { name, default: preset = null, defaultExpression, generated } = column;
  if (
    [preset ?? undefined, defaultExpression, generated].filter((one) => one !== undefined).length >
    1
  )
    throw invalid(
      'columns',
      `column ${name} can have only one of default, defaultExpression and generated`,
    );
  if (tryStored(preset, column) !== undefined) return;
  if (holdsNul(preset, column))
    throw invalid('columns', `the default of column ${name} cannot hold the character U+0000`);
  const isCall = typeof preset === 'string' && /^\w+\(\)$/.test(preset);
  const hint = isCall ? `; to compute it for each row, write "defaultExpression": "${preset}"` : '';
  throw invalid(
    'columns',
    `the default of column ${name} must be ${columnTypes[column.type].requirement(column)}${hint}`,
  );
}

function checkDigits({ name, type, precision, scale }: ColumnSpec): void {
  if (precision === undefined && scale === undefined) return;
  if (type !== 'decimal')
    throw invalid(
      'columns',
      `column ${name} has the type ${type}; only decimal has a precision and a scale`,
    );
  const isBetween = (value: number | undefined, min: number, max: number): boolean =>
    Number.isInteger(value) && value! >= min && value! <= max;
  if (!isBetween(precision, 1, decimalDigitsMax) || !isBetween(scale ?? 0, 0, precision!))
    throw invalid(
      'columns',
      `column ${name} needs a precision from 1 to ${decimalDigitsMax}, and a scale from 0 to the precision`,
    );
}

function checkForeignKey(
  namespace: string,
  spec: CollectionSpec,
  key: ForeignKeySpec,
  columns: ReadonlySet<string>,
  catalog: Catalog,
): void {
  if (!columns.has(key.column))
    throw invalid(
      'foreignKeys',
      `${JSON.stringify(key.column)} is not a column of ${shownNameOf(spec)}`,
    );
  if (key.onDelete !== undefined && !actions.includes(key.onDelete)) {
    throw invalid(
      'foreignKeys',
      `onDelete ${JSON.stringify(key.onDelete)} is unknown; allowed: ${actions.join(', ')}`,
    );
  }
  const { notNull, generated } = spec.columns!.find(({ name }) => name === key.column)!;
  const setsNull = key.onDelete === 'set null' && key.deleteSets?.includes(0) !== false;
  if (setsNull && (notNull === true || generated !== undefined)) {
    throw invalid(
      'foreignKeys',
      `column ${key.column} is ${notNull ? 'not null' : 'generated'}, so it cannot be set to null on delete`,
    );
  }
  const target = key.references.collection;
  const isSelf = target === spec.name;
  const other = catalog.find(namespace, target);
  if (!isSelf && other === undefined)
    throw invalid(
      'foreignKeys',
      `collection ${JSON.stringify(target)} does not exist in namespace ${namespace}`,
    );
  const shown = shownNameOf(other ?? spec);
  if (setsNull && key.column === spec.shardKey)
    throw invalid(
      'foreignKeys',
      `column ${key.column} is the shard key, so it cannot be set to null on delete`,
    );
  const shardKey = key.includesShardKey === true ? (isSelf ? spec : other!).shardKey : undefined;
  if (key.includesShardKey === true && (shardKey === undefined || spec.shardKey === undefined))
    throw invalid(
      'foreignKeys',
      `includesShardKey requires a shardKey on both ${shownNameOf(spec)} and ${shown}`,
    );
  if (other?.model === 'timeseries')
    throw invalid('foreignKeys', `${shown} holds time series, which cannot be referenced`);
  const column = key.references.column ?? '_key';
  if (shardKey !== undefined && (key.column === spec.shardKey || column === shardKey))
    throw invalid(
      'foreignKeys',
      `the foreign key on ${key.column} names a shard key already; leave out includesShardKey`,
    );
  if (column === '_key') return;
  if (/[.[(]|^_(id|rev|urn)$/.test(column))
    throw invalid(
      'foreignKeys',
      `${JSON.stringify(column.slice(0, 80))} cannot be referenced; name _key or a stored top-level attribute of ${shown}, such as a generated column`,
    );
  if (encryptionOf(isSelf ? spec : other!, column) !== undefined)
    throw invalid('foreignKeys', `${shown}.${column} is encrypted, so it cannot be referenced`);
  const isUnique =
    (isSelf && spec.columns?.some((c) => c.name === column && c.unique)) ||
    (other !== undefined && isUniqueOn(other, [column], shardKey));
  if (!isUnique)
    throw invalid('foreignKeys', `${shown}.${column} must be _key or have a unique index`);
}

function invalid(field: string, why: string): Error {
  return themisError('INVALID_FIELD', { message: `${field}: ${why}`, details: { field } });
}
