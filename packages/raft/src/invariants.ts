import { assert } from '@themisdb/base/shared-state';
import type { RaftState } from './state.ts';
import { type HardState, NONE, StateType } from './contract/types.ts';

/**
 * Asserts the invariants that hold after every step. `before` is the hard state before the step. The
 * checks are expensive, so they run only if `invariants.enabled` is set (in tests and the simulator).
 */
export function checkStep(raft: RaftState, before: HardState): void {
  const { log, term, vote } = raft;
  assert(term >= before.term, () => `raft: term went back from ${before.term} to ${term}`);
  assert(
    term > before.term || before.vote === NONE || before.vote === vote,
    () => `raft: the vote of term ${term} changed from ${before.vote} to ${vote}`,
  );
  assert(
    log.committed >= before.commit,
    () => `raft: commit went back from ${before.commit} to ${log.committed}`,
  );
  assert(
    log.applied <= log.applying && log.applying <= log.committed && log.committed <= log.lastIndex,
    () => `raft: log positions are out of order: ${log}, last index ${log.lastIndex}`,
  );
  const { offset, offsetInProgress, length } = log.unstable;
  assert(
    offset <= offsetInProgress && offsetInProgress <= offset + length,
    () => `raft: unstable positions are out of order: ${log}`,
  );
  checkRole(raft);
}

function checkRole(raft: RaftState): void {
  const isLeader = raft.state === StateType.Leader;
  assert(
    isLeader === (raft.lead === raft.id),
    'raft: a node names itself as leader exactly if it is the leader',
  );
  assert(isLeader || raft.leadTransferee === NONE, 'raft: only a leader can hand over');
  for (const [id, { match, next }] of raft.tracker.progress) {
    assert(match < next, () => `raft: progress of ${id} has match ${match}, next ${next}`);
    assert(
      !isLeader || match <= raft.log.lastIndex,
      () => `raft: ${id} holds more than its leader`,
    );
  }
}
