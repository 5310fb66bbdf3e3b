import { rangesOfHome, transitHome, shardName, type TokenRange } from '@themisdb/sharding';
import { withoutRange } from '@themisdb/storage';
import { moveRefused } from './errors.ts';

/**
 * The data that a node's certificate permits it to store, and its certified datacenter. Absent fields
 * impose no limit.
 */
export interface NodeLimits {
  readonly shards?: readonly number[] | undefined;
  readonly tokens?: TokenRange | undefined;
  readonly datacenter?: string | undefined;
}

/** Whether a node may store the given ring tokens of a shard. */
export function mayHold(
  { shards, tokens }: NodeLimits,
  shard: number,
  owned: readonly TokenRange[],
): boolean {
  if (shards?.includes(shard) === false) return false;
  if (tokens === undefined) return true;
  // The transit brings a shard only the rows that its other tokens entitle it to.
  const counted = rangesOfHome(transitHome).reduce(withoutRange, owned);
  return counted.every(({ start, end }) => tokens.start <= start && end <= tokens.end);
}

/** @throws MOVE_REFUSED unless all `nodes` may store the ranges that the shard is about to receive. */
export function mustAllHold(
  limitsOf: (node: number) => NodeLimits,
  nodes: readonly number[],
  shard: number,
  ranges: readonly TokenRange[],
): void {
  const barred = nodes.find((node) => !mayHold(limitsOf(node), shard, ranges));
  if (barred === undefined) return;
  throw moveRefused(
    `node ${barred} holds ${shardName(shard)}, and its certificate does not allow it these tokens: move them to another shard, or issue a wider certificate`,
  );
}
