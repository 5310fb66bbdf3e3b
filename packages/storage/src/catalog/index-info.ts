import { isWideDecimal, stringifyJson } from '@themisdb/protocol';
import {
  type AttributePath,
  type CollectionInfo,
  type IndexInfo,
  type IndexDefinition,
  parseAttributePath,
  determinesPrefix,
  type ShardKeySpec,
} from '@themisdb/catalog';
import { isPersistent } from './persistent-index.ts';

/** The properties of a collection that its indexes depend on. */
export type IndexedCollection = ShardKeySpec & Pick<CollectionInfo, 'columns' | 'colocatedIn'>;

/** Builds the catalog description of an index from its definition, parsing the attribute paths. */
export function indexInfo(
  identity: Pick<IndexInfo, 'id' | 'collectionId' | 'name' | 'type' | 'state' | 'rowFormat'>,
  { fields, unique, sparse, global, deduplicate, storedValues, params }: IndexDefinition,
  collection: IndexedCollection,
): IndexInfo {
  const routingField = isPersistent(identity)
    ? fields.findIndex((field) => determinesPrefix(collection, field))
    : -1;
  const { columns, colocatedIn } = collection;
  const paths = fields.map((field): AttributePath => {
    const column = isPersistent(identity) ? columns?.find(({ name }) => name === field) : undefined;
    return column !== undefined && isWideDecimal(column)
      ? { steps: [], expression: `\`${field}\`` }
      : parseAttributePath(field);
  });
  return {
    ...(paths.some(({ expression }) => expression !== undefined) && { columns }),
    ...(routingField >= 0 && { routingField }),
    ...(colocatedIn !== undefined && { colocatedIn }),
    ...(global && { global }),
    ...identity,
    fields,
    unique,
    sparse,
    deduplicate,
    storedValues,
    params,
    paths,
    storedPaths: storedValues.map(parseAttributePath),
  };
}

/** Whether this version of the collection has the index in state `building`. */
export function isBuilding(collection: CollectionInfo | undefined, index: IndexInfo): boolean {
  return (
    collection?.indexes.some(({ id, state }) => id === index.id && state === 'building') ?? false
  );
}

/** Returns the definition under which the rows of a collection are decoded for one of its indexes. */
export function indexedAs(
  collection: CollectionInfo,
  index: IndexInfo | undefined,
): CollectionInfo {
  return index?.rowFormat === undefined ? collection : { ...collection, ...index.rowFormat };
}

/** Prepares an index of `wanted` for being built while the catalog still has the definition `stored`. */
export function builtUnder(
  stored: CollectionInfo,
  wanted: CollectionInfo,
  index: IndexInfo,
): IndexInfo {
  const formatOf = ({ layout, columns, shardKey }: CollectionInfo): IndexInfo['rowFormat'] => ({
    layout,
    columns,
    shardKey,
  });
  const [before, after] = [stored, indexedAs(wanted, index)].map(formatOf);
  const isSame = stringifyJson(before as never) === stringifyJson(after as never);
  return { ...index, state: 'building', ...(!isSame && { rowFormat: after }) };
}
