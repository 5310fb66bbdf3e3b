// A shard records when it last committed a transaction together with each other shard: the primary shard does so for all
// participants, and a participant for the primary. A replica that has applied its log up to that time has its part of these
// transactions, committed or in doubt. See `takeWithReplicas` in the coordinator.

import type { Timestamp } from '../contract/transaction.ts';
import { getU32, getU64, setU32 } from '../format/codec/integers.ts';
import type { CommandWriter } from '../format/command.ts';
import { KeySpace, metaName, rangeOf } from '../format/keys.ts';
import { timestampBytes } from '../format/timestamp.ts';
import type { ShardSnapshot } from './shard.ts';
import type { ShardWriteSet } from './write-set.ts';

/** A set of collections in 32 bits. Collections can share a bit, which bounds the number of records. */
export type CollectionMask = number;

const allCollections: CollectionMask = ~0;

export function maskOf(collectionId: number): CollectionMask {
  return 1 << (collectionId % 32);
}

export function recordSharedCommit(
  keys: KeySpace,
  command: CommandWriter,
  { schema, schemaStep, transfer }: ShardWriteSet,
  { others, timestamp }: { readonly others: readonly number[]; readonly timestamp: Timestamp },
): void {
  let mask = (schemaStep ?? transfer) === undefined ? 0 : allCollections;
  // These are the collections of the whole transaction, not only of this shard's part.
  for (const id of schema.keys()) mask |= maskOf(id);
  const value = timestampBytes(timestamp);
  for (const other of others) {
    const prefix = keys.meta(metaName.sharedCommit, other);
    const key = new Uint8Array(prefix.length + 4);
    key.set(prefix);
    setU32(key, prefix.length, mask >>> 0);
    command.put(key, value);
  }
}

/** Returns the collections of the transactions that `state` has, but of which one of `replicas` may lack its part. */
export async function collectionsAhead(
  shard: number,
  state: ShardSnapshot,
  replicas: ReadonlyMap<number, ShardSnapshot>,
): Promise<CollectionMask> {
  let mask = 0;
  for await (const entries of state.scan(
    rangeOf(new KeySpace(shard).meta(metaName.sharedCommit)),
    {},
  ))
    for (const { key, value } of entries) {
      const replica = replicas.get(getU32(key, key.length - 8));
      if (replica !== undefined && replica.timestamp < getU64(value, 0))
        mask |= getU32(key, key.length - 4);
    }
  return mask;
}
