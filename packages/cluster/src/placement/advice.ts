import {
  type TokenRange,
  catalogShardId,
  shardName,
  sizeOf,
  tokensEnd,
  tokensPerBlock,
  type ShardMap,
} from '@themisdb/sharding';
import type { ClusterState } from '../state/cluster-state.ts';

export type Suggestion = {
  readonly from: number;
  readonly reason: string;
} & (
  | {
      readonly type: 'split' | 'merge';
      /** The target shard. Undefined for a split, whose target is an empty or new shard. */
      readonly to: number | undefined;
      /** For a split of shard 1: whether it keeps only the system range and the whole tables, instead of half. */
      readonly isWhole?: boolean;
    }
  | { readonly type: 'move'; readonly to: number; readonly range: TokenRange }
  | {
      /** Divides a table, or gathers a namespace in its own range. */
      readonly type: 'divide' | 'gather';
      readonly to: undefined;
      readonly namespace: string;
      readonly table: string | undefined;
    }
);

export interface Load {
  readonly map: ShardMap;
  /** Requests per second, by shard. */
  readonly rates: ReadonlyMap<number, number>;
  /** The number of nodes that hold shards. */
  readonly nodes: number;
  /** The minimum request rate at which a shard counts as hot. */
  readonly hotRate: number;
}

/**
 * A shard with fewer ring tokens than this is not split. Its load must come from a few hot keys, which a
 * split would not spread.
 */
const splitTokensMin = tokensEnd / 256n;

/**
 * Suggests splits and merges from the load. The busiest shard is split if it gets twice the average rate
 * of the others, or if there are fewer shards than nodes. Two shards are merged if together they get
 * less than a quarter of the average. The gap between the thresholds prevents oscillation. An idle
 * cluster gets no suggestions, because its rates are not meaningful.
 */
export function suggestionsFor({ map, rates, nodes, hotRate }: Load): readonly Suggestion[] {
  if (rates.size === 0) return [];
  const shards = map.shards
    .map((id) => ({ id, rate: Math.round(rates.get(id) ?? 0), tokens: sizeOf(map.rangesOf(id)) }))
    .sort((a, b) => a.rate - b.rate);
  const total = shards.reduce((sum, { rate }) => sum + rate, 0);
  if (total < hotRate) return [];
  const suggestions: Suggestion[] = [];
  const hot = shards.at(-1)!;
  const others = (total - hot.rate) / (shards.length - 1);
  const isUneven = shards.length < nodes || hot.rate > 2 * others;
  if (hot.rate >= hotRate && isUneven && hot.tokens >= 2n * splitTokensMin) {
    const reason = `${shardName(hot.id)} gets ${hot.rate} of ${total} requests a second`;
    suggestions.push({ type: 'split', from: hot.id, to: undefined, reason });
  }
  // Every node holds shard 1, so nothing is merged into it.
  const [a, b] = shards.filter(({ id }) => id !== 1);
  if (a === undefined || b === undefined || shards.length <= nodes) return suggestions;
  const isCold = a.rate + b.rate < total / shards.length / 4;
  if (isCold && a.tokens + b.tokens <= tokensEnd / BigInt(nodes)) {
    const [from, to] = a.tokens < b.tokens ? [a.id, b.id] : [b.id, a.id];
    const reason = `${shardName(from)} and ${shardName(to)} get ${a.rate + b.rate} of ${total} requests a second`;
    suggestions.push({ type: 'merge', from, to, reason });
  }
  return suggestions;
}

export interface BusyLeader {
  readonly shard: number;
  readonly writesPerSecond: number;
}

/** Finds the shard whose leader limits the writes: it gets many, and over twice the average of the other nodes. */
export function busyLeaderOf({ rates, nodes, hotRate }: Load): BusyLeader | undefined {
  const [[shard, rate] = [0, 0], ...others] = [...rates].sort(([, a], [, b]) => b - a);
  const rest = others.reduce((sum, [, each]) => sum + each, 0);
  const isBusy = nodes > 1 && rate >= hotRate && rate > (2 * rest) / (nodes - 1);
  return isBusy ? { shard, writesPerSecond: Math.round(rate) } : undefined;
}

export interface Sizes {
  readonly map: ShardMap;
  /** The size in bytes, by shard, without the whole tables, which no split would divide. */
  readonly bytes: ReadonlyMap<number, number>;
  /** The number of nodes that hold shards. */
  readonly nodes: number;
  readonly replicas: number;
  readonly shardBytesMax: number;
  readonly shardRules?: ClusterState['shardRules'];
}

/** Shards are split to fill idle nodes only if they are at least this fraction of `shardBytesMax`. */
export const spreadShare: number = 1 / 64;
/** A shard with fewer ring tokens is not split for its size, which then comes from a few large tenants or series. */
const largeTokensMin = tokensEnd / 2048n;

/**
 * Suggests a split from the sizes of the shards:
 *
 * - Every node has a replica of shard 1. Once there are more nodes than replicas, its data therefore moves to a shard
 *   of its own, so that each node stores only a part.
 * - The largest shard is split if it exceeds `shardBytesMax`, or if some nodes would otherwise have no shard to lead.
 */
export function splitForSize({
  map,
  bytes,
  nodes,
  replicas,
  shardBytesMax,
  shardRules = {},
}: Sizes): Suggestion | undefined {
  const split = { type: 'split', to: undefined } as const;
  const tokensOf = (id: number): bigint => sizeOf(map.rangesOf(id));
  const isDivisible = ([id, size]: readonly [number, number]): boolean =>
    shardRules[id] === undefined
      ? size >= shardBytesMax * spreadShare && tokensOf(id) >= largeTokensMin
      : size > shardBytesMax && tokensOf(id) > tokensPerBlock;
  const [largest] = [...bytes].filter(isDivisible).sort(([, a], [, b]) => b - a);
  if (largest === undefined) return undefined;
  const isSpread = nodes > replicas;
  if (
    isSpread &&
    (bytes.get(catalogShardId) ?? 0) >= shardBytesMax * spreadShare &&
    tokensOf(1) >= largeTokensMin
  ) {
    const reason = `all ${nodes} nodes store the data of ${shardName(1)}`;
    return { ...split, from: 1, reason, isWhole: true };
  }
  const [from, size] = largest;
  const holds = `${shardName(from)} holds ${Math.round(size / 1e6)} MB`;
  if (size > shardBytesMax)
    return { ...split, from, reason: `${holds}, more than cluster.shardBytesMax` };
  const withData = map.shards.filter((id) => tokensOf(id) >= largeTokensMin).length;
  if (!isSpread || withData >= nodes) return undefined;
  return { ...split, from, reason: `${holds}, and there are fewer shards with data than nodes` };
}
