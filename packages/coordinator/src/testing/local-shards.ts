import { equalArcs, type ShardMap } from '@themisdb/sharding';
import { type Shard, type ShardStore } from '@themisdb/storage';
import { openLocalShard, type OpenStoreOptions } from '@themisdb/storage/testing';
import { Coordinator } from '../coordinator.ts';

/** Opens several unreplicated shards that share one engine and one log, and a coordinator over them. */
export async function openLocalShards(
  options: Omit<OpenStoreOptions, 'shard' | 'initialRanges'>,
  count: number,
  map: ShardMap = equalArcs(count),
): Promise<LocalShards> {
  const stores = new Map<number, ShardStore>();
  const shards = new Map<number, Shard>();
  for (let shard = 1; shard <= count; shard++) {
    const store = await openLocalShard({ ...options, shard, initialRanges: map.rangesOf(shard) });
    stores.set(shard, store);
    shards.set(shard, store.participant);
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
  readonly stores: ReadonlyMap<number, ShardStore>;
  close(): Promise<void>;
}
