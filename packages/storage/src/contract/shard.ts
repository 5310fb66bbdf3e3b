import type { Value } from '@themisdb/base';
import type { TokenRange } from '@themisdb/sharding';
import type { Transaction } from './transaction.ts';

/**
 * Runs a query fragment in a transaction that reads one shard. The fragment and its result are opaque to the store.
 */
export type FragmentRunner = (
  transaction: Transaction,
  fragment: Value,
) => AsyncGenerator<Value, void>;

/**
 * The token ranges of a shard, in ascending order. A shard that has never given nor taken a range remembers none: it
 * has those with which the database was created.
 */
export type OwnedRanges = readonly TokenRange[];

export interface OwnershipChange {
  readonly before: OwnedRanges;
  readonly after: OwnedRanges;
}
