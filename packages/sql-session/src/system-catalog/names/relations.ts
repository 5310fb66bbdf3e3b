// The catalog of a namespace in PostgreSQL's terms: relations, indexes and constraints, each with an oid.

import type { Value } from '@themisdb/base';
import {
  collectionNameOf,
  isTemporary,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  type Catalog,
  type CollectionInfo,
  type Deferrable,
  type ForeignKeySpec,
  type IndexInfo,
  type SqlIndex,
  oidOfCollection,
} from '@themisdb/catalog';
import {
  ginKeysOfField,
  sqlTextOfField,
  sqlTree,
  tableColumns,
  textSearchConfigOf,
  typeDefinedBy,
  type TableColumn,
} from '@themisdb/planner';
import { enumType, quoteIdentifier, quoteLiteral, type SqlType } from '@themisdb/sql';
import { columnIndexes, columnPairsOf, hasDistinctNulls, isPersistent } from '@themisdb/storage';
import { columnOfAttribute } from '@themisdb/protocol';
import { constraintsAt, firstOidOfBlock, oidOfSchema, rowTypeAt } from './oids.ts';
import type { QualifiedName } from './stored-text.ts';
import { pathOfTextField } from '../text-field.ts';
import { metricOfOperatorClass } from '../tables/operator-classes.ts';
import { indexDefinitionOption, isAqlField } from '../models.ts';

export interface Relation extends QualifiedName {
  readonly oid: number;
  /** `pg_class.relkind`, or `d` for a domain. */
  readonly kind: 'r' | 'v' | 'm' | 'S' | 'c' | 'd';
  readonly collection: CollectionInfo;
  /** Without those that `*` leaves out. */
  readonly columns: readonly TableColumn[];
  readonly indexes: readonly Index[];
  readonly constraints: readonly Constraint[];
}

export interface Index extends Omit<SqlIndex, 'fields' | 'isEnforcing'> {
  readonly oid: number;
  readonly schema: string;
  readonly table: Pick<Relation, 'oid' | 'schema' | 'name' | 'collection'>;
  readonly method: string;
  /** Set if the index was not declared in the definition of an SQL table. */
  readonly stored?: IndexInfo | undefined;
}

export interface Constraint {
  readonly oid: number;
  readonly name: string;
  readonly kind: 'p' | 'u' | 'c' | 'f';
  /** Empty for a check constraint; see `constrainedColumns`. */
  readonly columns: readonly string[];
  readonly index?: Index | undefined;
  readonly check?: string | undefined;
  readonly deferrable?: Deferrable | undefined;
  readonly isNotValid?: boolean | undefined;
  readonly isNoInherit?: boolean | undefined;
  readonly foreignKey?: ForeignKeySpec | undefined;
}

/** A new version of the catalog shares most definitions with the previous one. */
const known = new WeakMap<CollectionInfo, Relation>();

export function groupedBy<Item>(
  items: readonly Item[],
  keysOf: (item: Item) => readonly Value[],
): Map<Value, Item[]> {
  const groups = new Map<Value, Item[]>();
  for (const item of items)
    for (const key of keysOf(item))
      if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
  return groups;
}

/** `pg_attribute.attnum`, or 0 if there is no such column. */
export function columnNumber(relation: Relation, name: string | undefined): number {
  return name === undefined
    ? 0
    : attributesOf(relation).findIndex((column) => column.name === name) + 1;
}

/** The columns by their numbers. A dropped one keeps its place, without a name. */
export function attributesOf({
  columns,
  collection: { layout },
}: Relation): readonly { readonly name?: string | undefined }[] {
  const firstOwn = columns.findIndex(({ spec }) => spec !== undefined);
  return layout === undefined
    ? columns
    : firstOwn <= 0
      ? layout.slots.map(({ name }) => ({ name: name && columnOfAttribute(name) }))
      : [...columns.slice(0, firstOwn), ...layout.slots];
}

export function columnAt(relation: Relation, number: number): TableColumn | undefined {
  return relation.columns.find(({ name }) => columnNumber(relation, name) === number);
}

/** The name under which `information_schema` lists NOT NULL as a check constraint. */
export function notNullName(table: Relation, column: string): string {
  return `${oidOfSchema(table.schema)}_${table.oid}_${columnNumber(table, column)}_not_null`;
}

/** The key of an object in a map. */
function keyOf({ schema, name }: QualifiedName): string {
  return `${schema}\0${name}`;
}

/** The schemas, types, tables, views and sequences of a namespace that a catalog shows. */
export class Relations {
  readonly all: readonly Relation[];
  readonly schemas: readonly string[];
  /** The enum types. Those of the visible columns are included. */
  readonly types: readonly SqlType[];
  /** The collections that stand for schemas, enum types and functions. */
  readonly others: readonly CollectionInfo[];
  readonly #byName = new Map<string, Relation | Index>();
  readonly #byOid = new Map<number, Relation | Index | Constraint>();
  readonly #memos = new Map<unknown, unknown>();
  readonly #typesByName = new Map<string, SqlType>();

  /**
   * @param whole The catalog without restrictions, which has the sequences that belong to the visible tables.
   * @param temporarySchema The only temporary schema that is shown.
   */
  constructor(
    catalog: Catalog,
    whole: Catalog,
    namespace: string,
    temporarySchema: string | undefined,
  ) {
    const visible = catalog
      .collections(namespace)
      .filter((each) => !isTemporary(each.name) || sqlSchemaOf(each) === temporarySchema);
    const isOther = (each: CollectionInfo): boolean =>
      each.sql?.type === undefined && /type|schema|function/.test(sqlKindOf(each));
    const owned = new Set(
      visible.flatMap(({ columns = [], sql: table }) =>
        columns.flatMap(({ sql }) =>
          sql?.sequence === undefined ? [] : collectionNameOf(sql.sequence, table?.schema),
        ),
      ),
    );
    const sequences = whole
      .collections(namespace)
      .filter(
        (each) =>
          each.sql?.sequence !== undefined &&
          owned.has(each.name) &&
          catalog.byId(each.id) === undefined,
      );
    this.others = visible.filter(isOther);
    this.all = [...visible.filter((each) => !isOther(each)), ...sequences]
      .map((each) => {
        // A text index shows the names of its analyzer, which are not part of the collection.
        if (catalog.isPartial === true || each.indexes.some(({ type }) => type === 'text'))
          return relationOf(each, catalog);
        if (!known.has(each)) known.set(each, relationOf(each, catalog));
        return known.get(each)!;
      })
      .sort((a, b) => a.oid - b.oid);
    for (const relation of this.all) {
      for (const each of [relation, ...relation.indexes, ...relation.constraints])
        this.#byOid.set(each.oid, each);
      for (const index of relation.indexes) this.#byName.set(keyOf(index), index);
    }
    for (const relation of this.all) this.#byName.set(keyOf(relation), relation);
    const enums = [...visible.flatMap(({ columns = [] }) => columns), ...this.others].flatMap(
      ({ sql }) => sql?.enum ?? [],
    );
    for (const each of enums) this.#typesByName.set(keyOf(each), enumType(each));
    this.types = [...this.#typesByName.values()];
    this.schemas = [
      ...new Set([
        ...sqlTree.schemaNames,
        ...visible.map(sqlSchemaOf),
        ...enums.map(({ schema }) => schema),
      ]),
    ];
  }

  /** Computes a value once for this version of the catalog. */
  memo<Result>(key: unknown, compute: () => Result): Result {
    if (!this.#memos.has(key)) this.#memos.set(key, compute());
    return this.#memos.get(key) as Result;
  }

  named(name: QualifiedName): Relation | Index | undefined {
    return this.#byName.get(keyOf(name));
  }

  typeNamed(name: QualifiedName): SqlType | undefined {
    return this.#typesByName.get(keyOf(name));
  }

  routine(oid: number): CollectionInfo | undefined {
    return this.memo(
      'routines',
      () =>
        new Map(
          this.others
            .filter(({ sql }) => sql!.routine)
            .map((each) => [oidOfCollection(each), each]),
        ),
    ).get(oid);
  }

  /** The oid of a declared type. The copy of a definition in a column has an outdated one after a restore. */
  typeOid({ type, domain }: Pick<sqlTree.ModifiedType, 'type' | 'domain'>): number {
    const name = domain ?? (type.element ?? type).composite;
    const found = name && this.named(name);
    return found === undefined
      ? type.oid
      : found.oid +
          rowTypeAt +
          Number(domain ? domain.isArray === true : type.element !== undefined);
  }

  /** Finds a type that is not built in. A domain stands for its base type. */
  type(oid: number): SqlType | undefined {
    const relation = this.relation(firstOidOfBlock(oid));
    if (relation !== undefined && oid >= relation.oid + rowTypeAt) {
      const { type } = typeDefinedBy(relation.collection);
      return oid === relation.oid + rowTypeAt ? type : type.array;
    }
    const found = this.types.find((type) => type.oid === oid || type.array!.oid === oid);
    return found?.oid === oid ? found : found?.array;
  }

  ofCollection(name: string): Relation | undefined {
    return this.#grouped('collection', ({ collection }) => [collection.name], name)[0];
  }

  /** The relations that have an oid or a name, or whose row type, index or constraint has it. */
  having(key: Value): readonly Relation[] {
    return this.#grouped(
      'part',
      (each) => [
        ...[each, ...each.indexes, ...each.constraints].flatMap(({ oid, name }) => [oid, name]),
        ...each.columns
          .filter(({ isNotNull }) => isNotNull)
          .map(({ name }) => notNullName(each, name)),
        each.oid + rowTypeAt,
        each.oid + rowTypeAt + 1,
        `_${each.name}`,
      ],
      key,
    );
  }

  /** The tables with a foreign key to a table. */
  referrersOf({ collection }: Relation): readonly Relation[] {
    return this.#grouped(
      'target',
      ({ constraints }) =>
        constraints.flatMap(({ foreignKey }) => foreignKey?.references.collection ?? []),
      collection.name,
    );
  }

  #grouped(
    name: string,
    keysOf: (relation: Relation) => readonly Value[],
    key: Value,
  ): readonly Relation[] {
    return this.memo(name, () => groupedBy(this.all, keysOf)).get(key) ?? [];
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
    return found !== undefined && 'kind' in found && !('collection' in found) ? found : undefined;
  }

  /** The table and column to which a sequence belongs. */
  ownerOf(
    sequence: QualifiedName,
  ): { readonly table: Relation; readonly column: TableColumn } | undefined {
    for (const table of this.#grouped(
      'sequence',
      ({ columns }) => columns.flatMap(({ spec }) => spec?.sql?.sequence ?? []),
      sequence.name,
    )) {
      if ((table.collection.sql?.schema ?? 'public') !== sequence.schema) continue;
      const column = table.columns.find(({ spec }) => spec?.sql?.sequence === sequence.name);
      if (column !== undefined) return { table, column };
    }
    return undefined;
  }
}

function relationOf(collection: CollectionInfo, catalog: Catalog): Relation {
  const { sql } = collection;
  const table = {
    oid: oidOfCollection(collection),
    schema: sqlSchemaOf(collection),
    name: sqlNameOf(collection),
    collection,
  };
  const kind = sql?.type
    ? (sql.type[0] as 'c' | 'd')
    : sql?.view?.materialized
      ? 'm'
      : sql?.view
        ? 'v'
        : sql?.sequence
          ? 'S'
          : 'r';
  const columns =
    kind === 'S' ? [] : tableColumns(collection).filter(({ isHidden }) => isHidden !== true);
  const indexes =
    kind === 'r' || kind === 'm'
      ? indexesOf(table, columns, catalog).map((each, i) => ({
          ...each,
          table,
          schema: table.schema,
          oid: table.oid + 1 + i,
        }))
      : [];
  const constraints = [
    ...indexes.flatMap(keyConstraint),
    ...(sql?.checks ?? [])
      .filter(({ isBound }) => !isBound)
      .map(({ name, text, isNotValid, isNoInherit }) => ({
        name,
        isNotValid,
        isNoInherit,
        kind: 'c' as const,
        columns: [],
        check: text,
      })),
    // A foreign key to a hidden table would reveal its name.
    ...(collection.foreignKeys ?? []).flatMap((key) => {
      const target = catalog.find(collection.namespace, key.references.collection);
      return target === undefined ? [] : [foreignConstraint(table.name, key)];
    }),
  ].map((each, i) => ({ ...each, oid: table.oid + constraintsAt + i }));
  return { ...table, kind, columns, indexes, constraints };
}

function indexesOf(
  { name, collection }: Index['table'],
  columns: readonly TableColumn[],
  catalog: Catalog,
): Omit<Index, 'oid' | 'schema' | 'table'>[] {
  const { sql, indexes, foreignKeys, shardKey } = collection;
  const implied = [...columnIndexes({ foreignKeys, shardKey }), ...columnIndexes({ sql })];
  const rest = columns.find((column) => column.rest !== undefined)?.name;
  const indexKeyOf = (field: string, operator = '->>'): SqlIndex['keys'][number] => {
    const column = columns.find(
      (each) => each.attribute === field && each.rest === undefined,
    )?.name;
    if (column !== undefined) return { column, text: quoteIdentifier(column) };
    if (field.startsWith('(PG(')) return { text: sqlTextOfField(field, collection) };
    if (isAqlField(field)) return { text: quoteLiteral(field) };
    const steps = field.split('.').map(quoteLiteral);
    return {
      text:
        rest === undefined || /[([]/.test(field)
          ? field
          : `${[rest, ...steps.slice(0, -1)].join(' -> ')} ${operator} ${steps.at(-1)!}`,
    };
  };
  const searchKeyOf = ({ fields, params }: (typeof indexes)[number]): SqlIndex['keys'][number] => {
    const texts = fields
      .map((field) => `coalesce(${indexKeyOf(field).text}, '')`)
      .join(" || ' ' || ");
    return { text: `to_tsvector('${textSearchConfigOf(params['analyzer']!)}', ${texts})` };
  };
  const tuningOf = (stored: (typeof indexes)[number]): Index['tuning'] => {
    const option =
      stored.type === 'ttl'
        ? `expire_after=${stored.params['expireAfter'] as number} seconds`
        : indexDefinitionOption(collection, stored, catalog);
    return option === undefined
      ? sql?.tuning?.ofIndexes?.find((each) => each.name === stored.name)
      : { options: [option] };
  };
  const byKey = {
    name: `${name}_pkey`,
    keys: [indexKeyOf('_key')],
    isUnique: true,
    constraint: 'primary' as const,
    method: 'hash',
  };
  return [
    ...(columns.some((column) => column.attribute === '_key') ? [byKey] : []),
    ...(sql?.indexes ?? []).map((index) => ({ ...index, method: index.method ?? 'btree' })),
    ...indexes
      // These belong to a transaction that is open, or was rolled back.
      .filter(({ state }) => state === 'ready' || collection.state === undefined)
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
        keys:
          stored.type === 'text'
            ? [searchKeyOf(stored)]
            : stored.paths[0]?.expandAfter === 0 && !isAqlField(stored.fields[0]!)
              ? ginKeysOfField(stored.fields[0]!, collection)
              : stored.type === 'geo' && stored.fields.length === 2
                ? [
                    {
                      text: `st_makepoint(${stored.fields
                        .toReversed()
                        .map((field) => `(${indexKeyOf(field).text})::float8`)
                        .join(', ')})`,
                    },
                  ]
                : stored.fields.map(pathOfTextField).map((field) => ({
                    ...indexKeyOf(
                      field,
                      stored.unique && stored.fields.includes(field) ? '->' : '->>',
                    ),
                    operatorClass: Object.keys(metricOfOperatorClass).find(
                      (each) => metricOfOperatorClass[each] === stored.params['metric'],
                    ),
                  })),
        isUnique: stored.unique,
        isGlobal: stored.global,
        tuning: tuningOf(stored),
        nullsNotDistinct: stored.unique && !stored.sparse && !hasDistinctNulls(stored),
        method:
          isPersistent(stored) && stored.paths[0]!.expandAfter !== 0
            ? 'btree'
            : stored.type === 'vector'
              ? 'hnsw'
              : stored.type === 'geo'
                ? 'gist'
                : stored.type === 'ttl'
                  ? 'ttl'
                  : 'gin',
        stored,
      })),
  ];
}

function keyConstraint(index: Index): Omit<Constraint, 'oid'>[] {
  const { name, constraint, keys } = index;
  if (constraint === undefined) return [];
  return [
    {
      name,
      kind: constraint === 'primary' ? 'p' : 'u',
      columns: keys.map(({ column }) => column!),
      index,
      deferrable: index.deferrable,
    },
  ];
}

export function foreignKeyName(table: string, { name, column }: ForeignKeySpec): string {
  return name ?? `${table}_${column}_fkey`;
}

function foreignConstraint(table: string, key: ForeignKeySpec): Omit<Constraint, 'oid'> {
  const columns = columnPairsOf(key).map(({ column }) => columnOfAttribute(column));
  return {
    name: foreignKeyName(table, key),
    kind: 'f',
    columns,
    foreignKey: key,
    deferrable: key.deferrable,
    isNotValid: key.isNotValid,
  };
}
