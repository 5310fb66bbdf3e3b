import { assert } from '@themisdb/base/shared-state';
import { resolveConfig, type Settings } from './config.ts';
import { RaftLog } from './log.ts';
import { isPromise, isVoteMessage, type MessageDraft } from './message.ts';
import { ReadOnly } from './read-only.ts';
import { ProgressTracker } from './tracker/tracker.ts';
import {
  type HardState,
  type Message,
  MessageType,
  NONE,
  type RaftConfig,
  type RaftLogger,
  type ReadState,
  type SoftState,
  StateType,
} from './contract/types.ts';

/** The core's own step results. `RawNode` adds those of its input checks. */
export type RaftOutcome = 'ok' | 'proposal-dropped';

/**
 * The state of one node (Raft paper, figure 2) and its outbox. It is modified by free functions, in
 * files that follow the structure of the paper. The README lists them in order.
 *
 * Invariants, checked where they could break:
 * 1. The term never decreases; in one term at most one vote is cast.
 * 2. `log.committed` never decreases, and no committed entry is replaced.
 * 3. A leader's log only grows at its end during its term.
 */
export class RaftState {
  readonly settings: Settings;
  readonly id: number;
  /** The id as log lines show it. */
  readonly name: string;
  readonly logger: RaftLogger | undefined;
  readonly log: RaftLog;
  readonly readOnly: ReadOnly = new ReadOnly();
  tracker: ProgressTracker;

  term = 0;
  vote: number = NONE;
  state: StateType = StateType.Follower;
  lead: number = NONE;
  /** The follower to which leadership is being transferred (thesis section 3.10). */
  leadTransferee: number = NONE;

  /** Messages that may be sent immediately. */
  messages: Message[] = [];
  /** Messages to send, or to step locally if addressed to this node, once all current entries are stable. */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];
  /** Read requests that came before the leader committed an entry of its term. */
  pendingReads: Message[] = [];

  /**
   * On a leader, an upper bound on the index of the last configuration change. No further change may be
   * proposed until `log.applied` reaches it.
   */
  pendingConfIndex = 0;
  /** Payload bytes of this leader's proposals that are not applied yet. */
  uncommittedBytes = 0;

  /** Ticks since the last message from the leader or, on a leader, since the last quorum check. */
  electionElapsed = 0;
  heartbeatElapsed = 0;
  /**
   * The election timeout in [electionTicks, 2 * electionTicks), redrawn at every role change (paper
   * section 5.2).
   */
  randomizedElectionTicks = 0;

  constructor(config: RaftConfig) {
    this.settings = resolveConfig(config);
    const { id, logger, applyingBytesMax } = this.settings;
    this.id = id;
    this.name = id.toString(16);
    this.logger = logger;
    this.log = new RaftLog(config.storage, applyingBytesMax, logger);
    this.tracker = new ProgressTracker(this.settings);
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  get softState(): SoftState {
    return { lead: this.lead, raftState: this.state };
  }

  get isLeader(): boolean {
    return this.state === StateType.Leader;
  }

  /** Whether this node may become the leader: it is a voter and has no snapshot waiting to be installed. */
  get isPromotable(): boolean {
    const own = this.tracker.progress.get(this.id);
    return own !== undefined && !own.isLearner && this.log.unstable.snapshot === undefined;
  }

  /**
   * Queues a message. Fills in the term, except in vote messages, and the sender, except in forwarded
   * requests.
   */
  send(message: MessageDraft): void {
    const { type } = message;
    if (message.from === NONE) message.from = this.id;
    if (isVoteMessage(type)) {
      assert(message.term !== 0, () => `raft: message type ${type} needs a term`);
    } else {
      assert(message.term === 0, () => `raft: message type ${type} must not set its term`);
      // Proposals and read requests carry no term, because the leader of any term may handle them.
      const isRequest = type === MessageType.Prop || type === MessageType.ReadIndex;
      message.term = isRequest ? 0 : this.term;
    }
    if (isPromise(type)) {
      this.messagesAfterAppend.push(message);
    } else {
      assert(message.to !== this.id, () => `raft: message type ${type} is addressed to its sender`);
      this.messages.push(message);
    }
  }
}
