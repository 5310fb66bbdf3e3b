import type { Awaitable } from '@themisdb/base';
import type { Message } from '@themisdb/raft';
import type { ShardStore, RegionOwner } from '@themisdb/storage';

/**
 * Carries Raft messages between nodes, for all their replicas. Messages may be lost, delayed, duplicated
 * or reordered, but not altered: the transport is responsible for checksums and for authenticating the
 * sender. `to` and `from` are node ids.
 */
export interface RaftTransport {
  /** Delivers incoming traffic to `receiver` from now on. Earlier traffic is dropped. */
  listen(receiver: RaftReceiver): void;
  /** Sends a batch, at the next `flush` at the latest. */
  send(to: number, batch: RaftBatch): void;
  /** Called once in each turn of the node's loop. */
  flush?(): void;
  /**
   * Sends a node heartbeat. It should not overtake earlier batches, because the receiver would see a mismatch
   * and needlessly wake its idle (quiesced) Raft groups.
   */
  sendHeartbeat(to: number, heartbeat: NodeHeartbeat): void;
  /** Breaks the connection to a node, which fails the calls that wait for it, and connects again after a pause. */
  disconnect?(node: number, pauseMs: number): void;
  /**
   * Streams the chunks of a snapshot from node `from`, resuming after the key `request.after`. The
   * iteration fails if that node no longer holds the snapshot or the connection closes.
   */
  fetchSnapshot(
    from: number,
    request: SnapshotRequest,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array>;
}

/** Takes the incoming Raft traffic of a node. `from` is the authenticated sender. */
export interface RaftReceiver {
  /** Handles a batch of messages. Never throws. */
  receive(from: number, batch: RaftBatch): void;
  receiveHeartbeat(from: number, heartbeat: NodeHeartbeat): void;
  /**
   * Reports a broken or refused connection. It is only a hint that speeds up elections, so it may be called
   * wrongly or not at all.
   */
  peerDown(node: number): void;
  /** Serves a `fetchSnapshot` call. @throws SNAPSHOT_GONE */
  serveSnapshot(
    from: number,
    request: SnapshotRequest,
    signal: AbortSignal,
  ): AsyncIterable<Uint8Array>;
}

/** Messages from one replica of a shard to another, sent as a unit. */
export interface RaftBatch {
  readonly shard: number;
  /** The sender's replica id. */
  readonly from: number;
  /** The recipient's replica id. */
  readonly to: number;
  /**
   * A random number that identifies the sender's disk. If it changes, the sender has lost its data, and its
   * messages are ignored.
   */
  readonly incarnation: number;
  /** The `incarnation` of the recipient as known to the sender, or 0 if unknown. */
  readonly toIncarnation: number;
  /**
   * Whether the sender is a leader that has told the recipient to stop ticking, because the group is idle.
   */
  readonly isQuiesced: boolean;
  readonly messages: readonly Message[];
}

/**
 * One heartbeat between two nodes. It replaces the Raft heartbeats of all idle (quiesced) groups that they
 * share.
 */
export interface NodeHeartbeat {
  /** A positive number that identifies the sender's process, and changes at every restart. */
  readonly process: number;
  /** The sender's monotonic clock. */
  readonly sentMs: number;
  /**
   * Echoes the last heartbeat that the sender received from the recipient. The fields are zero if there
   * was none.
   */
  readonly echo: { readonly process: number; readonly sentMs: number };
  /**
   * A hash over the idle groups that the sender leads and the recipient follows. The recipient compares it
   * with its own to detect disagreement.
   */
  readonly hash: number;
  /**
   * Set if the `hash` that the sender last received did not match its own. The recipient must then wake the
   * idle groups that it leads and the sender follows.
   */
  readonly asksToWake: boolean;
  /**
   * Whether the sender knows of a group that both nodes belong to. If not, it is only responding to the
   * recipient's heartbeats.
   */
  readonly sharesGroup: boolean;
}

export interface SnapshotRequest {
  readonly shard: number;
  /** The id of an announced snapshot. If absent, the peer takes a snapshot of its current state. */
  readonly id?: string | undefined;
  /** The position of the last file already received, to resume an interrupted transfer. */
  readonly after?: Uint8Array | undefined;
  /** Asks for one chunk with the start of this range instead, as of a log index of at least `index`. */
  readonly range?:
    { readonly gte: Uint8Array; readonly lt: Uint8Array; readonly index: number } | undefined;
}

/** One replica of one shard: a store that Raft keeps identical to those of its peers. */
export interface Replica {
  readonly nodeId: number;
  /**
   * Serves reads of this replica's state at any time. Writes fail with `NOT_LEADER` unless it is the
   * leader.
   */
  readonly store: ShardStore;
  /** Whether this replica is the only member of its group, in which case every read is strong. */
  readonly isAlone: boolean;
  /** Whether this is the copy that a session process has of its node's replica. See `MirrorReplicas`. */
  readonly isMirror?: boolean | undefined;
  /** The current term, if this replica has the role `leader`. It is much cheaper than `status`. */
  readonly leadingTerm: number | undefined;
  /** The highest term that this replica has seen. It has voted in no later one. */
  readonly term: number;
  /** Whether this replica has applied all entries that it knows to be committed. */
  readonly hasAppliedCommitted: boolean;
  /** Whether this replica and the one on a node are a majority of the voters. */
  isQuorumWith(nodeId: number): boolean;
  status(): ReplicaStatus;
  /**
   * The progress of the snapshot that this replica is receiving, if any. It rises from 0 to 1 about evenly, through
   * the download and the installation.
   */
  readonly receivedShare: number | undefined;
  /**
   * Waits until a transaction that begins afterwards sees data as fresh as `mode` requires.
   *
   * @throws NO_LEADER if that cannot be confirmed within `options.timeoutMs`.
   * @throws The signal's reason if `options.signal` aborts.
   * @example
   * await replica.awaitReadable({ type: 'strong' }, { timeoutMs: 5000 });
   * const { state, values } = await replica.store.participant.read(request);
   */
  awaitReadable(mode: ReadMode, options: ReadOptions): Awaitable<void>;
  /** Tells the follower on a node the commit index now, instead of with the next message. */
  announceCommit(nodeId: number): void;
  /**
   * Changes the group's membership and resolves when the change has taken effect.
   *
   * @throws NOT_LEADER unless this replica is the leader.
   * @throws MEMBER_CHANGE_REFUSED if the change is invalid, would lose the quorum, or another is in
   * progress.
   * @throws REQUEST_TIMEOUT after `options.timeoutMs` (default 120 s). The change may still take effect.
   */
  changeMembers(change: MemberChange, options?: { readonly timeoutMs?: number }): Promise<void>;
  /** The ends of the log and of its committed part, by which a recovery finds the most recent replica. */
  logPositions(): LogPositions;
  /**
   * Makes this voter the leader, and demotes the voters on the lost nodes without their consent. Committed entries may
   * be lost. `forced-quorum.ts` lists the preconditions.
   *
   * @throws MEMBER_CHANGE_REFUSED if this replica is not a voter; REQUEST_TIMEOUT.
   */
  forceQuorum(options: {
    readonly lostNodes: readonly number[];
    /** The running nodes that have deleted their replicas after a removal that this one has missed. These are removed. */
    readonly emptyNodes?: readonly number[];
    readonly timeoutMs: number;
  }): Promise<void>;
  /**
   * Transfers leadership to node `to`, or by default to the most up-to-date voter. Resolves when this
   * replica is no longer the leader. The locks of transactions go along (see `StateMachine.handOver`).
   *
   * @throws MEMBER_CHANGE_REFUSED if no replica takes over within two election timeouts.
   */
  transferLeadership(to?: number): Promise<void>;
  /** Like `transferLeadership`, but resolves with false instead of making a transaction fail. */
  offerLeadership(to?: number): Promise<boolean>;
  /**
   * Calls `listener` after each change of role, term, leader or membership. Returns a function that
   * unsubscribes.
   */
  onRoleChange(listener: (status: ReplicaStatus) => void): () => void;
  /**
   * Deletes this node's data for the shard after the group has removed its replica. The node can later
   * be added again as a new replica. Idempotent.
   */
  discard(removed: RemovedReplica): Promise<void>;
  /**
   * Truncates all entries that were committed before the call, once the engine has flushed them. A follower that lacks
   * them gets a snapshot.
   * @throws NO_LEADER if the replica cannot catch up, or was removed and still has its data.
   */
  releaseLog(options: ReadOptions): Promise<void>;
  /**
   * Stops the replica immediately because its data is corrupt. It no longer votes, leads or responds,
   * and its peers continue without it.
   */
  quarantine(cause: unknown): void;
  /**
   * Transfers leadership, finishes in-flight work and closes the store. The engine and the WAL stay
   * open.
   */
  close(): Promise<void>;
}

/**
 * - `strong`: linearizable. Sees every write acknowledged anywhere before the call (thesis section 6.4).
 * - `bounded`: sees every write acknowledged more than `maxLagMs` ago.
 * - `atLeast`: sees the commit with this timestamp (`X-Themis-Commit-Token`), and all before it.
 * - `committed`: sees everything this replica knows to be committed. Even a leader may have to wait for this,
 *   because a follower can apply a commit first. On a leader, the read is strong if a leadership check
 *   (ReadIndex) follows it.
 * - `eventual`: sees this replica's current state, however stale.
 */
export type ReadMode =
  | { readonly type: 'strong' }
  | { readonly type: 'bounded'; readonly maxLagMs: number }
  | { readonly type: 'atLeast'; readonly timestamp: bigint }
  | { readonly type: 'committed' }
  | { readonly type: 'eventual' };

export interface ReadOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * A membership change. Only one runs at a time. `add` creates a learner on the node, waits for it to
 * catch up and promotes it to voter. `replace` does the same on node `by` and removes the old member in
 * the same joint-consensus step. A removed node can be added again, even after losing its disk, and gets
 * a new replica id. `demote` turns a voter into a learner.
 */
export type MemberChange =
  | { readonly type: 'add'; readonly nodeId: number }
  | { readonly type: 'add-learner'; readonly nodeId: number }
  | { readonly type: 'demote'; readonly nodeId: number }
  | { readonly type: 'remove'; readonly nodeId: number }
  | { readonly type: 'replace'; readonly nodeId: number; readonly by: number };

export type LogPositions = Readonly<
  Record<'last' | 'committed', { readonly term: number; readonly index: number }>
>;

/** Identifies a removed replica, as reported by a current member of the group. */
export interface RemovedReplica {
  readonly replicaId: number;
  /** Greater than every replica id that the group has assigned. */
  readonly nextReplica: number;
}

/**
 * An elected replica counts as `leader` only once it has applied all earlier commits and accepts writes.
 */
export type Role = 'leader' | 'follower' | 'candidate' | 'learner' | 'failed';

export interface ReplicaStatus {
  readonly shard: number;
  readonly nodeId: number;
  /** The replica's id within its group, or 0 while it waits to be added to one. */
  readonly replicaId: number;
  readonly role: Role;
  readonly term: number;
  /** The leader's node id, if known. */
  readonly leader: number | undefined;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  /** The index of the oldest entry that can still be sent to peers. */
  readonly firstIndex: number;
  readonly members: readonly MemberStatus[];
  /** Whether the replica is idle and does not tick. */
  readonly isQuiesced: boolean;
  /** Whether this replica believes that it is a member. */
  readonly isMember: boolean;
  /** Greater than every replica id that this replica has seen in the group. */
  readonly nextReplica: number;
  /** The error that stopped this replica, if any. */
  readonly failure: string | undefined;
  /** The error code of `failure`, if it has one. */
  readonly failureCode: string | undefined;
}

export interface MemberStatus {
  readonly nodeId: number;
  readonly replicaId: number;
  readonly isVoter: boolean;
  /** This field and the following ones are set only on the leader. */
  readonly matchIndex?: number | undefined;
  readonly state?: 'probe' | 'replicate' | 'snapshot' | undefined;
  readonly isActive?: boolean | undefined;
  /** Whether the member's node has recently paused for half an election timeout or more. */
  readonly isUnsteady?: boolean | undefined;
}

/** Data of which this node has a damaged sorted run. */
export interface DamageReport extends RegionOwner {
  readonly shard: number;
  readonly path: string;
  /** Whether no other replica can supply the damaged part. */
  readonly isLost: boolean;
}
