import { totalBytes, type CollectionSize, type ShardSize } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import { sizeOfCollection, sizeOfReplica } from '@themisdb/storage';
import { systemNamespace } from '@themisdb/database';
import { storesRows } from '@themisdb/catalog';
import type { NodeData } from '../contract/node-data.ts';

/** The sizes of the replicas on one node. */
export interface ReplicaSizes {
  /** All replicas. */
  readonly shards: readonly ShardSize[];
  /** The shards whose collections were measured. */
  readonly itemized: readonly string[];
  /** The sums over those shards, largest first. */
  readonly collections: readonly CollectionSize[];
}

/**
 * Measures every replica of this node, and the collections in the shards of `itemize`. The engine gets one request
 * at a time, so that reads and writes are not delayed.
 *
 * @throws STORE_FAILED if the engine has stopped.
 */
export async function measureReplicas(
  replicas: NodeData['shards'],
  itemize: readonly number[],
): Promise<ReplicaSizes> {
  const shards: ShardSize[] = [];
  const itemized: string[] = [];
  let collections: CollectionSize[] = [];
  for (const [shard, replica] of replicas) {
    if (!replica.status().isMember) continue;
    const { store } = replica;
    shards.push({ shard_id: shardName(shard), ...(await sizeOfReplica(store)) });
    if (!itemize.includes(shard)) continue;
    itemized.push(shardName(shard));
    const catalog = store.catalog();
    for (const namespace of catalog.namespaces().filter((name) => name !== systemNamespace))
      for (const collection of catalog.collections(namespace))
        if (storesRows(collection) && collection.sql?.database === undefined)
          collections.push(await sizeOfCollection(store, collection));
    collections = addSizes(collections);
  }
  return { shards, itemized, collections };
}

/** Adds up the parts of each collection, and sorts the collections by size, largest first. */
export function addSizes(parts: readonly CollectionSize[]): CollectionSize[] {
  const sums = new Map<string, CollectionSize>();
  for (const part of parts) {
    const key = `${part.namespace}/${part.name}`;
    const sum = sums.get(key);
    sums.set(key, sum === undefined ? part : add(sum, part));
  }
  return [...sums.values()].sort((a, b) => totalBytes(b) - totalBytes(a));
}

function add(a: CollectionSize, b: CollectionSize): CollectionSize {
  const indexes = new Map(a.indexes.map((index) => [index.name, index]));
  for (const { name, bytes, memory_bytes } of b.indexes) {
    const other = indexes.get(name);
    indexes.set(name, {
      name,
      bytes: bytes + (other?.bytes ?? 0),
      memory_bytes: memory_bytes + (other?.memory_bytes ?? 0),
    });
  }
  return {
    ...a,
    rows: a.rows + b.rows,
    data_bytes: a.data_bytes + b.data_bytes,
    history_bytes: a.history_bytes + b.history_bytes,
    indexes: [...indexes.values()],
  };
}
