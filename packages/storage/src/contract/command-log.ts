import type { Awaitable } from '@themisdb/base';
import type { PackedRun, DamagedRange } from '@themisdb/kv';
import type { Timestamp } from './transaction.ts';

/**
 * The log, replicated or local, that orders a store's commands and makes them durable. The store builds
 * and proposes commands. Once they are committed, the log passes them to `StateMachine.apply` in order.
 *
 * Indexes are consecutive. An entry without `data` is internal to the log (the first entry of a term, or
 * a membership change), and the store only advances its applied index.
 */
export interface CommandLog {
  /** The index that the next entry will get. Meaningful only while this replica is the leader. */
  readonly nextIndex: number;
  /**
   * Appends entries starting at `nextIndex`. The call is synchronous, so `nextIndex` cannot change
   * between reading it and proposing. Accepted entries are not yet committed; `StateMachine.apply`
   * reports that.
   * @param isUrgent Whether followers must learn of the commit at once, instead of with the next message.
   */
  propose(entries: readonly Uint8Array[], isUrgent: boolean): Proposed;
  /**
   * Calls `propose` when the log is ready for the next round of proposals, and never synchronously.
   */
  schedule(propose: () => void, pace: Pace): void;
  /**
   * Reserves disk space, returning undefined if it is available. Called before commands are built,
   * because a proposed command cannot be withdrawn.
   * @throws DISK_FULL
   */
  reserve(bytes: number): Promise<void> | undefined;
  /** Reports that the store has failed permanently and will apply no more entries. */
  failed(cause: unknown): void;
  /** Reports that the engine is durable up to `index`, so that the log may be truncated up to it. */
  release(index: number): Promise<void>;
}

export type Proposed =
  | { readonly type: 'taken'; readonly term: number }
  /** No entry was appended. */
  | { readonly type: 'dropped'; readonly error: Error };

export interface LogEntry {
  readonly index: number;
  readonly term: number;
  readonly data: Uint8Array | undefined;
  /** For a command that only ingests a run file: a durable copy of that file, which the engine may link. */
  readonly path?: string | undefined;
  /**
   * The encoded membership from this entry on. The store saves it with the applied index without
   * interpreting it.
   */
  readonly membership?: Uint8Array | undefined;
}

/**
 * The store as a replicated state machine, driven by its log. Calls to `apply` must not overlap. If
 * `apply` rejects, the store has stopped permanently.
 */
export interface StateMachine {
  /** The last log entry applied to the engine. */
  readonly applied: AppliedPosition;
  /** The membership at `applied`; undefined when none was ever stored. */
  readonly membership: Uint8Array | undefined;
  /** Whether `apply` is waiting for the engine to accept a write, and not for disk space. */
  readonly isWaitingForEngine: boolean;
  /** Connects the store to its log. Must be called once, before any other method. */
  attach(log: CommandLog): void;
  /**
   * Starts accepting commits as the leader of `term`. All earlier entries must have been applied.
   * Resolves when the unfinished work of previous leaders is cleaned up, but commits need not wait for
   * that.
   */
  lead(term: number): Promise<void>;
  /**
   * Stops accepting commits. Queued commits are rejected with NOT_LEADER, and proposed ones with
   * UNKNOWN_OUTCOME unless they are known to be committed.
   */
  follow(state: { readonly leader: number | undefined; readonly committedIndex: number }): void;
  /**
   * Applies the next committed entries, which are visible when the call completes. It rarely has to wait.
   * @throws SHUTTING_DOWN if the store closes while the disk is full, in which case the entries must be
   * applied again at the next start; STORE_FAILED.
   */
  apply(entries: readonly LogEntry[]): Awaitable<void>;
  /** False while a change of leader would fail a transaction even after `handOver`, because it is building an index or has too many locks. */
  readonly canHandOver: boolean;
  /**
   * Prepares a planned change of leader: rejects all calls with NOT_LEADER until `follow` or `resume`, and logs the locks
   * for the leader of the next term. See `participant/handover.ts`.
   * @throws NOT_LEADER, UNKNOWN_OUTCOME, DISK_FULL. The store may have paused even then.
   */
  handOver(): Promise<void>;
  /** Serves again, after leadership could not be transferred. @throws The errors of `handOver`, and then stays paused. */
  resume(): Promise<void>;
  /** Stops the store after an error that may have left memory and disk inconsistent. */
  fail(cause: unknown): void;
  /** Estimates the size of the shard on disk. */
  approximateBytes(): Promise<number>;
  /** Pins the current state, so that it can be sent as a Raft snapshot. */
  hold(): HeldState;
  /**
   * Replaces all data with a Raft snapshot, and resolves when it is durable and visible. This is not
   * atomic: the caller must durably record that an installation is in progress, and restart it after a
   * crash.
   */
  install(runs: AsyncIterable<PackedRun>): Promise<void>;
  /** Whether `install` stores this run as a file, and so makes use of its `path`. */
  keepsFile(run: PackedRun): boolean;
  /** Returns a snapshot for `install` that contains only the given membership. */
  emptyState(membership: Uint8Array): PackedRun;
  readonly repair: RangeRepair;
}

/** A shard's part in repairing the damaged ranges of its own replica and of others. */
export interface RangeRepair {
  /** Says whose data a region of the engine holds. */
  describe(region: Uint8Array): RegionOwner;
  /** Whether the keys are a function of the log. They are not while a split is making its copy. */
  isReplicated(): Promise<boolean>;
  /**
   * Reads the start of a range within one region, up to a size limit or to this replica's own damage.
   * @throws DATA_CORRUPT if that start is damaged.
   */
  read(range: Pick<DamagedRange, 'gte' | 'lt'>): Promise<RangeCopy>;
  /** Resolves when the repair is durable, and new transactions see it. The copy's index must have been applied. */
  write(range: DamagedRange, copy: RangeCopy): Promise<void>;
  /** Deletes a lost range, now or in a checkpoint, if its data is no longer needed. Call it regularly while the range exists. */
  giveUp(range: DamagedRange): Promise<void>;
}

export interface RegionOwner {
  /** Such as `index "by_mail" of table "users"`. */
  readonly name: string;
  readonly namespace?: string | undefined;
  readonly isDropped: boolean;
}

/** The entries of a range up to `lt`, as of a log index. */
export interface RangeCopy {
  readonly index: number;
  readonly lt: Uint8Array;
  /** A run file, or undefined if there are no entries. */
  readonly file: Uint8Array | undefined;
}

export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  readonly timestamp: Timestamp;
}

export interface HeldState {
  readonly applied: AppliedPosition;
  readonly membership: Uint8Array | undefined;
  /**
   * Yields run files that reproduce the state if they are written in order. Stored files pass unchanged, and other entries
   * are packed into files of about `fileBytes`.
   * @param after The `position` of the last file that is not needed.
   */
  runs(after?: Uint8Array, fileBytes?: number): AsyncIterable<SentRun>;
  release(): void;
}

/**
 * When a proposal is made. `lazy` waits a little for a round that starts anyway, `batched` waits for the end of the
 * previous round, and `eager` does not wait.
 */
export type Pace = 'lazy' | 'batched' | 'eager';

export interface SentRun extends PackedRun {
  /** The positions of a state's files ascend. */
  readonly position: Uint8Array;
  /** The estimated share of the state that ends with this file. Only some files have it. */
  readonly share?: number | undefined;
}
