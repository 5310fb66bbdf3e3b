import { equalArcs, type ShardMap } from '@themisdb/sharding';
import {
  openStore,
  participantOf,
  type OpenStoreOptions,
  type Shard,
  type Store,
} from '@themisdb/storage';
import { Coordinator } from './coordinator.ts';

/** Opens several shards on one engine and one log, each without replicas, and the store over them. */
export async function openLocalShards(
  options: Omit<OpenStoreOptions, 'shard' | 'spans'>,
  count: number,
  map: ShardMap = equalArcs(count),
): Promise<LocalShards> {
  const stores = new Map<number, Store>();
  const shards = new Map<number, Shard>();
  for (let shard = 1; shard <= count; shard++) {
    const store = await openStore({ ...options, shard, isSharded: true });
    stores.set(shard, store);
    shards.set(shard, participantOf(store));
  }
  const { env, rules } = options;
  const store = await Coordinator.open({ env, map, shards, stores, rules });
  const close = async (): Promise<void> => {
    await store.close();
    for (const each of stores.values()) await each.close();
  };
  return { store, stores, close };
}

export interface LocalShards {
  readonly store: Coordinator;
  readonly stores: ReadonlyMap<number, Store>;
  close(): Promise<void>;
}
