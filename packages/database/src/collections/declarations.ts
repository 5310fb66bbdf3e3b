import { vectorSpecOf } from '@themisdb/storage';
import {
  isWholeByDefault,
  type CollectionInfo,
  type CollectionSpec,
  type IndexInfo,
  type IndexSpec,
} from '@themisdb/catalog';

/** Returns the declaration from which an identical collection can be created. */
export function specOf(collection: CollectionInfo): CollectionSpec {
  const {
    id: _id,
    layout: _layout,
    originId: _originId,
    namespaceId: _namespaceId,
    namespace: _namespace,
    colocatedIn,
    home,
    indexes: _indexes,
    uuidNamespace: _uuidNamespace,
    schemaVersion: _schemaVersion,
    publicVersion: _publicVersion,
    state: _state,
    ...declared
  } = collection;
  const isWhole = colocatedIn === undefined ? home !== undefined : isWholeByDefault(collection);
  return { ...declared, isWhole, vector: vectorSpecOf(collection) };
}

/** Returns the declaration from which an identical index can be created. */
export function indexSpecOf(index: IndexInfo): IndexSpec {
  const { name, type, fields, unique, sparse, deduplicate, storedValues, params } = index;
  const spec = { name, type, fields, unique, sparse, deduplicate, storedValues, params };
  return index.global ? { ...spec, global: true } : spec;
}
