import { catalogShardId } from '@themisdb/sharding';
/**
 * The maximum number of voters in shard 1. More would slow down every commit, so the remaining nodes are
 * learners.
 */
export const systemVotersMax = 5;

/** Returns the initial members of shard 1 that do not vote. The manager later spreads the voters. */
export function firstLearners(members: readonly number[]): readonly number[] {
  return [...members].sort((a, b) => a - b).slice(systemVotersMax);
}

/**
 * Returns the nodes that hold a shard in a new cluster. The result is deterministic, so all nodes agree
 * on it. Shards are assigned round-robin to consecutive nodes. Shard 1 is on every node, because it
 * holds the catalog.
 */
export function firstMembers(
  nodes: readonly number[],
  shard: number,
  replicas: number,
): readonly number[] {
  const sorted = [...nodes].sort((a, b) => a - b);
  if (shard === catalogShardId || sorted.length <= replicas) return sorted;
  return Array.from({ length: replicas }, (_, n) => sorted[(shard - 1 + n) % sorted.length]!);
}
