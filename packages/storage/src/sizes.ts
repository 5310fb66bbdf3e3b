import type { CollectionSize } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import { rangeOf, space, type Space } from './format/keys.ts';
import type { ShardStore } from './store.ts';

/** Counts the entities in a replica of one shard, and estimates the bytes of all its keys. */
export async function sizeOfReplica(store: ShardStore): Promise<{ rows: number; bytes: number }> {
  const { engine, keys } = store.context;
  const catalog = store.catalog();
  const rows = catalog
    .namespaces()
    .flatMap((namespace) => catalog.collections(namespace))
    .reduce((sum, collection) => sum + store.approximateCount(collection), 0);
  return { rows, bytes: await engine.approximateSize(rangeOf(keys.prefix())) };
}

/**
 * Measures the part of a collection that a replica of one shard holds, without reading its data. The claims of unique
 * indexes and the copies in global ones are ordered by ring token, so they count only towards `sizeOfReplica`.
 */
export async function sizeOfCollection(
  store: ShardStore,
  collection: CollectionInfo,
): Promise<CollectionSize> {
  const { engine, keys, searchIndexes } = store.context;
  const bytesOf = (of: Space, id: number): Promise<number> =>
    engine.approximateSize(rangeOf(keys.owned(of, id)));
  const { id, namespace, name, model } = collection;
  const indexes = [];
  for (const index of collection.indexes) {
    const { inMemory } = store.indexStatistics(index);
    indexes.push({
      name: index.name,
      bytes: searchIndexes.diskBytes(index) ?? (await bytesOf(space.index, index.id)),
      memory_bytes: Math.round(inMemory?.bytes ?? 0),
    });
  }
  const pointBytes = model === 'timeseries' ? await bytesOf(space.series, id) : 0;
  return {
    namespace,
    name,
    rows: store.approximateCount(collection),
    data_bytes: (await bytesOf(space.record, id)) + pointBytes,
    history_bytes: await bytesOf(space.history, id),
    indexes,
  };
}
