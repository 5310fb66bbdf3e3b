import type { Value } from '@themisdb/base';
import type { Vector } from '@themisdb/columnar';
import type { TokenRange } from '@themisdb/sharding';
import type { Transaction } from './transaction.ts';

/** Runs a query fragment on one node. The fragment and its result are opaque to the store. */
export type FragmentRunner = (
  sources: FragmentSources,
  fragment: Value,
) => AsyncGenerator<FragmentOutput, void>;

/** Rows as a vector for each column, or a message. */
export type FragmentOutput = { readonly vectors: readonly Vector[] } | { readonly message: Value };

/** The read-only transactions of a fragment. They all read the snapshot of the query. */
export interface FragmentSources {
  /**
   * One transaction for each shard that this node scans, which sees only that shard. `position` is the rank of the
   * shard among all shards of the query, in ring order.
   */
  readonly parts: readonly { readonly position: number; readonly transaction: Transaction }[];
  /** Reads the joined collections, wherever their shards are. */
  readonly joins: Transaction;
}

/**
 * The token ranges that a shard owns, in ascending order. They are stored only after the shard has taken
 * part in a range move. Until then, the shard owns the ranges assigned when the database was created.
 */
export type OwnedRanges = readonly TokenRange[];

export interface OwnershipChange {
  readonly before: OwnedRanges;
  readonly after: OwnedRanges;
}
