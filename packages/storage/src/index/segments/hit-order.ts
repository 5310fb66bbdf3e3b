import { compareBytes } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import { type CollectionInfo } from '@themisdb/catalog';
import type { ShardState } from '../../mvcc/shard-state.ts';

interface Ranked {
  readonly uuid: Uuid;
  readonly score: number;
}

export type HitOrder = (a: Ranked, b: Ranked) => number;

/**
 * Orders hits by descending score. Ties are broken in collection scan order, which does not depend on
 * the number of shards.
 */
export function hitOrder({ keys }: Pick<ShardState, 'keys'>, collection: CollectionInfo): HitOrder {
  const keyOf = (uuid: Uuid): Uint8Array =>
    keys.record(collection.id, tokenOf(collection, uuid), uuid);
  return (a, b) => b.score - a.score || compareBytes(keyOf(a.uuid), keyOf(b.uuid));
}
