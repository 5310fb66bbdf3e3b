import { equalValues, objectFrom } from '@themisdb/base';
import {
  attributeOfColumn,
  defaultNamespace,
  isModel,
  isName,
  isWideDecimal,
  models,
  mustName,
  themisError,
  uuidNamespaceOf,
  uuidV5,
} from '@themisdb/protocol';
import {
  type CollectionInfo,
  type CollectionSpec,
  type ForeignKeySpec,
  type IndexInfo,
  type IndexSpec,
  type VectorSpec,
  type IndexDefinition,
  type SqlIndex,
  parseAttributePath,
  publicVersionOf,
  databaseEntryName,
  catalogSchemaOid,
  namespaceIdOf,
  oidOffsets,
} from '@themisdb/catalog';
import type { IdSource } from '../contract/id-source.ts';
import { indexInfo, type IndexedCollection } from './index-info.ts';
import type { IndexKinds } from './index-kinds.ts';
import { columnPairsOf, fieldOfColumn } from './keys.ts';
import { firstLayout } from './row-layout.ts';
import { type OidSource, takeOids } from './oid-assignment.ts';

/** Validates the declaration of a collection and fills in the defaults. */
export async function defineCollection(
  { namespace, colocatedIn, home }: Pick<CollectionInfo, 'namespace' | 'colocatedIn' | 'home'>,
  spec: CollectionSpec,
  deps: OidSource & { readonly indexKinds: IndexKinds },
): Promise<CollectionInfo> {
  const { ids, indexKinds: kinds } = deps;
  mustName(namespace, 'namespace');
  mustName(spec.name, 'collection');
  const model = spec.model ?? 'document';
  if (!isModel(model)) invalid(`model must be one of ${models.join(', ')}`);
  const type = spec.type ?? 'document';
  if (type !== 'document' && type !== 'edge') invalid('type must be "document" or "edge"');
  if (colocatedIn !== undefined && spec.shardKey !== undefined)
    invalid(
      `namespace "${namespace}" is co-located, so all its data shares a shard already; leave out shardKey`,
    );
  checkColumns(spec, model);
  const indexes = indexesOfCollection({ ...spec, type });
  const id = await ids.take('collection', 1);
  const firstIndexId = indexes.length === 0 ? 0 : await ids.take('index', indexes.length);
  // A database that exists keeps its entry in a restore, so that must not have the oid of a restored object.
  const oid =
    spec.name === databaseEntryName
      ? catalogSchemaOid
      : (spec.oid ?? (await takeOids(deps, { namespace, name: spec.name }, oidOffsets.end)));
  return {
    id,
    oid,
    partOids: spec.partOids,
    namespaceId:
      namespace === defaultNamespace ? undefined : (namespaceIdOf(deps.catalog(), namespace) ?? id),
    namespace,
    name: spec.name,
    model,
    type,
    schema: spec.schema,
    columns: spec.columns,
    foreignKeys: spec.foreignKeys,
    retention: spec.retention,
    encryption: spec.encryption,
    shardKey: spec.shardKey,
    disjoint: spec.disjoint === true ? true : undefined,
    sql: spec.sql,
    access: spec.access,
    layout: firstLayout(spec),
    colocatedIn,
    home,
    indexes: indexes.map((index, i) => ({
      ...defineIndex(
        kinds,
        index,
        { id: firstIndexId + i, collectionId: id },
        { ...spec, colocatedIn },
      ),
      state: 'ready' as const,
    })),
    uuidNamespace: uuidNamespaceOf(namespace),
    schemaVersion: 1,
  };
}

/** Returns the definition of an empty collection that can take the place of another. */
export async function defineClone(
  collection: CollectionInfo,
  ids: IdSource,
): Promise<CollectionInfo> {
  const id = await ids.take('collection', 1);
  const first = await ids.take('index', collection.indexes.length);
  return {
    ...collection,
    id,
    originId: collection.originId ?? collection.id,
    indexes: collection.indexes.map((index, n) => ({ ...index, id: first + n, collectionId: id })),
    schemaVersion: 1,
    publicVersion: publicVersionOf(collection) + 1,
  };
}

/** Checks that the model permits columns, and that their names are unique. */
export function checkColumns(
  spec: Pick<CollectionSpec, 'columns' | 'foreignKeys'>,
  model: string,
): void {
  if (model !== 'relational' && spec.columns !== undefined)
    invalid(`columns are for model relational; the model is ${model}`);
  const names = spec.columns?.map(({ name }) => name) ?? [];
  const twice = names.find((name, i) => names.indexOf(name) !== i);
  if (twice !== undefined) invalid(`column ${JSON.stringify(twice)} is declared twice`);
}

/** Returns the indexes that a declaration implies. */
function indexesOfCollection(
  spec: Pick<CollectionSpec, 'type' | 'columns' | 'foreignKeys' | 'vector' | 'shardKey' | 'sql'>,
): IndexSpec[] {
  const edge = spec.type === 'edge' ? [edgeIndex('_from', '_to'), edgeIndex('_to', '_from')] : [];
  const vector = spec.vector === undefined ? [] : [vectorIndexOf(spec.vector)];
  return [...edge, ...vector, ...neededIndexes(spec)];
}

const vectorIndexName = 'vector';

function vectorIndexOf({
  field = 'embedding',
  dimension,
  metric = 'cosine',
}: VectorSpec): IndexSpec {
  const params = objectFrom({ dimension, metric });
  return { name: vectorIndexName, type: 'vector', fields: [field], params };
}

/** Returns the vector declaration of a collection with the model `vector`. */
export function vectorSpecOf({ model, indexes }: CollectionInfo): VectorSpec | undefined {
  const index = indexes.find(({ name }) => name === vectorIndexName);
  if (model !== 'vector' || index === undefined) return undefined;
  return { field: index.fields[0]!, ...(index.params as unknown as VectorSpec) };
}

/** Whether an index was created with its collection, and cannot be dropped separately. */
export function belongsToCollection({ model, type }: CollectionInfo, { name }: IndexInfo): boolean {
  return type === 'edge'
    ? /^edge_(from|to)$/.test(name)
    : model === 'vector' && name === vectorIndexName;
}

/** The index stores the edge's other end, so that traversals need not read the edge records. */
function edgeIndex(end: string, otherEnd: string): IndexSpec {
  return { name: `edge${end}`, type: 'persistent', fields: [end], storedValues: [otherEnd] };
}

type IndexedColumns = Pick<CollectionSpec, 'columns' | 'foreignKeys' | 'shardKey' | 'sql'>;

/**
 * Returns the indexes for unique columns, for those that SQL has declared, and for foreign keys, which are looked
 * up when a referenced row is removed.
 */
export function columnIndexes(spec: IndexedColumns): IndexSpec[] {
  const unique = (spec.columns ?? [])
    .filter((column) => column.unique && column.name !== '_key')
    .map(({ name }): IndexSpec => ({
      name: indexName('unique', name),
      type: 'persistent',
      fields: [name],
      unique: true,
      sparse: true,
    }));
  const foreign = (spec.foreignKeys ?? []).map((key) => indexOfForeignKey(key, spec));
  const declared = (spec.sql?.indexes ?? [])
    .flatMap((index) => {
      const { name, claimFields: fields } = index;
      return fields === undefined
        ? index
        : [
            { ...index, name: `${name}_lookup` },
            { ...index, fields, isEnforcing: true },
          ];
    })
    .map(indexOfSql);
  const seen = new Set<string>();
  return [...unique, ...declared, ...foreign].filter(
    ({ name, fields, unique, sparse, global, params, storedValues }) => {
      const definition = JSON.stringify([
        fields,
        unique,
        sparse ?? params?.['nullsDistinct'] ?? params?.['analyzer'],
        global,
        storedValues,
      ]);
      return !seen.has(name!) && !seen.has(definition) && seen.add(name!).add(definition);
    },
  );
}

function indexOfForeignKey(key: ForeignKeySpec, { shardKey }: IndexedColumns): IndexSpec {
  const columns = [
    ...new Set(key.fields ?? columnPairsOf(key).map(({ column }) => fieldOfColumn(column))),
  ];
  const fields = key.includesShardKey === true ? [shardKey!, ...columns] : columns;
  return { name: indexName('foreign', fields.join('_')), type: 'persistent', fields };
}

/**
 * Like `columnIndexes`, without that of a foreign key whose columns begin a declared index. A table can still have it from an
 * earlier release, until its next change.
 */
export function neededIndexes(spec: IndexedColumns): IndexSpec[] {
  // A traversal cannot use an index with a computed field.
  const isPlain = (field: string): boolean =>
    spec.columns?.some((column) => column.name === field && !isWideDecimal(column)) === true;
  const substitutes = (spec.sql?.indexes ?? []).filter(
    ({ fields, predicate, method, isGlobal }) =>
      (predicate ?? method) === undefined && isGlobal !== true && fields.every(isPlain),
  );
  const foreignKeys = spec.foreignKeys?.filter((key) => {
    const { fields } = indexOfForeignKey(key, spec);
    return !substitutes.some((index) => fields.every((field, i) => index.fields[i] === field));
  });
  return columnIndexes({ ...spec, foreignKeys });
}

/** Returns the index that implements one declared in SQL. */
export function indexOfSql(index: SqlIndex): IndexSpec {
  const { name, fields, isEnforcing, isGlobal, nullsNotDistinct, textConfig: config } = index;
  return {
    name: isName(name) ? name : indexName('sql', uuidV5(new Uint8Array(16), name)),
    type: 'persistent',
    fields,
    ...(config !== undefined && {
      type: 'text',
      params: objectFrom({
        analyzer: objectFrom({ type: 'postgres', properties: objectFrom({ config }) }),
      }),
    }),
    ...(isEnforcing && {
      unique: true,
      // The keys of a partial index are null outside its predicate.
      ...((nullsNotDistinct !== true || index.predicate !== undefined) && {
        params: { nullsDistinct: true },
      }),
    }),
    ...(index.included && {
      storedValues: [...new Set(index.included.map(attributeOfColumn).map(fieldOfColumn))],
    }),
    ...(isGlobal === true && !isEnforcing && { global: true }),
  };
}

/** Validates the declaration of an index and fills in the defaults. @throws INVALID_INDEX */
export function defineIndex(
  kinds: IndexKinds,
  spec: IndexSpec,
  { id, collectionId }: Pick<IndexInfo, 'id' | 'collectionId'>,
  collection: IndexedCollection,
): IndexInfo {
  const definition = kinds.declared(spec.type).define(spec);
  const name = spec.name ?? `idx_${id}`;
  mustName(name, 'index');
  if (spec.global === true) mustBeGlobal(definition, spec, collection);
  const identity = { id, collectionId, name, type: spec.type };
  return indexInfo({ ...identity, state: 'building' }, definition, collection);
}

function mustBeGlobal(
  { global }: IndexDefinition,
  { type }: IndexSpec,
  { colocatedIn }: IndexedCollection,
): void {
  if (global !== true)
    throw themisError('INVALID_INDEX', {
      message: `a ${type} index cannot be global; leave out "global"`,
    });
  if (colocatedIn !== undefined) throw needlessGlobalIndex(colocatedIn);
}

export function needlessGlobalIndex(namespace: string): Error {
  return themisError('INVALID_INDEX', {
    message: `namespace "${namespace}" is co-located, so a lookup reads one shard anyway; leave out "global"`,
  });
}

/** The name under which SQL has declared an index, or else its own. */
export function sqlIndexNameOf({ sql }: CollectionInfo, index: string): string {
  return sql?.indexes?.find((each) => indexOfSql(each).name === index)?.name ?? index;
}

const indexesMax = 128;
/** Each key of a partial index counts as an expression. */
const indexedExpressionsMax = 512;

/**
 * Limits the number of indexes, because a write yields to the event loop only for the slow ones.
 * @throws LIMIT_EXCEEDED
 */
export function checkIndexCount(collection: string, indexes: readonly IndexInfo[]): void {
  const expressions = indexes
    .flatMap(({ fields, storedValues }) => [...fields, ...storedValues])
    .filter((field) => parseAttributePath(field).expression !== undefined);

  for (const [limit, count, max] of [
    ['indexes', indexes.length, indexesMax],
    ['indexed expressions', expressions.length, indexedExpressionsMax],
  ] as const) {
    if (count > max)
      throw themisError('LIMIT_EXCEEDED', {
        message: `collection "${collection}" may have ${max} ${limit}, not ${count}; drop an index first`,
        details: { limit, max },
      });
  }
}

/** Whether `index` matches `spec`, ignoring the name. @throws INVALID_INDEX */
export function isSameIndex(kinds: IndexKinds, index: IndexInfo, spec: IndexSpec): boolean {
  if (index.type !== spec.type) return false;
  const wanted = kinds.declared(spec.type).define(spec);
  return (
    sameList(index.fields, wanted.fields) &&
    sameList(index.storedValues, wanted.storedValues) &&
    index.unique === wanted.unique &&
    index.sparse === wanted.sparse &&
    (index.global === true) === (spec.global === true) &&
    index.deduplicate === wanted.deduplicate &&
    equalValues(index.params, wanted.params)
  );
}

function sameList(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i]);
}

function indexName(kind: string, column: string): string {
  return `${kind}_${column.replace(/[^A-Za-z0-9_-]/g, '_')}`.slice(0, 256);
}

function invalid(why: string): never {
  throw themisError('INVALID_FIELD', { message: `the collection cannot be made: ${why}` });
}
