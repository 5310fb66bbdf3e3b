import { equalArcs, type ShardMap } from '@themisdb/sharding';
import { type Shard, type ShardStore } from '@themisdb/storage';
import { openLocalShard, type OpenStoreOptions } from '@themisdb/storage/testing';
import { type CoordinatorOptions, Coordinator } from '../coordinator.ts';

/** Opens several unreplicated shards that share one engine and one log, and a coordinator over them. */
export async function openLocalShards(
  options: Omit<OpenStoreOptions, 'shard' | 'initialRanges'> &
    Pick<CoordinatorOptions, 'wholeBytesMax'>,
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
  // Most tests with several shards are about rows on different ones.
  const wholeBytesMax = options.wholeBytesMax ?? (count > 1 ? 0 : Infinity);
  const store = new Coordinator({ env, map, shards, stores, wholeBytesMax });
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
