// Every collection is a table. This file derives the columns of each data model, and the way from and to its entities.

import { isObject, type Value } from '@themisdb/base';
import {
  collectionNameOf,
  collectionNamesOf,
  namespaceOfDatabase,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  isCompositeOrDomain,
  storesRows,
  traitsOf,
  type CollectionInfo,
  type ColumnSpec,
} from '@themisdb/catalog';
import { domainOf, sqlColumnType } from '@themisdb/models';
import {
  columnStorage,
  documentStorage,
  resolveFunction,
  resolveOperator,
  sqlError,
  types,
  untyped,
  type ColumnStorage,
  type pg,
  type SqlType,
} from '@themisdb/sql';
import { vectorSpecOf } from '@themisdb/storage';
import { attributeOfColumn, columnOfAttribute } from '@themisdb/protocol';
import {
  comparablePointTime,
  loadPointTime,
  storePointTime,
  immutableCall,
  type Call,
} from '@themisdb/expression';
import type { Expression } from '../plan/expression.ts';
import type { SqlSchema } from './context.ts';
import type { Column, Table } from './scope.ts';
import type { ModifiedType, StoredName } from './tree.ts';
import {
  aqlCall,
  constant,
  dependence,
  form,
  literal,
  member,
  typed,
  type Typed,
} from './expressions/typed.ts';

export interface TableColumn extends ModifiedType {
  readonly name: string;
  /** Differs from the name only if a column is named like a system attribute. */
  readonly attribute: string;
  readonly isNotNull: boolean;
  readonly isHidden?: boolean;
  readonly isReadOnly?: boolean;
  /** Whether a JSON Schema declares it. It is also a part of `doc`, so it is written only if a statement names it. */
  readonly isProperty?: boolean;
  /** For a column of a relational collection. */
  readonly spec?: ColumnSpec;
  readonly storage?: Pick<
    ColumnStorage,
    'storeRoutine' | 'loadRoutine' | 'comparableRoutine' | 'isOrdered'
  >;
  /** Set for the column that holds all attributes without a column of their own: the form that extracts them. */
  readonly rest?: 'document' | 'tags';
  /** For a property of a JSON Schema, which a document can violate: its type in that schema. */
  readonly jsonType?: string;
}

const system = (name: string, more?: Partial<TableColumn>): TableColumn => ({
  name,
  attribute: name,
  type: types.text,
  typmod: -1,
  isNotNull: true,
  ...more,
});
const schemaTypes: Readonly<Record<string, SqlType>> = {
  string: types.text,
  integer: types.int8,
  number: types.float8,
  boolean: types.bool,
};
const known = new WeakMap<CollectionInfo, readonly TableColumn[]>();

/** Returns the columns of a collection. Those that `*` leaves out come last. */
export function tableColumns(collection: CollectionInfo): readonly TableColumn[] {
  let columns = known.get(collection);
  if (columns === undefined) known.set(collection, (columns = findColumns(collection)));
  return columns;
}

/** The name of the key's column in generated SQL. It is not `_key` if the table declares a column of that name. */
export function keyColumnName(collection: CollectionInfo): string {
  return tableColumns(collection).find(({ attribute }) => attribute === '_key')?.name ?? '_key';
}

function findColumns(collection: CollectionInfo): TableColumn[] {
  const { model, columns, sql } = collection;
  if (model === 'timeseries') {
    const storage = {
      loadRoutine: loadPointTime,
      storeRoutine: storePointTime,
      comparableRoutine: comparablePointTime,
      isOrdered: true,
    };
    return [
      system('time', { type: types.timestamptz, storage }),
      system('value', {
        type: types.float8,
        storage: { ...columnStorage(types.float8, -1), loadRoutine: undefined },
      }),
      system('tags', { type: types.jsonb, rest: 'tags' }),
    ];
  }
  const own = columns?.map(declaredColumn) ?? documentColumns(collection);
  if (sql?.kind === 'view' || isCompositeOrDomain(collection)) return own;
  const ends = (collection.type === 'edge' ? ['_from', '_to'] : [])
    .filter((end) => own.every(({ name }) => name !== end))
    .map((end) => system(end));
  // A system attribute swaps names with the column that is named like it.
  const builtIn = (attribute: string, more?: Partial<TableColumn>): TableColumn => {
    const escaped = attributeOfColumn(attribute);
    return system(own.some((each) => each.attribute === escaped) ? escaped : attribute, {
      attribute,
      ...more,
    });
  };
  const hidden = { isHidden: true, isReadOnly: true };
  const derived = ['_rev', '_urn', '_id'].map((name) => builtIn(name, hidden));
  const isKeyHidden =
    sql !== undefined &&
    (sql.primaryKey !== undefined || columns?.every((each) => each.sql) === true);
  if (!isKeyHidden) return [builtIn('_key'), ...ends, ...own, ...derived];
  return [...ends, ...own, builtIn('_key', hidden), ...derived];
}

export function declaredColumn(spec: ColumnSpec): TableColumn {
  const storage = sqlColumnType(spec);
  return {
    name: columnOfAttribute(spec.name),
    attribute: spec.name,
    type: storage.type,
    typmod: storage.typmod,
    isNotNull: spec.notNull === true,
    spec,
    storage,
  };
}

function documentColumns(collection: CollectionInfo): TableColumn[] {
  const vector = vectorSpecOf(collection);
  const properties = collection.schema?.rule['properties'];
  const declared = Object.entries(isObject(properties) ? properties : {})
    .filter(([name]) => !name.startsWith('_') && name !== 'doc' && name !== vector?.field)
    .map(([name, rule]: [string, Value]): TableColumn => {
      const names = [isObject(rule) ? rule['type'] : null].flat().filter((each) => each !== 'null');
      const jsonType =
        names.length === 1 && Object.hasOwn(schemaTypes, names[0] as string)
          ? (names[0] as string)
          : undefined;
      return system(name, {
        type: jsonType ? schemaTypes[jsonType]! : types.jsonb,
        isNotNull: false,
        isProperty: true,
        ...(jsonType ? { jsonType } : { storage: documentStorage }),
      });
    });
  if (vector !== undefined && !vector.field!.includes('.')) {
    const storage = columnStorage(types.vector, vector.dimension);
    declared.push({
      name: vector.field!,
      attribute: vector.field!,
      type: types.vector,
      typmod: vector.dimension,
      isNotNull: false,
      storage,
    });
  }
  return [...declared, system('doc', { type: types.jsonb, rest: 'document' })];
}

/** Computes a column from its stored attribute. */
export function readAttribute(column: TableColumn, attribute: Expression): Typed {
  const { type, typmod, isNotNull, storage, jsonType } = column;
  const { loadRoutine, comparableRoutine, isOrdered } = storage ?? {};
  const expression = jsonType
    ? form('typed', [attribute, literal(jsonType)])
    : loadRoutine
      ? immutableCall(loadRoutine, [attribute])
      : attribute;
  const stored =
    isOrdered === true && comparableRoutine !== undefined
      ? { expression: attribute, comparableRoutine }
      : undefined;
  const collation = column.spec?.sql?.collation;
  const path = type === types.jsonb ? attribute : undefined;
  return typed(expression, type, [], {
    typmod,
    isNullable: !isNotNull,
    stored,
    collation: collation === undefined ? undefined : { name: collation, isExplicit: false },
    path,
    declared: domainOf(column.spec),
    textOf: jsonType === 'string' ? attribute : undefined,
  });
}

/** The table whose rows are the entities that `row` holds. */
export function tableOver(
  collection: CollectionInfo,
  row: Expression,
  name: string,
  schema: SqlSchema,
): Table {
  const described = tableColumns(collection);
  const columns = described.map((column, i) => ({
    name: column.name,
    isHidden: column.isHidden,
    get(): Typed {
      const origin = { tableOid: schema.oidOf(collection), columnNumber: i + 1 };
      const attribute = member(row, column.attribute);
      if (column.rest === undefined) return { ...readAttribute(column, attribute), origin };
      return typed(form(column.rest, [row]), column.type, [], {
        isNullable: false,
        origin,
        path: row,
      });
    },
  }));
  if (collection.model !== 'timeseries' && described.every((column) => column.name !== 'ctid'))
    columns.push({
      name: 'ctid',
      isHidden: true,
      get() {
        const key = member(row, '_key');
        const concatenation = resolveOperator('||', types.text, types.text);
        const version = immutableCall(concatenation, [member(row, '_rev'), key]);
        const tableOid = schema.oidOf(collection);
        const checked = (ctid: Typed): Typed => rowIdCall('row_checked', tableOid, ctid, schema);
        const own = { tableOid, key, version, checked };
        return {
          ...rowIdCall(
            'row_ctid',
            own.tableOid,
            typed(version, types.text, [], { isNullable: false }),
            schema,
          ),
          row: own,
        };
      },
    });
  if (described.every((column) => column.name !== 'tableoid'))
    columns.push({
      name: 'tableoid',
      isHidden: true,
      get: () => constant(schema.oidOf(collection), types.oid),
    });
  const key = collection.sql?.primaryKey?.columns ?? ['_key'];
  const primaryKey = key.map((each) => described.findIndex((column) => column.attribute === each));
  const attributes = new Map<string, Column>();
  const attribute = (own: string): Column => {
    const get = (): Typed => typed(member(row, own), untyped);
    if (!attributes.has(own)) attributes.set(own, { name: own, get });
    return attributes.get(own)!;
  };
  return {
    name,
    columns,
    collection,
    attribute: hasAttributes(collection) ? attribute : undefined,
    primaryKey: primaryKey.includes(-1) ? undefined : primaryKey,
  };
}

/** The column that shows an attribute, such as `_key`, if the table is a collection that has it. */
export function columnWith({ collection, columns }: Table, attribute: string): Column | undefined {
  return (
    collection &&
    columns[tableColumns(collection).findIndex((each) => each.attribute === attribute)]
  );
}

/** Whether the entities can have attributes that no column declares. */
export function hasAttributes({ columns, schema }: CollectionInfo): boolean {
  return columns === undefined && schema?.rule['additionalProperties'] !== false;
}

function rowIdCall(name: string, tableOid: number, value: Typed, { functions }: SqlSchema): Typed {
  const routine = resolveFunction(name, [types.oid, value.type], functions);
  const call: Call = {
    ...immutableCall(routine, [literal(tableOid), value.expression]),
    volatility: 'session',
  };
  return typed(call, routine.resultType, [value], {
    dependence: dependence.session,
    isNullable: value.isNullable,
  });
}

/** The version of the row of a table that has a `ctid`. */
export function versionOfRow(ctid: Typed, tableOid: number, schema: SqlSchema): Typed {
  const { row, isNullable } = ctid;
  return row?.tableOid === tableOid
    ? typed(row.version, types.text, [], { isNullable, rowKey: row.key })
    : rowIdCall('row_version', tableOid, ctid, schema);
}

const revisionLength = 16;

export function keyInVersion(version: Expression): Expression {
  return aqlCall('SUBSTRING', version, literal(revisionLength));
}

/** A value with which the `ctid` of a table is compared by order. */
export function boundOfRows(bound: Typed, tableOid: number, schema: SqlSchema): Typed {
  return bound.row === undefined ? rowIdCall('row_bound', tableOid, bound, schema) : bound;
}

export type RelationName = Pick<pg.RangeVar, 'catalogname' | 'schemaname' | 'relname' | 'location'>;

type Names = Pick<SqlSchema, 'catalog' | 'namespace' | 'searchPath' | 'temporarySchema'>;

/** Returns the schemas in which a name with this qualifier is looked up. */
export function schemasFor(
  qualifier: string | undefined,
  { searchPath, temporarySchema }: Pick<Names, 'searchPath' | 'temporarySchema'>,
): readonly string[] {
  if (qualifier === undefined) return searchPath;
  return [qualifier === 'pg_temp' ? (temporarySchema ?? qualifier) : qualifier];
}

/** Finds the collection of a table, view or sequence. */
export function findRelation(
  { catalogname, schemaname, relname }: RelationName,
  names: Names,
): CollectionInfo | undefined {
  const { catalog, namespace } = names;
  if (catalogname !== undefined && namespaceOfDatabase(catalogname) !== namespace)
    throw sqlError(
      '0A000',
      `cross-database references are not implemented: "${catalogname}.${schemaname}.${relname}"`,
    );
  for (const schema of schemasFor(schemaname, names))
    for (const stored of collectionNamesOf(relname!, schema)) {
      const found = catalog.find(namespace, stored);
      if (found === undefined || traitsOf(found).systemTable !== 'pg_class') continue;
      if (sqlNameOf(found) === relname && sqlSchemaOf(found) === schema) return found;
    }
  return undefined;
}

/** The error for an object that the reader may not use. It names the schema if that is hidden too. */
export function deniedUse(
  object: CollectionInfo,
  shown: string,
  needed: string,
  { catalog, namespace }: Names,
): Error {
  const schema = sqlSchemaOf(object);
  const entry = catalog.reader?.disclosed?.find(namespace, collectionNameOf('', schema));
  return sqlError(
    '42501',
    `permission denied for ${entry && !catalog.byId(entry.id) ? `schema ${schema}` : shown}`,
    {
      hint: `The role needs ${needed} on the ${shown}, and USAGE on its schema.`,
    },
  );
}

/** @throws 42P01 */
export function mustRelation(name: RelationName & StoredName, schema: Names): CollectionInfo {
  const found = findRelation(name, schema);
  if (found !== undefined) return found;
  const { schemaname, relname, location } = name;
  const disclosed = schema.catalog.reader?.disclosed;
  const denied = disclosed && findRelation(name, { ...schema, catalog: disclosed });
  // The transaction checks the privileges on the table itself.
  if (name.isStored === true && denied !== undefined && storesRows(denied)) return denied;
  if (denied !== undefined)
    throw deniedUse(denied, `${sqlKindOf(denied)} ${relname}`, 'a privilege', schema);
  const other = schema.catalog
    .collections(schema.namespace)
    .filter((each) => schemasFor(schemaname, schema).includes(sqlSchemaOf(each)))
    .map(sqlNameOf)
    .find((each) => each !== relname && each.toLowerCase() === relname);
  const hint =
    other &&
    `Names are folded to lower case unless they are quoted. Perhaps you meant "${other}", with the quotes.`;
  throw sqlError(
    '42P01',
    `relation "${schemaname === undefined ? '' : `${schemaname}.`}${relname}" does not exist`,
    { location, hint },
  );
}
