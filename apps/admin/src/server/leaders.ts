import type { ShardBody, TopologyBody } from './topology.ts';

/** Returns the leader of a single-shard cluster, or null if there are several shards. */
export function soleLeaderOf({ shards, leader }: TopologyBody): number | null {
  return shards.length === 1 ? leader : null;
}

export function leaderlessOf({ shards }: TopologyBody): readonly ShardBody[] {
  return shards.filter(({ leader }) => leader === null);
}
