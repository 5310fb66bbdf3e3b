import { assert } from '@themisdb/base/shared-state';
import { encodeConfChange } from './confchange/codec.ts';
import { asConfChangeV2 } from './confchange/kind.ts';
import { applyConfChange } from './membership.ts';
import {
  isEmptyHardState,
  isLocalMessage,
  isLocalTarget,
  isResponseMessage,
  isSameHardState,
  makeMessage,
} from './message.ts';
import { Raft } from './raft.ts';
import { broadcastNewEntries } from './replication.ts';
import { entriesSize } from './size.ts';
import { basicStatusOf, type BasicStatus, type Status, statusOf } from './status.ts';
import {
  appendResponse,
  applyResponse,
  storageAppend,
  storageApply,
  type StorageWork,
} from './storage.ts';
import { becomeFollower } from './election.ts';
import {
  type AnyConfChange,
  ConfChangeType,
  type ConfState,
  type Entry,
  type HardState,
  type Message,
  MessageType,
  NONE,
  type RaftConfig,
  type Ready,
  type SoftState,
  type StepOutcome,
} from './contract/types.ts';

/** An initial member of a group, with the application data for its membership entry. */
export interface Peer {
  readonly id: number;
  readonly context?: Uint8Array | undefined;
}

/**
 * The host's interface to one Raft node. The host feeds in time (`tick`), messages (`step`) and requests,
 * and collects the resulting work from `ready`. All calls are synchronous and not reentrant, and nothing
 * happens between them.
 *
 * With synchronous storage writes, the host runs this loop:
 *
 *     while (node.hasReady()) {
 *       const ready = node.ready();
 *       store(ready.entries, ready.hardState, ready.snapshot);   // durably if ready.mustSync
 *       send(ready.messages);
 *       apply(ready.snapshot, ready.committedEntries);           // applyConfChange for changes
 *       node.advance();
 *     }
 *
 * With asynchronous writes, `ready.messages` also holds the storage work, and several `Ready`s may be in
 * flight. The host processes storage messages of each kind in order. When one is done, it steps the
 * attached responses, or sends those addressed to other nodes.
 *
 * Expected outcomes are returned as values (`StepOutcome`). After an `InvariantError` the node's state
 * cannot be trusted, and the host must stop it.
 */
export class RawNode {
  readonly #raft: Raft;
  #softState: SoftState;
  #hardState: HardState;
  /** The node's acknowledgements to itself, which `advance` will step. */
  #stepsOnAdvance: Message[] = [];
  #isAdvanceDue = false;

  constructor(config: RaftConfig) {
    this.#raft = new Raft(config);
    this.#softState = this.#raft.softState;
    this.#hardState = this.#raft.hardState;
  }

  /**
   * Initializes a new group by writing its initial members as committed entries. Every initial member
   * must be given the same list. Not needed if the storage starts from a snapshot with the initial
   * membership.
   */
  bootstrap(peers: readonly Peer[]): void {
    const raft = this.#raft;
    assert(peers.length > 0, 'bootstrap: a group needs a first member');
    assert(raft.log.lastIndex === 0, 'bootstrap: the storage is not empty');
    becomeFollower(raft, 1, NONE);
    raft.log.append(peers.map(membershipEntry));
    // The entries count as committed, because all initial members start with them.
    raft.log.committed = peers.length;
    for (const { id } of peers) {
      this.applyConfChange({ type: ConfChangeType.AddNode, nodeId: id });
    }
  }

  /** Advances the logical clock by one tick. See `electionTicks` and `heartbeatTicks`. */
  tick(): void {
    this.#raft.tick();
  }

  /** Starts an election now, if this node may become leader at all. */
  campaign(): StepOutcome {
    return this.#raft.step(makeMessage(MessageType.Hup, {}));
  }

  /** Proposes one entry. `ok` does not mean committed: the entry may be lost if the leader changes. */
  propose(data: Uint8Array | undefined): StepOutcome {
    return this.proposeAll([data]);
  }

  /** Proposes several entries atomically: all are accepted or none. */
  proposeAll(payloads: readonly (Uint8Array | undefined)[]): StepOutcome {
    const entries = payloads.map((data) => ({ term: 0, index: 0, type: undefined, data }));
    return this.#raft.step(makeMessage(MessageType.Prop, { from: this.#raft.id, entries }));
  }

  /**
   * Proposes a membership change. The leader replaces it with an empty entry if an earlier change is
   * unapplied, if it enters a joint configuration while in one, or if it leaves one while not in one.
   * Nothing else is validated. The host must not propose an impossible change, such as removing the last
   * voter, because applying it is fatal on every replica.
   */
  proposeConfChange(change: AnyConfChange): StepOutcome {
    const entries = [{ term: 0, index: 0, ...encodeConfChange(change) }];
    return this.#raft.step(makeMessage(MessageType.Prop, { entries }));
  }

  /**
   * Applies a membership change. The host must call this whenever it applies a committed membership entry.
   * To cancel the change, pass it with node id 0; all replicas must make the same decision. Returns the
   * membership to store in snapshots.
   */
  applyConfChange(change: AnyConfChange): ConfState {
    return applyConfChange(this.#raft, asConfChangeV2(change));
  }

  /** Processes a message from another node, or a response to a storage message. */
  step(message: Message): StepOutcome {
    assertInRange(message);
    const { type, from } = message;
    if (!isLocalTarget(from)) {
      if (isLocalMessage(type)) return 'local-message';
      const isMember = this.#raft.tracker.progress.has(from);
      if (isResponseMessage(type) && !isMember) return 'peer-not-found';
    }
    return this.#raft.step(message);
  }

  /** Whether `ready` would return any work. Cheap enough to call after every step. */
  hasReady(): boolean {
    const raft = this.#raft;
    const { log } = raft;
    return (
      raft.messages.length > 0 ||
      raft.messagesAfterAppend.length > 0 ||
      log.unstable.hasNextEntries ||
      log.hasNextCommitted(this.#appliesUnstable) ||
      this.#isSoftStateNew() ||
      this.#isHardStateNew() ||
      log.unstable.nextSnapshot() !== undefined ||
      raft.readStates.length > 0
    );
  }

  /**
   * Returns the pending work. The host must complete all of it and, with synchronous storage writes,
   * call `advance`.
   */
  ready(): Ready {
    const ready = this.#collect();
    this.#accept(ready);
    return ready;
  }

  /** Reports that the last `Ready` is complete. Must not be called with asynchronous storage writes. */
  advance(): void {
    const { asyncStorageWrites } = this.#raft.settings;
    assert(!asyncStorageWrites, 'raft: advance is not for asynchronous storage writes');
    const steps = this.#stepsOnAdvance;
    this.#stepsOnAdvance = [];
    this.#isAdvanceDue = false;
    for (const message of steps) this.#raft.step(message);
  }

  /**
   * Starts a ReadIndex request. The result arrives as a `ReadState` with this context, or is lost. The
   * host retries with a new context for each attempt.
   */
  readIndex(context: Uint8Array): void {
    const entries = [{ term: 0, index: 0, type: undefined, data: context }];
    this.#raft.step(makeMessage(MessageType.ReadIndex, { entries }));
  }

  /** Asks the leader (also from a follower) to hand over to `transferee`. */
  transferLeader(transferee: number): void {
    this.#raft.step(makeMessage(MessageType.TransferLeader, { from: transferee }));
  }

  /** Makes a follower forget its leader, so that it can help to elect another one at once. */
  forgetLeader(): StepOutcome {
    return this.#raft.step(makeMessage(MessageType.ForgetLeader, {}));
  }

  /** Makes a leader a follower of nobody, without waiting for its next check of the quorum. */
  stepDown(): void {
    if (this.#raft.isLeader) becomeFollower(this.#raft, this.#raft.term, NONE);
  }

  /** Makes a leader send the entries that `Storage.entries` has withheld. */
  sendPendingEntries(): void {
    if (this.#raft.isLeader) broadcastNewEntries(this.#raft);
  }

  /** Reports that the last message to `id` could not be sent. */
  reportUnreachable(id: number): void {
    this.#raft.step(makeMessage(MessageType.Unreachable, { from: id }));
  }

  /**
   * Reports the outcome of a snapshot transfer to `id`. Required for every `Snap` message, including on
   * timeout.
   */
  reportSnapshot(id: number, status: 'finished' | 'failed'): void {
    const reject = status === 'failed';
    this.#raft.step(makeMessage(MessageType.SnapStatus, { from: id, reject }));
  }

  basicStatus(): BasicStatus {
    return basicStatusOf(this.#raft);
  }

  status(): Status {
    return statusOf(this.#raft);
  }

  /** For tests: fixes the election timeout until the next role change. */
  setRandomizedElectionTimeout(ticks: number): void {
    this.#raft.randomizedElectionTicks = ticks;
  }

  /**
   * Whether an entry may be applied in the same Ready that stores it. This is allowed only with
   * synchronous writes.
   */
  get #appliesUnstable(): boolean {
    return !this.#raft.settings.asyncStorageWrites;
  }

  #isSoftStateNew(): boolean {
    const { lead, raftState } = this.#softState;
    return this.#raft.lead !== lead || this.#raft.state !== raftState;
  }

  #isHardStateNew(): boolean {
    const hardState = this.#raft.hardState;
    return !isEmptyHardState(hardState) && !isSameHardState(hardState, this.#hardState);
  }

  #collect(): Ready {
    const raft = this.#raft;
    const { unstable } = raft.log;
    const { hardState } = raft;
    const work: StorageWork = {
      entries: unstable.nextEntries(),
      hardState: isSameHardState(hardState, this.#hardState) ? undefined : hardState,
      snapshot: unstable.nextSnapshot(),
      committedEntries: raft.log.nextCommitted(this.#appliesUnstable),
    };
    const { term, vote } = this.#hardState;
    return {
      softState: this.#isSoftStateNew() ? raft.softState : undefined,
      entries: work.entries,
      hardState: work.hardState,
      snapshot: work.snapshot,
      committedEntries: work.committedEntries,
      readStates: raft.readStates,
      messages: raft.messages.concat(this.#messagesAfter(work)),
      // Entries, term and vote must survive a crash (paper, figure 2). A new commit index alone needs
      // no sync.
      mustSync: work.entries.length > 0 || hardState.vote !== vote || hardState.term !== term,
    };
  }

  /**
   * Returns the messages that must wait for this Ready's writes. With synchronous writes, they are appended
   * to the other messages, which are all sent after the writes. With asynchronous writes, they are attached
   * to the storage messages.
   */
  #messagesAfter(work: StorageWork): Message[] {
    const raft = this.#raft;
    if (!raft.settings.asyncStorageWrites) {
      return raft.messagesAfterAppend.filter(({ to }) => to !== raft.id);
    }
    return storageAppend(raft, work).concat(storageApply(raft, work));
  }

  #accept(ready: Ready): void {
    const raft = this.#raft;
    if (ready.softState !== undefined) this.#softState = ready.softState;
    if (ready.hardState !== undefined) this.#hardState = ready.hardState;
    if (!raft.settings.asyncStorageWrites) this.#planAdvance(ready);
    raft.readStates = [];
    raft.messages = [];
    raft.messagesAfterAppend = [];
    raft.log.unstable.acceptInProgress();
    const last = ready.committedEntries.at(-1);
    if (last === undefined) return;
    const bytes = entriesSize(ready.committedEntries);
    raft.log.acceptApplying(last.index, bytes, this.#appliesUnstable);
  }

  /**
   * Queues the responses that `advance` will process. The node's own acknowledgements come first, because
   * they look up entries, which is faster while those entries are still in the in-memory (unstable) log.
   */
  #planAdvance(ready: Ready): void {
    const raft = this.#raft;
    assert(!this.#isAdvanceDue, 'raft: two Readys without an advance between them');
    this.#isAdvanceDue = true;
    this.#stepsOnAdvance = [
      ...raft.messagesAfterAppend.filter(({ to }) => to === raft.id),
      ...appendResponse(raft, ready),
      ...applyResponse(raft, ready.committedEntries),
    ];
  }
}

function membershipEntry({ id, context }: Peer, at: number): Entry {
  const change = { type: ConfChangeType.AddNode, nodeId: id, context };
  return { term: 1, index: at + 1, ...encodeConfChange(change) };
}

function assertInRange(message: Message): void {
  const { type, term, index, logTerm, commit } = message;
  const isSafe =
    Number.isSafeInteger(term) &&
    Number.isSafeInteger(index) &&
    Number.isSafeInteger(logTerm) &&
    Number.isSafeInteger(commit);
  assert(
    isSafe,
    () => `raft: a message of type ${type} holds a number that is no integer below 2^53`,
  );
}
