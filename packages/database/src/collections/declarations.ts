import { vectorSpecOf } from '@themisdb/storage';
import type { CollectionInfo, CollectionSpec, IndexInfo, IndexSpec } from '@themisdb/catalog';

/** Returns the declaration from which an identical collection can be created. */
export function specOf(collection: CollectionInfo): CollectionSpec {
  const {
    id: _id,
    layout: _layout,
    originId: _originId,
    namespaceId: _namespaceId,
    namespace: _namespace,
    colocatedIn: _colocatedIn,
    indexes: _indexes,
    uuidNamespace: _uuidNamespace,
    schemaVersion: _schemaVersion,
    publicVersion: _publicVersion,
    state: _state,
    ...declared
  } = collection;
  return { ...declared, vector: vectorSpecOf(collection) };
}

/** Returns the declaration from which an identical index can be created. */
export function indexSpecOf(index: IndexInfo): IndexSpec {
  const { name, type, fields, unique, sparse, deduplicate, storedValues, params } = index;
  const spec = { name, type, fields, unique, sparse, deduplicate, storedValues, params };
  return index.global ? { ...spec, global: true } : spec;
}
