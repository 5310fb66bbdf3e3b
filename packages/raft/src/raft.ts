import { invariants, unreachable } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { stepCandidate } from './candidate.ts';
import { becomeFollower, handleHup, handleVoteRequest } from './election.ts';
import { stepFollower } from './follower.ts';
import { checkStep } from './invariants.ts';
import { stepLeader } from './leader.ts';
import { loadMembership } from './membership.ts';
import { isEmptyHardState, makeMessage } from './message.ts';
import { type RaftOutcome, RaftState } from './state.ts';
import { appliedTo, handleStorageAppendResp, handleStorageApplyResp } from './storage.ts';
import { admitsTerm } from './term.ts';
import {
  type HardState,
  type Message,
  MessageType,
  NONE,
  type RaftConfig,
  StateType,
} from './contract/types.ts';

/**
 * The Raft consensus algorithm (Ongaro and Ousterhout, 2014) as a pure state machine. `step` dispatches
 * messages and `tick` advances time. The rules themselves are in the imported files.
 *
 * 1. Election (`election.ts`): a follower that times out requests votes, and wins its term with a quorum.
 *    Nodes vote only for candidates whose log is at least as up to date as their own.
 * 2. Replication (`replication.ts`, `follower.ts`): the leader appends a proposal and sends it to the
 *    followers, which accept it if the preceding entry matches.
 * 3. Commit (`leader.ts`): the commit point is when a quorum has durably stored an entry of the leader's
 *    own term.
 * 4. Apply (`storage.ts`): committed entries are handed to the host in order.
 *
 * Votes and acknowledgements are sent only after they are durable, so a crash at any step is equivalent
 * to message loss. A later leader may overwrite an entry that has not reached the commit point, but never
 * a committed entry. `RaftState` lists the numbered invariants, and `invariants.ts` asserts them.
 */
export class Raft extends RaftState {
  constructor(config: RaftConfig) {
    super(config);
    const { hardState, confState } = config.storage.initialState();
    loadMembership(this, confState);
    if (!isEmptyHardState(hardState)) this.#loadHardState(hardState);
    appliedTo(this, this.settings.applied, 0);
    becomeFollower(this, this.term, NONE);
    this.logger?.log('info', `newRaft ${this.#describeStart()}`);
  }

  /** Processes one message: first the term check (paper section 5.1), then the current role's handler. */
  step(message: Message): RaftOutcome {
    const before = invariants.enabled ? this.hardState : undefined;
    const outcome = this.#dispatch(message);
    if (before !== undefined) checkStep(this, before);
    return outcome;
  }

  /** Advances the logical clock. Elections and heartbeats are driven only by tick counts. */
  tick(): void {
    if (this.isLeader) this.#tickLeader();
    else this.#tickElection();
  }

  #dispatch(message: Message): RaftOutcome {
    if (!admitsTerm(this, message)) return 'ok';
    switch (message.type) {
      case MessageType.Hup:
        handleHup(this);
        return 'ok';
      case MessageType.StorageAppendResp:
        handleStorageAppendResp(this, message);
        return 'ok';
      case MessageType.StorageApplyResp:
        handleStorageApplyResp(this, message);
        return 'ok';
      case MessageType.Vote:
      case MessageType.PreVote:
        handleVoteRequest(this, message);
        return 'ok';
      default:
        return this.#stepRole(message);
    }
  }

  #stepRole(message: Message): RaftOutcome {
    switch (this.state) {
      case StateType.Follower:
        return stepFollower(this, message);
      case StateType.Candidate:
      case StateType.PreCandidate:
        return stepCandidate(this, message);
      case StateType.Leader:
        return stepLeader(this, message);
      default:
        return unreachable(this.state, 'raft state');
    }
  }

  #tickElection(): void {
    this.electionElapsed++;
    if (!this.isPromotable || this.electionElapsed < this.randomizedElectionTicks) return;
    this.electionElapsed = 0;
    this.step(makeMessage(MessageType.Hup, { from: this.id }));
  }

  #tickLeader(): void {
    this.heartbeatElapsed++;
    this.electionElapsed++;
    if (this.electionElapsed >= this.settings.electionTicks) {
      this.electionElapsed = 0;
      if (this.settings.checkQuorum) {
        this.step(makeMessage(MessageType.CheckQuorum, { from: this.id }));
      }
      // Abandon a leadership transfer that has taken this long, and accept proposals again (thesis
      // section 3.10).
      if (this.isLeader) this.leadTransferee = NONE;
    }
    if (!this.isLeader || this.heartbeatElapsed < this.settings.heartbeatTicks) return;
    this.heartbeatElapsed = 0;
    this.step(makeMessage(MessageType.Beat, { from: this.id }));
  }

  #loadHardState({ term, vote, commit }: HardState): void {
    const { committed, lastIndex } = this.log;
    assert(
      committed <= commit && commit <= lastIndex,
      () => `raft: stored commit ${commit} is out of range [${committed}, ${lastIndex}]`,
    );
    this.log.committed = commit;
    this.term = term;
    this.vote = vote;
  }

  #describeStart(): string {
    const { committed, applied, lastEntryId } = this.log;
    const peers = this.tracker.config.voters.ids.map((id) => id.toString(16)).join(',');
    return (
      `${this.name} [peers: [${peers}], term: ${this.term}, commit: ${committed}, ` +
      `applied: ${applied}, lastindex: ${lastEntryId.index}, lastterm: ${lastEntryId.term}]`
    );
  }
}
