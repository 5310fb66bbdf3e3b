import { compareBytes } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { ShardState } from '../../mvcc/shard-state.ts';

interface Ranked {
  readonly uuid: Uuid;
  readonly score: number;
}

export type HitOrder = (a: Ranked, b: Ranked) => number;

/** Best first; equal scores in the order of a scan of the collection, which is the same for any number of shards. */
export function hitOrder(
  { keys, tokenOf }: Pick<ShardState, 'keys' | 'tokenOf'>,
  collectionId: number,
): HitOrder {
  const keyOf = (uuid: Uuid): Uint8Array => keys.record(collectionId, tokenOf(uuid), uuid);
  return (a, b) => b.score - a.score || compareBytes(keyOf(a.uuid), keyOf(b.uuid));
}
