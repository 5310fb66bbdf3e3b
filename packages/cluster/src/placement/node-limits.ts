import { shardName, type TokenRange } from '@themisdb/sharding';
import { moveRefused } from './range-moves.ts';

/** What the certificate of a node allows it to store, and where it says that the node stands. Absent fields set no limit. */
export interface NodeLimits {
  readonly shards?: readonly number[] | undefined;
  readonly tokens?: TokenRange | undefined;
  readonly datacenter?: string | undefined;
}

/** Whether a node may store these tokens of a shard. */
export function mayHold(
  { shards, tokens }: NodeLimits,
  shard: number,
  owned: readonly TokenRange[],
): boolean {
  if (shards?.includes(shard) === false) return false;
  return !tokens || owned.every(({ start, end }) => tokens.start <= start && end <= tokens.end);
}

/** MOVE_REFUSED unless all these nodes may store the tokens that a shard is to get. */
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
