import { equalArcs, type ShardMap } from '@themisdb/sharding';
import {
  openStore,
  participantOf,
  type OpenStoreOptions,
  type Shard,
  type Store,
} from '@themisdb/storage';
import { Coordinator } from './coordinator.ts';

/** Opens several unreplicated shards that share one engine and one log, and a coordinator over them. */
export async function openLocalShards(
  options: Omit<OpenStoreOptions, 'shard' | 'initialRanges'>,
  count: number,
  map: ShardMap = equalArcs(count),
): Promise<LocalShards> {
  const stores = new Map<number, Store>();
  const shards = new Map<number, Shard>();
  for (let shard = 1; shard <= count; shard++) {
    const store = await openStore({ ...options, shard, initialRanges: map.rangesOf(shard) });
    stores.set(shard, store);
    shards.set(shard, participantOf(store));
  }
  const { env } = options;
  const store = new Coordinator({ env, map, shards, stores });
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
