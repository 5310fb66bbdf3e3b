// The catalog of a namespace in PostgreSQL's terms: relations, indexes and constraints, each with an oid.

import { sqlNameOf } from '@themisdb/models';
import { tableColumns, type TableColumn } from '@themisdb/query';
import { quoteIdentifier, quoteLiteral } from '@themisdb/sql';
import {
  columnIndexes,
  columnPairsOf,
  isPersistent,
  type Catalog,
  type CollectionInfo,
  type ForeignKeySpec,
  type IndexInfo,
  type SqlIndex,
} from '@themisdb/storage';

export const schemaOids = { pg_catalog: 11, public: 2200, information_schema: 13_209 } as const;
export const ownerOid = 10;

/** Each collection has a block of oids: its own, then those of its indexes, and then those of its constraints. */
const firstOid = 16_384;
const blockOids = 512;
const constraintsAt = 200;

export function oidOfCollection({ id }: CollectionInfo): number {
  return firstOid + (id % 4_000_000) * blockOids;
}

export interface Relation {
  readonly oid: number;
  readonly name: string;
  readonly kind: 'r' | 'v' | 'S';
  readonly collection: CollectionInfo;
  /** Without those that `*` leaves out. */
  readonly columns: readonly TableColumn[];
  readonly indexes: readonly Index[];
  readonly constraints: readonly Constraint[];
}

export interface Index extends Omit<SqlIndex, 'fields' | 'isEnforcing'> {
  readonly oid: number;
  readonly table: Pick<Relation, 'oid' | 'name' | 'collection'>;
  readonly method: string;
  /** Set if the index was not declared in the definition of an SQL table. */
  readonly stored?: IndexInfo | undefined;
}

export interface Constraint {
  readonly oid: number;
  readonly name: string;
  readonly kind: 'p' | 'u' | 'c' | 'f';
  readonly columns: readonly string[];
  readonly definition: string;
  readonly index?: Index | undefined;
  readonly check?: string | undefined;
  readonly foreignKey?: ForeignKeySpec | undefined;
}

/** The tables, views and sequences of a namespace that a catalog shows. */
export class Relations {
  readonly all: readonly Relation[];
  readonly #byName = new Map<string, Relation | Index>();
  readonly #byOid = new Map<number, Relation | Index | Constraint>();

  /** @param whole The catalog without restrictions, which has the sequences that belong to the visible tables. */
  constructor(catalog: Catalog, whole: Catalog, namespace: string) {
    const visible = catalog.collections(namespace);
    const owned = new Set(
      visible.flatMap(({ columns = [] }) => columns.flatMap(({ sql }) => sql?.sequence ?? [])),
    );
    const sequences = whole
      .collections(namespace)
      .filter(
        (each) =>
          each.sql?.sequence !== undefined &&
          owned.has(sqlNameOf(each)) &&
          catalog.byId(each.id) === undefined,
      );
    this.all = [...visible, ...sequences]
      .map((each) => relationOf(each, catalog))
      .sort((a, b) => a.oid - b.oid);
    for (const relation of this.all) {
      for (const each of [relation, ...relation.indexes, ...relation.constraints])
        this.#byOid.set(each.oid, each);
      for (const index of relation.indexes) this.#byName.set(index.name, index);
    }
    for (const relation of this.all) this.#byName.set(relation.name, relation);
  }

  named(name: string): Relation | Index | undefined {
    return this.#byName.get(name);
  }

  ofCollection(name: string): Relation | undefined {
    return this.all.find(({ collection }) => collection.name === name);
  }

  relation(oid: number): Relation | undefined {
    const found = this.#byOid.get(oid);
    return found !== undefined && 'collection' in found ? found : undefined;
  }

  index(oid: number): Index | undefined {
    const found = this.#byOid.get(oid);
    return found !== undefined && 'table' in found ? found : undefined;
  }

  constraint(oid: number): Constraint | undefined {
    const found = this.#byOid.get(oid);
    return found !== undefined && 'definition' in found ? found : undefined;
  }

  /** The table and column to which a sequence belongs. */
  ownerOf(
    sequence: string,
  ): { readonly table: Relation; readonly column: TableColumn } | undefined {
    for (const table of this.all) {
      const column = table.columns.find(({ spec }) => spec?.sql?.sequence === sequence);
      if (column !== undefined) return { table, column };
    }
    return undefined;
  }
}

function relationOf(collection: CollectionInfo, catalog: Catalog): Relation {
  const { sql } = collection;
  const table = { oid: oidOfCollection(collection), name: sqlNameOf(collection), collection };
  const kind = sql?.view ? 'v' : sql?.sequence ? 'S' : 'r';
  const columns =
    kind === 'S' ? [] : tableColumns(collection).filter(({ isHidden }) => isHidden !== true);
  const indexes =
    kind === 'r'
      ? indexesOf(table, columns).map((each, i) => ({ ...each, table, oid: table.oid + 1 + i }))
      : [];
  const constraints = [
    ...indexes.flatMap(keyConstraint),
    ...(sql?.checks ?? []).map(({ name, text }) => ({
      name,
      kind: 'c' as const,
      columns: columns.map((column) => column.name).filter((column) => text.includes(column)),
      definition: `CHECK (${text})`,
      check: text,
    })),
    // A foreign key to a hidden table would reveal its name.
    ...(collection.foreignKeys ?? []).flatMap((key) => {
      const target = catalog.find(collection.namespace, key.references.collection);
      return target === undefined ? [] : [foreignConstraint(table.name, key, sqlNameOf(target))];
    }),
  ].map((each, i) => ({ ...each, oid: table.oid + constraintsAt + i }));
  return { ...table, kind, columns, indexes, constraints };
}

function indexesOf(
  { name, collection }: Index['table'],
  columns: readonly TableColumn[],
): Omit<Index, 'oid' | 'table'>[] {
  const { sql, indexes, foreignKeys, shardKey } = collection;
  const implied = [...columnIndexes({ foreignKeys, shardKey }), ...columnIndexes({ sql })];
  const rest = columns.find((column) => column.rest !== undefined)?.name;
  const keyOf = (field: string): SqlIndex['keys'][number] => {
    if (columns.some((column) => column.name === field && column.rest === undefined))
      return { column: field, text: quoteIdentifier(field) };
    const steps = field.split('.').map(quoteLiteral);
    return {
      text:
        rest === undefined || /[([]/.test(field)
          ? field
          : `${[rest, ...steps.slice(0, -1)].join(' -> ')} ->> ${steps.at(-1)!}`,
    };
  };
  const byKey = {
    name: `${name}_pkey`,
    keys: [keyOf('_key')],
    isUnique: true,
    constraint: 'primary' as const,
    method: 'hash',
  };
  return [
    ...(columns.some((column) => column.name === '_key') ? [byKey] : []),
    ...(sql?.indexes ?? []).map((index) => ({ ...index, method: 'btree' })),
    ...indexes
      .filter(
        (index) =>
          sql === undefined ||
          !implied.some(
            (each) =>
              each.fields.join() === index.fields.join() && (each.unique ?? false) === index.unique,
          ),
      )
      .map((stored) => ({
        // The names that ThemisDB gives to indexes are unique only within a collection.
        name: /^(edge_|unique_|foreign_|vector$)/.test(stored.name)
          ? `${name}_${stored.name}`
          : stored.name,
        keys: stored.fields.map(keyOf),
        isUnique: stored.unique,
        isGlobal: stored.global,
        nullsNotDistinct: stored.unique && !stored.sparse,
        method: isPersistent(stored)
          ? 'btree'
          : stored.type === 'vector'
            ? 'hnsw'
            : stored.type === 'geo'
              ? 'gist'
              : stored.type === 'ttl'
                ? 'btree'
                : 'gin',
        stored,
      })),
  ];
}

function listOf(names: readonly string[]): string {
  return names.map(quoteIdentifier).join(', ');
}

function keyConstraint(index: Index): Omit<Constraint, 'oid'>[] {
  const { name, constraint, keys, nullsNotDistinct } = index;
  if (constraint === undefined) return [];
  const columns = keys.map(({ column }) => column!);
  const words =
    constraint === 'primary'
      ? 'PRIMARY KEY'
      : nullsNotDistinct === true
        ? 'UNIQUE NULLS NOT DISTINCT'
        : 'UNIQUE';
  return [
    {
      name,
      kind: constraint === 'primary' ? 'p' : 'u',
      columns,
      definition: `${words} (${listOf(columns)})`,
      index,
    },
  ];
}

export function foreignKeyName(table: string, { name, column }: ForeignKeySpec): string {
  return name ?? `${table}_${column}_fkey`;
}

function foreignConstraint(
  table: string,
  key: ForeignKeySpec,
  target: string,
): Omit<Constraint, 'oid'> {
  const pairs = columnPairsOf(key);
  const columns = pairs.map(({ column }) => column);
  const actions = [
    ['UPDATE', key.onUpdate],
    ['DELETE', key.onDelete],
  ].map(([event, action]) => (action ? ` ON ${event} ${action.toUpperCase()}` : ''));
  const definition = `FOREIGN KEY (${listOf(columns)}) REFERENCES ${quoteIdentifier(target)}(${listOf(pairs.map(({ references }) => references))})${actions.join('')}`;
  return { name: foreignKeyName(table, key), kind: 'f', columns, definition, foreignKey: key };
}

/** The text of one key of an index, without its order. */
export function indexKeyText({ column, text }: SqlIndex['keys'][number]): string {
  return column !== undefined || /^\w+\(.*\)$/s.test(text) ? text : `(${text})`;
}

export function indexDefinition(
  { name, table, keys, isUnique, method, predicate, nullsNotDistinct, isGlobal }: Index,
  isQualified: boolean,
): string {
  const listed = keys.map((key) => {
    const { isDescending = false, nullsFirst = isDescending } = key;
    return (
      indexKeyText(key) +
      (isDescending ? ' DESC' : '') +
      (nullsFirst === isDescending ? '' : nullsFirst ? ' NULLS FIRST' : ' NULLS LAST')
    );
  });
  return [
    `CREATE ${isUnique ? 'UNIQUE ' : ''}INDEX ${quoteIdentifier(name)} ON ${isQualified ? 'public.' : ''}${quoteIdentifier(table.name)}`,
    `USING ${method} (${listed.join(', ')})`,
    ...(nullsNotDistinct === true ? ['NULLS NOT DISTINCT'] : []),
    ...(isGlobal === true ? ["WITH (global='true')"] : []),
    ...(predicate === undefined ? [] : [`WHERE ${predicate}`]),
  ].join(' ');
}

/** The default or the generation expression of a column, as SQL. */
export function defaultText({ spec }: TableColumn): string | undefined {
  if (spec === undefined || spec.sql !== undefined) return spec?.sql?.expression;
  const { default: preset = null, defaultExpression, generated } = spec;
  if (preset === null) return defaultExpression ?? generated;
  return typeof preset === 'string'
    ? quoteLiteral(preset)
    : typeof preset === 'object'
      ? quoteLiteral(JSON.stringify(preset))
      : String(preset);
}
