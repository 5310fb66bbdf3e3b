import type { SequenceRequest, SequenceResponse } from '../contract/sequences.ts';
import type { Awaitable, Value } from '@themisdb/base';
import type {
  KvBlock,
  PackedRun,
  KvEntry,
  KvRange,
  ScanOptions,
  KvCursor,
  KvSpan,
} from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import type { TokenRange } from '@themisdb/sharding';
import type { CatalogView } from '../catalog/catalog.ts';
import type { EdgeLists, EdgeRequest, CountedReach, ReachRequest } from '../contract/adjacency.ts';
import {
  type LocalIndex,
  type MeasureScope,
  type SearchRequest,
  type SearchHit,
} from '../contract/search-index.ts';
import type { FragmentOutput, OwnedRanges } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { WaitPolicy } from '../contract/locks.ts';
import type { KeyText, TextRange } from '../format/keys.ts';
import type { LockModes } from '../commit/lock-modes.ts';
import type { ShardWriteSet } from './write-set.ts';
import type { Stager } from '../contract/staging.ts';
import type { ColumnRows } from '../mvcc/columns/column-rows.ts';
import type { ColumnSource } from '../mvcc/columns/decode-columns.ts';
import type { KeyRange } from '../index/range.ts';
import type { WatchRequest, WatchResult } from '../watch/shard-watches.ts';
import type { IdCounter } from '../contract/id-source.ts';

/** The version of each collection's definition that a transaction was planned with, by collection id. */
export type SchemaVersions = ReadonlyMap<number, number>;

/**
 * The operations of one shard that a coordinator calls. Unless stated otherwise the leader serves them,
 * and any other replica rejects with NOT_LEADER. All keys carry the prefix of this shard.
 *
 * A WRITE_CONFLICT has the `RetryReason` `stale map` or `stale catalog` if the caller's copy is
 * out of date. The read protocol is explained in `DistributedView` and the commit protocol in
 * `TwoPhaseCommit`, both in `@themisdb/coordinator`.
 */
export interface Shard extends Stager {
  readonly id: number;
  /** Whether the leader is on this node. */
  readonly isLocal: boolean;
  /** True if this node has the only replica of the shard. */
  readonly isAlone?: boolean | undefined;
  /** True if this node has no replica of the shard. */
  readonly isRemote?: boolean | undefined;
  /** The leader, if that is another node. */
  readonly remoteLeader?: number | undefined;
  /** The NO_LEADER error of the last call. It is cleared once a leader is known again. */
  readonly outage?: Error | undefined;
  /** Pins the state of any replica that is fresh enough, without a leader. Returns undefined if there is none. */
  pinReplica?(freshness: Freshness): Promise<ShardSnapshot | undefined>;

  /**
   * Opens a snapshot of the shard and reads the requested keys from it. If prepared transactions write those
   * keys, it waits for them first. The caller must release the snapshot.
   */
  read(request: ReadRequest): Awaitable<ReadResult>;
  /**
   * Opens a snapshot that needs no leadership check, if that is possible without waiting: this node has the only
   * replica, and no transaction is prepared. Otherwise returns undefined. The caller must release the snapshot.
   */
  tryPin?(schema: SchemaVersions): ShardSnapshot | undefined;
  /**
   * Waits until this node's replica has every commit that was acknowledged before the call, which takes one round trip.
   * Returns false if there is no such replica or no leader, or if it lags. Never rejects with an operational error.
   */
  catchUp?(): Awaitable<boolean>;
  /**
   * Pins this node's replica as it is, unless it lags or a transaction is prepared. The caller must release the snapshot.
   * @param isCaughtUp Whether `catchUp` has succeeded. If not, the leader's snapshot needs `confirm`, and the reads of a
   * follower's need `validate`.
   */
  pinOwn?(schema: SchemaVersions, isCaughtUp: boolean): ShardSnapshot | undefined;
  /**
   * Checks that a read set is unchanged and unlocked, promises that no later commit gets a version at or
   * below `reads.after`, and confirms leadership. Writes no log entry of its own.
   * @throws WRITE_CONFLICT
   */
  validate(reads: ShardWriteSet, proof?: LeadershipProof): Awaitable<void>;
  /** Tells a leader that a transaction which has read another replica at this log index is still open. */
  keepWrites(since: number): Promise<void>;
  /** The first round of a snapshot: confirms leadership and returns the applied timestamp. */
  latest(proof?: LeadershipProof): Promise<Timestamp>;
  /**
   * The second round of a snapshot: pins the state at `readTimestamp`.
   * @param absent The shards that took no part in the first round.
   * @throws SNAPSHOT_TOO_OLD if that state can no longer be reconstructed.
   */
  open(readTimestamp: Timestamp, absent: readonly number[]): Promise<ShardSnapshot>;
  /**
   * Pins this replica's current state if it equals the state that the leader has pinned, and otherwise
   * returns undefined. This method works on followers too, but exists only for replicas on this node.
   */
  pinCopy?(head: SnapshotHead): ShardSnapshot | undefined;
  /** Makes this node's replica, if there is one, keep its states of the next seconds for `openCopy`. */
  recordStates?(): void;
  /**
   * Pins in this node's replica the state at `readTimestamp`, which the leader has pinned as `head` while no shard was
   * absent. The copy outlives that leader's process. Resolves with undefined if there is no such replica, or it lags too far.
   */
  openCopy?(readTimestamp: Timestamp, head: SnapshotHead): Promise<ShardSnapshot | undefined>;
  /**
   * Waits until the shard has a change later than `after`, for at most two seconds, and returns the
   * timestamp of its last change.
   */
  changed(after: Timestamp): Promise<Timestamp>;
  /** Registers the read sets of live queries, and reports those that have changed. See `ShardWatches`. */
  watch(request: WatchRequest): Promise<WatchResult>;

  /** Commits a transaction that involves no other shard, in one phase. @throws WRITE_CONFLICT */
  commit(writeSet: ShardWriteSet): Promise<Timestamp>;
  /** Registers a transaction for which this shard is the primary, and returns its new id. */
  expect(): Awaitable<string>;
  /** Validates and locks a write set, and returns its prepare timestamp. @throws WRITE_CONFLICT */
  prepare(id: string, primaryShard: number, writeSet: ShardWriteSet): Promise<Timestamp>;
  /**
   * Logs the commit decision and the primary shard's writes in one entry, and returns the version.
   * @throws WRITE_CONFLICT if the transaction will never commit.
   * @throws UNKNOWN_OUTCOME if leadership was lost after the entry was proposed.
   */
  decide(id: string, decision: DecideRequest): Promise<Timestamp>;
  /** Applies a prepared write set at `version`. Idempotent; returns whether it was still prepared. */
  commitPrepared(id: string, version: Timestamp): Promise<boolean>;
  /** Discards a prepared write set. On the primary shard it also rules out a decision. Idempotent. */
  abort(id: string): Promise<void>;
  /** Returns the outcome of a transaction for which this shard is the primary. */
  outcome(id: string): Promise<Outcome>;
  /** Deletes the decisions of transactions that all participants have applied. */
  forget(ids: readonly string[]): Promise<void>;

  /**
   * Acquires and releases locks. Idempotent. It waits for half a second at most, and the caller then repeats it.
   * @throws WRITE_CONFLICT if the holder's earlier locks are gone, or a key belongs to another shard.
   */
  lock(request: LockRequest): Awaitable<LockResult>;
  /** Tells the follower on a node at once what has committed. */
  announceCommit?(nodeId: number): void;
  /** Releases all locks of a holder. */
  unlock(holder: string): Promise<void>;
  /** On shard 1: records a wait for a lock, and returns whether the waiter is the victim of a deadlock. */
  reportWait(report: WaitReport): Promise<boolean>;
  /** On shard 1: returns the first of `count` unused ids. Only this leader knows that they are taken. */
  takeIds(of: IdCounter, count: number): Promise<number>;
  /** Serves a call for a sequence whose state this shard stores. A repeated draw only leaves a gap. */
  useSequence(request: SequenceRequest, proof?: LeadershipProof): Promise<SequenceResponse>;
  /** Reads a random sample of a collection with a shard key, outside any snapshot. */
  sample(request: SampleRequest): Promise<ShardSample>;
}

/**
 * Spares a leader its check of leadership for a follower's call. If the leader has this term, and the two are a majority, then
 * no later leader had been elected when the call was sent, because it would have had the vote of one of them.
 */
export interface LeadershipProof {
  readonly node: number;
  /** The term of that node's replica. */
  readonly term: number;
  /** Set if the two are no majority, and the sender confirms that term at the same time. */
  readonly isCheckedBySender: boolean;
}

export interface SampleRequest {
  readonly collection: number;
  /** With 0, only the count is returned. */
  readonly rows: number;
  readonly bytesMax: number;
}

export interface ShardSample {
  /** The number of the collection's records on the shard. */
  readonly count: number;
  /** Undefined if they exceed `bytesMax`. */
  readonly entries: readonly KvEntry[] | undefined;
}

export interface KeyLock {
  readonly key: KeyText;
  readonly modes: LockModes;
}

export interface LockRequest {
  readonly holder: string;
  /** Holders of one session do not block each other. */
  readonly session: string;
  /** The node or process that has sent the request, unless it is this one. It is set by the receiver. */
  readonly node?: number | undefined;
  /** The grant of an earlier response, if the holder relies on its earlier locks. */
  readonly grant: number | undefined;
  /** Orders the requests of a holder. A request with 0 only extends the lease. */
  readonly sequence: number;
  /** These are acquired in order, after `releases` have been released. */
  readonly locks: readonly KeyLock[];
  readonly releases: readonly KeyLock[];
  readonly policy: WaitPolicy;
  /** The locked keys, and these ranges, are checked for changes after the log index `since`. */
  readonly ranges: readonly TextRange[];
  readonly since: number;
  readonly schema: SchemaVersions;
  /** Whether the leader confirms its leadership, which matters for a lock that no commit checks. */
  readonly isConfirmed: boolean;
  readonly proof?: LeadershipProof | undefined;
  /** A record among the holder's locks, whose newest version is returned. If it does not exist, its lock is skipped. */
  readonly read: Uint8Array | undefined;
  /**
   * Whether that version may be one that is proposed but not yet applied. A request without this flag first waits
   * for the proposed versions that the holder has read.
   */
  readonly acceptsProposed: boolean;
}

export interface LockResult {
  /** Unless it is `waiting`, the locks are held. `stale` means that a definition differs from `schema`. */
  readonly status: 'waiting' | 'unchanged' | 'changed' | 'stale';
  readonly grant: number;
  /** The sessions for which the holder waits. */
  readonly blockers: readonly string[];
  /** The time that this request has spent in the queues of locks. */
  readonly waitedMs: number;
  /** With `skip locked`: the keys that were not granted, and other rows of their table that are locked. */
  readonly skipped: readonly KeyText[];
  /** The stored bytes of the record `read`. */
  readonly value?: Uint8Array | undefined;
  /** Whether that version was only proposed. */
  readonly isProposed?: boolean | undefined;
}

export interface WaitReport {
  readonly session: string;
  /** The member of a cycle with the highest rank is its victim. */
  readonly rank: string;
  /** Empty when the wait has ended. */
  readonly blockers: readonly string[];
}

export interface ReadRequest {
  readonly proof?: LeadershipProof | undefined;
  readonly keys: readonly Uint8Array[];
  /** See `ShardSnapshot.get`. */
  readonly bytesMax?: number | undefined;
  /** The ring ranges that the caller is about to scan. The shard must own them. */
  readonly ringRanges: readonly TokenRange[];
  readonly schema: SchemaVersions;
  /**
   * If given, the returned snapshot is at least this fresh, and needs no later leadership check. Any replica
   * may then serve the read.
   */
  readonly freshness?: Freshness | undefined;
  /**
   * Whether a conflict would be reported to the client instead of being retried. If so, the read waits
   * briefly for transactions that are about to end.
   */
  readonly isInteractive?: boolean | undefined;
  /**
   * A key range that the caller is about to scan. If the shard is remote and the range has few entries, they
   * are sent with the response, which saves a round trip.
   */
  readonly prefetch?: { readonly gte: Uint8Array; readonly lt: Uint8Array } | undefined;
  /** Set by `pinReplica`. */
  readonly isPartOfSnapshot?: boolean | undefined;
  /** Asks the leader to `validate` this read too, at this timestamp or that of the state, whichever is later. */
  readonly validatesAt?: Timestamp | undefined;
}

export interface Freshness {
  /** The state includes all writes acknowledged this long ago: 0 is `strong`, Infinity is `eventual`. */
  readonly maxLagMs: number;
  /** The state includes all commits up to this commit token; 0 for none. */
  readonly after: Timestamp;
  /** Whether a follower on the caller's node should serve the read, instead of the leader. */
  readonly prefersLocal: boolean;
}

export interface ReadResult {
  /** Set if the state needs no `confirm`, although the request has no `freshness`. */
  readonly isConfirmed?: boolean | undefined;
  readonly state: ShardSnapshot;
  /** In the order of the requested keys. */
  readonly values: (Uint8Array | undefined)[];
  /** See `ReadRequest.validatesAt`. */
  readonly isValidated?: boolean | undefined;
}

export interface DecideRequest {
  /** The other shards that have prepared. */
  readonly others: readonly number[];
  /** The primary shard's write set, or the commit timestamp if the primary shard has prepared too. */
  readonly own: ShardWriteSet | Timestamp;
}

export type Outcome =
  | { readonly type: 'committed'; readonly version: Timestamp }
  | { readonly type: 'aborted' }
  /** Not decided yet. */
  | { readonly type: 'open' };

/** Identifies a snapshot of one shard. */
export interface SnapshotHead {
  /** The state includes all commands up to this log index. */
  readonly index: number;
  /** The timestamp of the command at `index`. */
  readonly timestamp: Timestamp;
  /** The earliest timestamp for which the shard keeps history. */
  readonly historyStart: Timestamp;
  readonly owned: OwnedRanges;
  /**
   * Whether the state is exactly the log up to `index`: it has no later writes, and no transaction is in
   * doubt. Every replica then has the same state when it has applied that index.
   */
  readonly isLogPrefix: boolean;
}

/**
 * A snapshot of one shard. A read waits only for those prepared transactions that write the data it touches.
 * It rejects with WRITE_CONFLICT if the snapshot turns out to lack an acknowledged write.
 */
export interface ShardSnapshot extends SnapshotHead {
  /** The node that holds the snapshot, unless it is this node. */
  readonly node?: number | undefined;
  /**
   * Returns a wrapper of this state that checks the given definition versions before each read. The
   * caller may add to the map later.
   */
  withSchema(schema: SchemaVersions): ShardSnapshot;
  /** The catalog of the state. Available only if the state is on this node. */
  readonly catalog?: CatalogView | undefined;
  /**
   * Returns the values in the order of `keys`.
   * @param areExpected A hint that most keys exist, so that a Bloom filter would not help.
   * @param bytesMax If the values are larger together, some of them are `unread`, but never the first.
   */
  get(
    keys: readonly Uint8Array[],
    areExpected?: boolean,
    bytesMax?: number,
  ): Awaitable<(Uint8Array | undefined)[]>;
  scan(range: KvRange, options: Omit<ScanOptions, 'snapshot'>): AsyncGenerator<KvEntry[], void>;
  /** Like `scan`, in blocks and whole files. Available only if the state is on this node. */
  scanFiles?(range: KvRange): AsyncIterable<KvBlock | PackedRun>;
  /** Like `get` of one stored key, without the arrays. Available only if the state is on this node. */
  getOne?(key: Uint8Array, isExpected: boolean): Awaitable<Uint8Array | undefined>;
  /** See `KvEngine.cursor`. Available only if the state is on this node. */
  cursor?(range: KvSpan, reverse: boolean): KvCursor;
  /** Scans a whole collection through the column cache. Available only if the state is on this node. */
  scanColumns?(
    range: KeyRange,
    sources: readonly ColumnSource[],
  ): Promise<AsyncIterable<ColumnRows> | undefined>;
  /** Like `TableReader.search`, for the index with this id. */
  search(index: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void>;
  /** See `TableReader.tryLocalIndex`. Available only if the state is on this node. */
  tryLocalIndex?(index: number): LocalIndex | undefined;
  /** Like `TableReader.edges`, for the collection with this id. */
  edges(collection: number, request: EdgeRequest): Promise<EdgeLists>;
  /** See `TableReader.tryReach`. Available only if the state is on this node. */
  tryReach?(collection: number, request: ReachRequest): CountedReach | undefined;
  /** See `TableReader.tryEdges`. Available only if the state is on this node. */
  tryEdges?(collection: number, request: EdgeRequest): EdgeLists;
  /** See `TableReader.measure`. */
  measure(
    index: number,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void>;
  /** Runs a query fragment on the node that holds this snapshot. */
  run(request: FragmentRequest): AsyncGenerator<FragmentOutput, void>;
  /**
   * Confirms that the replica was the leader when it pinned this state (ReadIndex).
   * @throws WRITE_CONFLICT if it has lost the leadership since.
   */
  confirm(): Awaitable<void>;
  /** Fails with `pinLost` if the state is gone. Available only if the state is on another node. */
  ping?(): Promise<void>;
  /** Unpins the state, including all wrappers returned by `withSchema`. Idempotent. */
  release(): void;
}

/** One node's share of a query fragment. */
export interface FragmentRequest {
  readonly fragment: Value;
  /** The ids of the collections that the fragment reads: first the scanned one, then the joined ones. */
  readonly collections: readonly number[];
  /** The versions of the definitions with which the query was planned. */
  readonly schema: SchemaVersions;
  /** The shards to scan, whose snapshots are all on that node. See `FragmentSources.parts`. */
  readonly scanned: readonly { readonly shard: number; readonly position: number }[];
  /** The snapshots of the scanned shards. A fragment with joins gets the snapshots of all shards. */
  readonly states: ReadonlyMap<number, ShardSnapshot>;
}

/** A record that a search found. */
export type RecordHit = WholeHit | ProjectedHit;

interface WholeHit extends KvEntry, Omit<SearchHit, 'record'> {
  /** The same record. Only a shard on this node provides it. */
  readonly local?: SearchHit['record'];
}

interface ProjectedHit extends Omit<SearchHit, 'record'> {
  readonly uuid: Uuid;
  /** The attributes of `SearchRequest.projection`. */
  readonly values: readonly Value[];
}
