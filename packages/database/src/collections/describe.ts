import type { CollectionBody, IndexBody } from '@themisdb/protocol';
import {
  builtInCollation,
  declaredFields,
  holdsData,
  partitionLeaves,
  publicVersionOf,
  sqlKindOf,
  sqlNameOf,
  sqlSchemaOf,
  withStoredSql,
  type Catalog,
  type CollectionInfo,
  type ColumnSpec,
  type IndexInfo,
  type StoredSql,
} from '@themisdb/catalog';
import { sqlIndexNameOf, vectorSpecOf, type Store } from '@themisdb/storage';
import { domainOf, encodingOf, externalValue, sqlColumnType } from '@themisdb/models';
import { formatType } from '@themisdb/sql';
import { shownExpression, shownField, printStored, defaultOfColumn } from '@themisdb/planner';

/**
 * The API representation of a collection: its declaration, its indexes, and an approximate count of its
 * entities. Foreign keys into collections that the caller does not see are left out.
 */
export function describeCollection(
  store: Store,
  collection: CollectionInfo,
  visible: Catalog,
): CollectionBody {
  const { id, namespace, name, model, type, schema, columns } = collection;
  const foreignKeys = collection.foreignKeys
    ?.filter(
      ({ references }) =>
        visible.isPartial !== true || visible.find(namespace, references.collection) !== undefined,
    )
    .map(({ fields: _fields, ...key }) => key);
  const { retention, encryption, shardKey, disjoint } = collection;
  const { keyring: _keyring, ...declared } = encryption ?? {};
  const { partitioning } = collection.sql ?? {};
  const vector = vectorSpecOf(collection);
  const print = (text: StoredSql): string =>
    printStored(text, { catalog: visible, namespace }, 'plain');
  return {
    id,
    namespace,
    name,
    model,
    type,
    ...(schema === undefined ? {} : { schema }),
    ...(columns === undefined
      ? {}
      : { columns: columns.map((column) => describeColumn(column, print)) }),
    ...(collection.sql && {
      sql: {
        kind: sqlKindOf(collection),
        schema: sqlSchemaOf(collection),
        name: sqlNameOf(collection),
        ...(collection.sql.primaryKey && { primaryKey: collection.sql.primaryKey.columns }),
      },
    }),
    ...(foreignKeys === undefined ? {} : { foreignKeys }),
    ...(vector === undefined ? {} : { vector }),
    ...(retention === undefined ? {} : { retention }),
    ...(encryption === undefined ? {} : { encryption: declared }),
    ...(shardKey === undefined ? {} : { shardKey }),
    ...(disjoint === undefined ? {} : { disjoint }),
    indexes: collection.indexes.map((index) => describeIndex(store, collection, index, visible)),
    ...(partitioning && {
      partitioning: {
        by: `${partitioning.strategy.toUpperCase()} (${partitioning.keys.map(({ text }) => print(text)).join(', ')})`,
        partitions: partitioning.partitions
          .map((each) => each.name)
          .filter((each) => visible.find(namespace, each)),
      },
    }),
    ...(collection.access && {
      access: withStoredSql({ access: collection.access }, print).access,
    }),
    count: visible.reader?.isFiltered(collection)
      ? 0
      : partitionLeaves(collection, visible).reduce(
          (sum, leaf) => sum + store.statistics.approximateCount(leaf),
          0,
        ),
    schemaVersion: publicVersionOf(collection),
    ...(holdsData(collection) && { placement: store.placementOf(collection) }),
  } as CollectionBody;
}

/** A column that SQL has declared shows its expressions as they were written, and not as they were compiled. */
function describeColumn(column: ColumnSpec, print: (text: StoredSql) => string): object {
  const { sql, generated, defaultExpression } = column;
  if (sql === undefined) return column;
  const { type, typmod } = sqlColumnType(column);
  const shown = (compiled: string): string =>
    print(defaultOfColumn(column) ?? shownExpression(compiled));
  const encoding = encodingOf(column);
  const [{ domainCheck: _check, domain: _domain, composite: _composite, ...declared }, domain] = [
    sql,
    domainOf(column),
  ];
  return {
    ...column,
    ...(encoding &&
      column.default !== undefined && { default: externalValue(column.default, encoding) }),
    ...(generated && { generated: shown(generated) }),
    ...(defaultExpression && { defaultExpression: shown(defaultExpression) }),
    sql: {
      ...declared,
      ...(sql.expression && { expression: print(sql.expression) }),
      ...(sql.collation && { collation: builtInCollation(sql.collation) }),
      declaredType: domain
        ? domain.name + (domain.isArray === true ? '[]' : '')
        : formatType(type, typmod),
    },
  };
}

/** The API representation of an index, with the statistics the planner uses. */
export function describeIndex(
  store: Store,
  collection: CollectionInfo,
  index: IndexInfo,
  visible: Catalog,
): IndexBody {
  const fields = declaredFields(collection, index).map((field) => shownField(field, collection));
  const { id, name, type, unique, sparse, deduplicate, storedValues, state } = index;
  const { entries, selectivity, inMemory } =
    visible.reader?.readsAllOf(collection) === false
      ? { entries: 0, selectivity: 1 }
      : store.statistics.indexStatistics(index);
  const { geoJson, analyzer, ...params } = index.params;
  const sqlName = sqlIndexNameOf(collection, name);
  return {
    id,
    name,
    ...(sqlName !== name && { sqlName }),
    type,
    fields,
    unique,
    sparse,
    ...(index.global && { global: true }),
    deduplicate,
    storedValues,
    ...(geoJson === undefined ? {} : { geoJson }),
    ...(analyzer === undefined ? {} : { analyzer }),
    ...(Object.keys(params).length === 0 ? {} : { params }),
    state,
    entries,
    selectivity,
    ...(inMemory && { inMemory }),
  } as IndexBody;
}
