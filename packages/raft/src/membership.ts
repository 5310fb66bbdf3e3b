import { assert } from '@themisdb/base/shared-state';
import { Changer, type ChangeResult } from './confchange/changer.ts';
import { confChangeKind } from './confchange/kind.ts';
import { restoreMembership } from './confchange/restore.ts';
import { describeConfState } from './describe.ts';
import type { RaftState } from './state.ts';
import { broadcastAppend, broadcastNewEntries } from './replication.ts';
import { describeConfig, isSameConfState } from './tracker/config.ts';
import { ProgressTracker } from './tracker/tracker.ts';
import { becomeFollower } from './election.ts';
import {
  type ConfChangeV2,
  type ConfState,
  NONE,
  type Snapshot,
  StateType,
} from './contract/types.ts';

/**
 * Applies a membership change (thesis chapter 4). A change takes effect when its entry is applied rather
 * than when it is appended. This is equally safe, because the log holds at most one unapplied change.
 */
export function applyConfChange(raft: RaftState, change: ConfChangeV2): ConfState {
  const result = evaluate(raft, change);
  // A failure means that the host proposed an invalid change, or that replicas have diverged.
  assert(result.ok, () => `raft: configuration change is invalid: ${result.ok || result.reason}`);
  raft.tracker.reconfigure(result.membership.config, result.membership.progress);
  return membershipChanged(raft);
}

function evaluate(raft: RaftState, change: ConfChangeV2): ChangeResult {
  const changer = new Changer(raft.tracker, raft.log.lastIndex);
  const kind = confChangeKind(change);
  if (kind.kind === 'leave') return changer.leaveJoint();
  if (kind.kind === 'enter') return changer.enterJoint(kind.autoLeave, change.changes);
  return changer.simple(change.changes);
}

/** Loads a stored membership, at startup or from a snapshot. */
export function loadMembership(raft: RaftState, confState: ConfState): void {
  raft.tracker = new ProgressTracker(raft.settings);
  const refusal = restoreMembership(raft.tracker, confState, raft.log.lastIndex);
  assert(refusal === undefined, () => `raft: stored membership is invalid: ${refusal}`);
  const active = membershipChanged(raft);
  assert(
    isSameConfState(active, confState),
    () => `raft: stored membership ${describeConfState(confState)} is inconsistent`,
  );
}

/** Updates the node's role and replication after the active membership has changed. */
function membershipChanged(raft: RaftState): ConfState {
  const { tracker } = raft;
  raft.logger?.log(
    'info',
    `${raft.name} switched to configuration ${describeConfig(tracker.config)}`,
  );
  const confState = tracker.confState;
  if (raft.state !== StateType.Leader) return confState;
  const own = tracker.progress.get(raft.id);
  if (own === undefined || own.isLearner) {
    // Without this option, a removed leader keeps leading until another node is elected (thesis section
    // 4.2.2).
    if (raft.settings.stepDownOnRemoval) becomeFollower(raft, raft.term, NONE);
    return confState;
  }
  // A smaller quorum may be satisfied already; a new member may be sent its first entries.
  if (raft.log.maybeCommit({ term: raft.term, index: tracker.committed() })) broadcastAppend(raft);
  else broadcastNewEntries(raft);
  if (raft.leadTransferee !== NONE && !tracker.config.voters.has(raft.leadTransferee)) {
    raft.leadTransferee = NONE;
  }
  return confState;
}

/**
 * Replaces the log and membership with a snapshot's (Raft paper section 7). Returns false if the
 * snapshot is obsolete or unusable. A snapshot that matches the log only advances the commit index.
 */
export function restoreSnapshot(raft: RaftState, snapshot: Snapshot): boolean {
  const { index, term, confState } = snapshot.metadata;
  if (index <= raft.log.committed) return false;
  assert(raft.state === StateType.Follower, 'raft: only a follower takes a snapshot');
  if (!isMember(raft.id, confState)) {
    raft.logger?.log(
      'warn',
      `${raft.name} attempted to restore snapshot but it is not in the ConfState ` +
        `${describeConfState(confState)}; should never happen`,
    );
    return false;
  }
  if (raft.log.matches({ index, term })) {
    logRestored(raft, snapshot, 'fast-forwarded commit to');
    raft.log.commitTo(index);
    return false;
  }
  raft.log.restore(snapshot);
  loadMembership(raft, confState);
  logRestored(raft, snapshot, 'restored');
  return true;
}

/**
 * Whether a node is a member. Outgoing voters are included, because their votes still count and they may
 * need a snapshot too.
 */
function isMember(id: number, { voters, learners, votersOutgoing }: ConfState): boolean {
  return voters.includes(id) || learners.includes(id) || votersOutgoing.includes(id);
}

function logRestored(raft: RaftState, snapshot: Snapshot, what: string): void {
  const { index, term } = snapshot.metadata;
  const last = raft.log.lastEntryId;
  raft.logger?.log(
    'info',
    `${raft.name} [commit: ${raft.log.committed}, lastindex: ${last.index}, ` +
      `lastterm: ${last.term}] ${what} snapshot [index: ${index}, term: ${term}]`,
  );
}
