/**
 * The data types of the Raft core. All values are plain, immutable data: a receiver may keep a message,
 * entry or `Ready` indefinitely but must never modify it, because the log, the messages and the
 * application share the same objects. The core reproduces the behaviour of etcd's Raft library.
 *
 * Terms, log indexes and node ids are integers below 2^53 (`NUMBER_MAX`), which `RawNode` asserts on
 * input. At a million entries per second, 2^53 lasts 285 years.
 */
export const NUMBER_MAX: number = Number.MAX_SAFE_INTEGER;

/** Disables a byte limit. */
export const NO_LIMIT: number = Number.POSITIVE_INFINITY;

/** "No node": no leader known, no vote cast, a message of local origin. */
export const NONE = 0;

/**
 * The recipient ids of storage messages, used with asynchronous storage writes. They are not nodes: the
 * host routes these messages to its own append and apply loops.
 */
export const LOCAL_APPEND_THREAD: number = NUMBER_MAX;
export const LOCAL_APPLY_THREAD: number = NUMBER_MAX - 1;

/** The values match etcd's wire format. */
export const EntryType = { Normal: 0, ConfChange: 1, ConfChangeV2: 2 } as const;
export type EntryType = (typeof EntryType)[keyof typeof EntryType];

/**
 * A log entry. An absent `type` means `Normal`, and absent `data` means an empty payload.
 *
 * An absent field is not the same as a field set to its default. Size limits count encoded bytes (`size.ts`),
 * and a field that is present takes space. The core sets `Normal` explicitly only when it replaces a rejected
 * configuration change.
 */
export interface Entry {
  readonly term: number;
  readonly index: number;
  readonly type: EntryType | undefined;
  readonly data: Uint8Array | undefined;
}

/** The persistent state apart from the log (Raft paper, figure 2). */
export interface HardState {
  readonly term: number;
  readonly vote: number;
  readonly commit: number;
}

/** A membership. Outside a joint state `votersOutgoing` and `learnersNext` are empty. */
export interface ConfState {
  readonly voters: readonly number[];
  readonly learners: readonly number[];
  /** Voters of the old half of a joint configuration (thesis section 4.3). */
  readonly votersOutgoing: readonly number[];
  /** Outgoing voters that turn into learners once the joint state is left. */
  readonly learnersNext: readonly number[];
  /** Whether the leader leaves the joint configuration automatically once it is applied. */
  readonly autoLeave: boolean;
}

export interface SnapshotMetadata {
  readonly confState: ConfState;
  readonly index: number;
  readonly term: number;
}

/** A state machine's state after `metadata.index`. Index 0 is the empty snapshot. */
export interface Snapshot {
  readonly data: Uint8Array | undefined;
  readonly metadata: SnapshotMetadata;
}

export const ConfChangeType = {
  AddNode: 0,
  RemoveNode: 1,
  UpdateNode: 2,
  AddLearnerNode: 3,
} as const;
export type ConfChangeType = (typeof ConfChangeType)[keyof typeof ConfChangeType];

export const ConfChangeTransition = { Auto: 0, JointImplicit: 1, JointExplicit: 2 } as const;
export type ConfChangeTransition = (typeof ConfChangeTransition)[keyof typeof ConfChangeTransition];

/** One step of a change. Node id 0 cancels it: it is skipped when applied. */
export interface ConfChangeSingle {
  readonly type: ConfChangeType;
  readonly nodeId: number;
}

/** The legacy single-step change, which is never joint. It is encoded as an entry of type `ConfChange`. */
export interface ConfChange {
  readonly type: ConfChangeType;
  readonly nodeId: number;
  readonly context?: Uint8Array | undefined;
  readonly id?: number | undefined;
}

/**
 * A change of any number of steps. Several steps, or a transition other than `Auto`, enter a joint
 * configuration. An empty change leaves it. `context` is opaque application data.
 */
export interface ConfChangeV2 {
  readonly transition?: ConfChangeTransition | undefined;
  readonly changes: readonly ConfChangeSingle[];
  readonly context?: Uint8Array | undefined;
}

export type AnyConfChange = ConfChange | ConfChangeV2;

/** The values match etcd's wire format. */
export const MessageType = {
  Hup: 0,
  Beat: 1,
  Prop: 2,
  App: 3,
  AppResp: 4,
  Vote: 5,
  VoteResp: 6,
  Snap: 7,
  Heartbeat: 8,
  HeartbeatResp: 9,
  Unreachable: 10,
  SnapStatus: 11,
  CheckQuorum: 12,
  TransferLeader: 13,
  TimeoutNow: 14,
  ReadIndex: 15,
  ReadIndexResp: 16,
  PreVote: 17,
  PreVoteResp: 18,
  StorageAppend: 19,
  StorageAppendResp: 20,
  StorageApply: 21,
  StorageApplyResp: 22,
  ForgetLeader: 23,
} as const;
export type MessageType = (typeof MessageType)[keyof typeof MessageType];

/**
 * One shape for every message, so that the step path stays monomorphic; a field that a type does not
 * use is zero, empty or undefined.
 *
 * - `index`, `logTerm`: for `App` the entry before `entries`; for a rejecting `AppResp` the rejected
 *   index and the term of the hint; for `Vote` the candidate's last entry; for `StorageAppendResp`
 *   the last entry known stable.
 * - `rejectHint`: the last index at which the follower's log may agree with the leader's.
 * - `context`: the read request carried by a heartbeat, or the reason of a vote.
 * - `responses`: messages to deliver once the work of a storage message is done.
 */
export interface Message {
  readonly type: MessageType;
  readonly to: number;
  readonly from: number;
  readonly term: number;
  readonly logTerm: number;
  readonly index: number;
  readonly entries: readonly Entry[];
  readonly commit: number;
  readonly vote: number;
  readonly snapshot: Snapshot | undefined;
  readonly reject: boolean;
  readonly rejectHint: number;
  readonly context: Uint8Array | undefined;
  readonly responses: readonly Message[];
}

export const StateType = { Follower: 0, Candidate: 1, Leader: 2, PreCandidate: 3 } as const;
export type StateType = (typeof StateType)[keyof typeof StateType];

/** Volatile state, for display and for routing clients; never stored. */
export interface SoftState {
  readonly lead: number;
  readonly raftState: StateType;
}

/**
 * The result of a ReadIndex request. Once the application has applied `index`, it can serve the request
 * identified by `context` linearizably (thesis section 6.4).
 */
export interface ReadState {
  readonly index: number;
  readonly context: Uint8Array | undefined;
}

/**
 * A batch of work for the host. With synchronous storage writes, the host must do these steps in order:
 *
 * 1. Store `entries` (dropping stored entries from the first new index on), `hardState` and
 *    `snapshot`; durably where `mustSync` says so.
 * 2. Then send `messages`.
 * 3. Apply `snapshot`, then `committedEntries` in order; for each configuration change among them
 *    call `RawNode.applyConfChange`.
 * 4. Call `RawNode.advance`.
 *
 * With asynchronous storage writes, `messages` holds all the work: `StorageAppend` for
 * `LOCAL_APPEND_THREAD`, `StorageApply` for `LOCAL_APPLY_THREAD`, and messages to peers. The latter may
 * be sent immediately, except that `Vote` must wait until the batch's hard state is durable. The other
 * fields are informational, and `advance` is not called.
 */
export interface Ready {
  readonly softState: SoftState | undefined;
  readonly hardState: HardState | undefined;
  readonly readStates: readonly ReadState[];
  readonly entries: readonly Entry[];
  readonly snapshot: Snapshot | undefined;
  readonly committedEntries: readonly Entry[];
  readonly messages: readonly Message[];
  readonly mustSync: boolean;
}

/**
 * The result of a step. None of these is an error:
 *
 * - `ok`: accepted, which does not guarantee that a proposal will commit.
 * - `proposal-dropped`: there is no leader, a transfer is in progress, a limit was reached, or forwarding
 *   is disabled. The proposer may retry.
 * - `local-message`: a node-local message type arrived from outside and was ignored.
 * - `peer-not-found`: a response from a non-member was ignored.
 */
export type StepOutcome = 'ok' | 'proposal-dropped' | 'local-message' | 'peer-not-found';

/** The index was compacted away; a snapshot covers it. */
export type Compacted = 'compacted';
/** The index is beyond the end of the stored log. */
export type Unavailable = 'unavailable';

/**
 * Read access to the part of the log that the host has persisted. All reads are synchronous. The core
 * never writes through this interface and never modifies the returned values.
 *
 * On corruption or an I/O failure the storage must throw. The exception propagates through the core,
 * which must not be used afterwards.
 */
export interface Storage {
  /**
   * Returns the state saved before a restart, or an all-zero hard state on a new node. The membership
   * must be the one as of `RaftConfig.applied` (or of the snapshot, if that is unset). Earlier changes
   * are not delivered again, and missing one could allow two disjoint quorums.
   */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Returns the entries in [lo, hi), limited to an encoded size of `bytesMax` but including at least one.
   * `hi` is at most `lastIndex() + 1`. If `lo` is applied, the storage may return fewer entries or none while
   * it loads them, and should then call `RawNode.sendPendingEntries`.
   */
  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | Compacted | Unavailable;
  /** Term of entry `index`; known for [firstIndex() - 1, lastIndex()]. */
  term(index: number): number | Compacted | Unavailable;
  lastIndex(): number;
  firstIndex(): number;
  /**
   * Returns the latest snapshot, or `undefined` while it is being prepared, in which case the core
   * retries.
   */
  snapshot(): Snapshot | undefined;
}

/**
 * How reads are confirmed. `safe` asks a quorum (thesis section 6.4); `lease-based` trusts the
 * leader's lease and therefore the clocks (section 6.4.1), and demands `checkQuorum`.
 */
export type ReadOnlyOption = 'safe' | 'lease-based';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

/** Receives one line per noteworthy event. Without a logger no text is built. */
export interface RaftLogger {
  log(level: LogLevel, text: string): void;
}

/**
 * The configuration of a node. Limits count bytes of encoded entries unless stated otherwise. `NO_LIMIT`
 * disables a limit.
 */
export interface RaftConfig {
  /**
   * The node's id, which must be non-zero and must never be reused. A node that has lost its disk needs
   * a new id.
   */
  readonly id: number;
  /** Ticks without a leader before an election; the real timeout is random in [n, 2n - 1]. */
  readonly electionTicks: number;
  /** Ticks between heartbeats; below `electionTicks`. */
  readonly heartbeatTicks: number;
  readonly storage: Storage;
  /**
   * Returns a uniformly random integer in [0, bound). It is the core's only source of randomness, and is
   * used for election timeouts.
   */
  readonly random: (bound: number) => number;
  /** Last index the application has applied; set on restart only. */
  readonly applied?: number | undefined;
  readonly asyncStorageWrites?: boolean | undefined;
  /** The maximum size of the entries in one append message. 0 means one entry per message. */
  readonly messageBytesMax: number;
  /**
   * The maximum size of the committed entries that have been handed to the host but not yet applied. If
   * absent or 0, `messageBytesMax` is used.
   */
  readonly applyingBytesMax?: number | undefined;
  /**
   * The maximum payload size of the leader's uncommitted entries. Further proposals are dropped. 0 means
   * no limit.
   */
  readonly uncommittedBytesMax?: number | undefined;
  /** Append messages in flight to one follower. */
  readonly inflightMessagesMax: number;
  /** Payload bytes in flight to one follower; at least `messageBytesMax`. 0: no limit. */
  readonly inflightBytesMax?: number | undefined;
  /**
   * Whether a leader steps down after an election timeout without contact with a quorum (thesis section
   * 6.2).
   */
  readonly checkQuorum?: boolean | undefined;
  /** Whether a candidate runs a pre-vote before it increments its term (thesis section 9.6). */
  readonly preVote?: boolean | undefined;
  readonly readOnlyOption?: ReadOnlyOption | undefined;
  readonly logger?: RaftLogger | undefined;
  /** Followers drop proposals instead of passing them to the leader. */
  readonly disableProposalForwarding?: boolean | undefined;
  /**
   * Skips the leader's check of a proposed configuration change against the active one. Only for
   * hosts that order and verify changes themselves: an invalid change that is applied is fatal.
   */
  readonly disableConfChangeValidation?: boolean | undefined;
  /** A leader that is removed or demoted steps down when it applies the change. */
  readonly stepDownOnRemoval?: boolean | undefined;
}
