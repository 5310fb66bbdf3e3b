import type { Value } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import type { TokenRange } from '@themisdb/sharding';
import type { EdgeLists, EdgeRequest } from './adjacency.ts';
import type { SearchRequest } from './in-memory-index.ts';
import type { Timestamp, Transaction } from './transaction.ts';

/**
 * What a transaction over several shards asks of each of them. The leader of the shard answers; anybody else
 * rejects with NOT_LEADER. Keys are those of the shard.
 *
 * A transaction reads every shard at one moment. To commit, one shard decides: the others prepare, which
 * locks what was read and written there; then it commits its own part, which commits the whole; then the
 * others finish. See `docs/internals/sharding.md`.
 */
export interface Shard {
  readonly id: number;
  /** The NO_LEADER of the last call, for as long as no leader has been heard of since. */
  readonly outage?: Error | undefined;
  /**
   * The timestamp of the last command that can be seen, once everything that was prepared when this was called has
   * ended. Proves that this replica leads.
   */
  latest(): Promise<Timestamp>;
  /** Holds the state at a moment until `release`. SNAPSHOT_TOO_OLD. */
  open(readTimestamp: Timestamp): Promise<ShardSnapshot>;
  /**
   * `latest` and `open` in one: the state at `moment` if that has everything that was acknowledged before this was
   * called, and undefined if it may not. Without a moment, the state as it is now; it is good only for keys under
   * the tokens in its `owned`, which lacks those that are just being given away.
   */
  openNow(readTimestamp?: Timestamp): Promise<ShardSnapshot | undefined>;

  /**
   * Resolves to the timestamp of the last command that changed entities: once that is above `after`, or after a short
   * while.
   */
  changed(after: Timestamp): Promise<Timestamp>;
  /** Commits a transaction that concerns no other shard. WRITE_CONFLICT. */
  commit(writeSet: Uint8Array): Promise<Timestamp>;

  /**
   * This shard will decide a transaction: until it has, or a while has passed, others are told to wait. Resolves to the
   * id of the transaction. Each call begins another one, so that a request which comes again, and late, revives none.
   */
  expect(): Promise<string>;
  /** Validates and locks; resolves to the timestamp of that. WRITE_CONFLICT: nothing is locked. */
  prepare(id: string, primaryShard: number, writeSet: Uint8Array): Promise<Timestamp>;
  /**
   * Commits the transaction, with a timestamp above all of `after`. WRITE_CONFLICT: it never will be.
   * UNKNOWN_OUTCOME.
   */
  decide(id: string, writeSet: Uint8Array, decision: DecideOptions): Promise<Timestamp>;
  /**
   * Makes the prepared part visible, at the version of the decision. Again: no effect. Resolves to whether there was
   * one.
   */
  commitPrepared(id: string, version: Timestamp): Promise<boolean>;
  /** Gives the prepared part up; on the deciding shard, expects it no more. Again: no effect. */
  abort(id: string): Promise<void>;
  /** What became of a transaction that this shard decides. */
  outcome(id: string): Promise<Outcome>;
  /** All other shards have finished these. */
  forget(ids: readonly string[]): Promise<void>;
}

export interface DecideOptions {
  /** The shards that have prepared. */
  readonly others: readonly number[];
  /** When they did. */
  readonly after: readonly Timestamp[];
}

export type Outcome =
  | { readonly type: 'committed'; readonly version: Timestamp }
  | { readonly type: 'aborted' }
  /** It is not decided yet. */
  | { readonly type: 'open' };

/** The state of one shard at a moment. */
export interface ShardSnapshot {
  /** The last log index whose command may be in it: what came later was not seen. */
  readonly index: number;
  /** When that was. */
  readonly timestamp: Timestamp;
  /** Equal catalogues have the same number; see `catalogNumber`. */
  readonly catalog: number;
  /** The tokens that the shard had then; undefined if it never gave or took any. */
  readonly owned: OwnedRanges | undefined;
  /** Same length and order as `keys`. */
  get(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  scan(range: KvRange, options: Omit<ScanOptions, 'snapshot'>): AsyncIterableIterator<KvEntry[]>;
  /** What `Transaction.search` gives of the entities on this shard, for the index with this id. */
  search(index: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void>;
  /** As `Transaction.edges`, for the collection with this id. */
  edges(collection: number, request: EdgeRequest): Promise<EdgeLists>;
  /** As `Transaction.measure`. */
  measure(index: number, query: Value): AsyncGenerator<void, readonly number[], void>;
  /** Runs a fragment of a query here, where the entities are. */
  run(fragment: Value): AsyncGenerator<Value, void>;
  release(): void;
}

/**
 * Runs a fragment of a query by a transaction that reads one shard. What a fragment is, and what it gives, only the query
 * engine knows.
 */
export type FragmentRunner = (
  transaction: Transaction,
  fragment: Value,
) => AsyncGenerator<Value, void>;

/** A record that a search found. */
export interface RecordHit extends KvEntry {
  readonly score: number;
}

/**
 * The token ranges of a shard, in ascending order. A shard that has never given nor taken a range remembers none: it
 * has those with which the database was created.
 */
export type OwnedRanges = readonly TokenRange[];

export interface OwnershipChange {
  readonly before: OwnedRanges;
  readonly after: OwnedRanges;
}
