import { shardName, sizeOf, tokensEnd, type ShardMap } from '@themisdb/sharding';

export interface Suggestion {
  readonly type: 'split' | 'merge';
  readonly from: number;
  /** The target shard. Undefined for a split, whose target is an empty or new shard. */
  readonly to: number | undefined;
  readonly reason: string;
}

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
