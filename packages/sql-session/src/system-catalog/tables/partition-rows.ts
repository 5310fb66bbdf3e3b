// Partitions in the system tables and their functions.

import {
  boundCheckOf,
  parentOf,
  partitionsOf,
  type CollectionInfo,
  type SqlIndex,
  oidOfCollection,
  keyOfStored,
  isDeepEqual,
} from '@themisdb/catalog';
import { quoteLiteral, quoteIdentifier } from '@themisdb/sql';
import { define } from '../functions/define-function.ts';
import { expressionDefinition } from '../functions/definitions.ts';
import { columnNumber, type Constraint, type Index, type Relation } from '../names/relations.ts';
import type { SessionCatalog } from '../session-catalog.ts';
import { perRelation, type RowSource } from './system-row.ts';

type IndexShape = Omit<SqlIndex, 'fields' | 'isEnforcing'>;

export function isSameIndex(a: IndexShape, b: IndexShape): boolean {
  const shapeOf = (index: IndexShape): unknown => [
    index.keys.map((key) => [keyOfStored(key.text), key.isDescending, key.operatorClass]),
    keyOfStored(index.predicate),
    index.isUnique,
    index.nullsNotDistinct === true,
    index.method,
    index.included,
  ];
  return isDeepEqual(shapeOf(a), shapeOf(b));
}

export function parentRelation(
  { collection }: Pick<Relation, 'collection'>,
  { whole, relations }: SessionCatalog,
): Relation | undefined {
  const parent = parentOf(collection, whole);
  return parent && relations.relation(oidOfCollection(parent));
}

export function parentIndex(index: Index, catalog: SessionCatalog): Index | undefined {
  return parentRelation(index.table, catalog)?.indexes.find((each) => isSameIndex(each, index));
}

export function parentConstraint(
  { name, index }: Constraint,
  table: Relation,
  catalog: SessionCatalog,
): Constraint | undefined {
  return parentRelation(table, catalog)?.constraints.find((each) =>
    index && each.index ? isSameIndex(index, each.index) : each.name === name,
  );
}

/** `pg_class.relpartbound`, as `pg_get_expr` shows it. */
export function boundDefinition(table: Relation, catalog: SessionCatalog): string | undefined {
  const { keys, partitions } = parentRelation(table, catalog)?.collection.sql!.partitioning ?? {};
  const bound = partitions?.find(({ name }) => name === table.collection.name)!.bound;
  if (bound === undefined || bound.kind === 'default') return bound && 'DEFAULT';
  const shown = (value: string | number | null, i: number): string => {
    if (typeof value !== 'string')
      return value === null ? 'NULL' : value < 0 ? 'MINVALUE' : 'MAXVALUE';
    const type = table.columns.find(({ name }) => name === keys![i]!.column)?.type;
    const { context } = catalog.statement!.scope;
    if (type?.name === 'bool') return String(value === 't');
    return type?.name === 'int4' && !value.startsWith('-')
      ? value
      : quoteLiteral(
          type?.name === 'timestamptz' ? type.output(type.input(value, context), context) : value,
        );
  };
  if (bound.kind === 'hash')
    return `FOR VALUES WITH (modulus ${bound.modulus}, remainder ${bound.remainder})`;
  if (bound.kind === 'list')
    return `FOR VALUES IN (${bound.values.map((each) => shown(each, 0)).join(', ')})`;
  return `FOR VALUES FROM (${bound.from.map(shown).join(', ')}) TO (${bound.to.map(shown).join(', ')})`;
}

export const partitionRows: Readonly<Record<string, RowSource>> = {
  pg_inherits: (catalog) =>
    catalog.relations.all.flatMap((table) =>
      [
        [table, parentRelation(table, catalog)],
        ...table.indexes.map((index) => [index, parentIndex(index, catalog)]),
      ].flatMap(([child, parent]) =>
        parent ? { inhrelid: child!.oid, inhparent: parent.oid, inhseqno: 1 } : [],
      ),
    ),
  pg_partitioned_table: perRelation('r', (table, { whole }) => {
    const { strategy, keys } = table.collection.sql?.partitioning ?? {};
    if (keys === undefined) return [];
    const fallback = partitionsOf(table.collection, whole).find(
      ({ bound }) => bound.kind === 'default',
    );
    return {
      partrelid: table.oid,
      partstrat: strategy![0],
      partnatts: keys.length,
      partdefid: fallback && oidOfCollection(fallback.table),
      partattrs: keys.map(({ column }) => columnNumber(table, column)),
    };
  }),
};

/** A table that has to do with partitions, and its ancestors. */
function lineOf(oid: number, catalog: SessionCatalog): Relation[] {
  const line = [];
  for (
    let table = catalog.relations.relation(oid);
    table !== undefined;
    table = parentRelation(table, catalog)
  )
    line.push(table);
  return line.at(-1)?.collection.sql?.partitioning === undefined ? [] : line;
}

export function definePartitionFunctions(): void {
  define<[number]>('pg_get_partkeydef', '(oid) → text', ([oid], catalog) => {
    const table = catalog.relations.relation(oid);
    const { strategy, keys } = table?.collection.sql?.partitioning ?? {};
    const texts = keys?.map(({ column, text }) =>
      column === undefined
        ? expressionDefinition(text, table, false, catalog).replace(/^(?!\w+\(.*\)$).*/s, '($&)')
        : quoteIdentifier(column),
    );
    return texts && `${strategy!.toUpperCase()} (${texts.join(', ')})`;
  });
  define<[number]>('pg_get_partition_constraintdef', '(oid) → text', ([oid], catalog) => {
    const table = catalog.relations.relation(oid);
    const text = table && boundCheckOf(table.collection);
    return text && expressionDefinition(text, table, false, catalog);
  });
  define<[number]>(
    'pg_partition_root',
    '(regclass) → regclass',
    ([oid], catalog) => lineOf(oid, catalog).at(-1)?.oid,
  );
  define<[number]>(
    'pg_partition_ancestors',
    '(regclass) → setof (relid regclass)',
    ([oid], catalog) => lineOf(oid, catalog).map((each) => each.oid),
  );
  define<[number]>(
    'pg_partition_tree',
    '(regclass) → setof (relid regclass, parentrelid regclass, isleaf bool, level int4)',
    ([oid], catalog) => {
      const [first, parent] = lineOf(oid, catalog);
      const found: [CollectionInfo, number | null, number][] = first
        ? [[first.collection, parent?.oid ?? null, 0]]
        : [];
      for (const [table, , level] of found)
        for (const each of partitionsOf(table, catalog.whole))
          found.push([each.table, oidOfCollection(table), level + 1]);
      return found.map(([table, above, level]) => [
        oidOfCollection(table),
        above,
        table.sql!.partitioning === undefined,
        level,
      ]);
    },
  );
}
