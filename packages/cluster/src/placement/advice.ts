import { shardName, sizeOf, tokensEnd, type ShardMap } from '@themisdb/sharding';

export interface Suggestion {
  readonly type: 'split' | 'merge';
  readonly from: number;
  /** Undefined for a split, which goes to an empty or a new shard. */
  readonly to: number | undefined;
  readonly reason: string;
}

export interface Load {
  readonly map: ShardMap;
  /** Requests a second, by shard. */
  readonly rates: ReadonlyMap<number, number>;
  /** The number of nodes that hold shards. */
  readonly nodes: number;
  /** No shard below this rate is hot. */
  readonly hotRate: number;
}

/** A shard with fewer tokens is hot because of single keys, which no split can take apart. */
const splitTokensMin = tokensEnd / 256n;

/**
 * Suggests the split of a shard that gets twice the requests of the average other one, or of the busiest while some
 * node has no shard to lead; and the merge of two that together get less than a quarter of the average. The gap between
 * the two rules keeps one from undoing the other. A quiet cluster gets no advice: its rates say nothing.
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
