import { messageTypeName } from './describe.ts';
import { becomeFollower } from './election.ts';
import { handleProposal } from './proposals.ts';
import { confirmReads, handleReadIndex, releasePendingReads } from './reads.ts';
import { broadcastAppend, broadcastHeartbeat, sendAppend } from './replication.ts';
import type { RaftOutcome, RaftState } from './state.ts';
import type { Progress } from './tracker/progress.ts';
import { handleTransferLeader, sendTimeoutNow } from './transfer.ts';
import { type Message, MessageType, NONE } from './contract/types.ts';

export function stepLeader(raft: RaftState, message: Message): RaftOutcome {
  switch (message.type) {
    case MessageType.Beat:
      broadcastHeartbeat(raft, raft.readOnly.context);
      return 'ok';
    case MessageType.CheckQuorum:
      checkQuorum(raft);
      return 'ok';
    case MessageType.Prop:
      return handleProposal(raft, message);
    case MessageType.ReadIndex:
      handleReadIndex(raft, message);
      return 'ok';
    case MessageType.ForgetLeader:
      return 'ok';
    default:
      stepFromMember(raft, message);
      return 'ok';
  }
}

/** Messages about or from one member. */
function stepFromMember(raft: RaftState, message: Message): void {
  const progress = raft.tracker.progress.get(message.from);
  if (progress === undefined) {
    raft.logger?.log(
      'debug',
      `${raft.name} no progress available for ${message.from.toString(16)}`,
    );
    return;
  }
  switch (message.type) {
    case MessageType.AppResp:
      handleAppendResp(raft, message, progress);
      break;
    case MessageType.HeartbeatResp:
      handleHeartbeatResp(raft, message, progress);
      break;
    case MessageType.SnapStatus:
      handleSnapshotStatus(raft, message, progress);
      break;
    case MessageType.Unreachable:
      handleUnreachable(raft, message, progress);
      break;
    case MessageType.TransferLeader:
      handleTransferLeader(raft, message, progress);
      break;
    default:
  }
}

/**
 * Steps down if a quorum has not responded recently. Such a leader cannot commit, so clients should try
 * another node.
 */
function checkQuorum(raft: RaftState): void {
  if (!raft.tracker.quorumActive()) {
    raft.logger?.log('warn', `${raft.name} stepped down to follower since quorum is not active`);
    becomeFollower(raft, raft.term, NONE);
  }
  for (const [id, progress] of raft.tracker.progress) {
    if (id !== raft.id) progress.recentActive = false;
  }
}

/** Handles the host's report on a snapshot transfer. */
function handleSnapshotStatus(
  raft: RaftState,
  { from, reject }: Message,
  progress: Progress,
): void {
  if (progress.state !== 'snapshot') return;
  // A failed snapshot must not count as delivered.
  if (reject) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  raft.logger?.log(
    'debug',
    `${raft.name} snapshot ${reject ? 'failed' : 'succeeded'}, resumed sending replication ` +
      `messages to ${from.toString(16)} [${progress}]`,
  );
  // After a success, wait for the follower's response. After a failure, wait one heartbeat interval
  // before retrying.
  progress.appendsPaused = true;
}

/** Handles the host's report that a member is unreachable. Any pipelined appends are probably lost. */
function handleUnreachable(raft: RaftState, { from }: Message, progress: Progress): void {
  if (progress.state === 'replicate') progress.becomeProbe();
  raft.logger?.log(
    'debug',
    `${raft.name} failed to send message to ${from.toString(16)} ` +
      `because it is unreachable [${progress}]`,
  );
}

// Responses from followers and from the leader's own log.

function handleAppendResp(raft: RaftState, message: Message, progress: Progress): void {
  progress.recentActive = true;
  if (message.reject) handleRejection(raft, message, progress);
  else handleAcceptance(raft, message, progress);
}

/**
 * Handles an append that the follower rejected because it lacks the preceding entry. The follower sends a
 * hint: the last index and term at which the logs may match. The leader goes back to its own last entry whose
 * term is no higher, which skips whole terms in one round trip (Raft paper, end of section 5.3).
 */
function handleRejection(raft: RaftState, message: Message, progress: Progress): void {
  const { type, from, index, rejectHint, logTerm } = message;
  raft.logger?.log(
    'debug',
    `${raft.name} received ${messageTypeName(type)}(rejected, hint: (index ${rejectHint}, ` +
      `term ${logTerm})) from ${from.toString(16)} for index ${index}`,
  );
  const hint =
    logTerm > 0
      ? raft.log.findConflictByTerm({ index: rejectHint, term: logTerm }).index
      : rejectHint;
  if (!progress.maybeDecreaseTo(index, hint)) return;
  raft.logger?.log(
    'debug',
    `${raft.name} decreased progress of ${from.toString(16)} to [${progress}]`,
  );
  if (progress.state === 'replicate') progress.becomeProbe();
  sendAppend(raft, from, { evenIfEmpty: true });
}

function handleAcceptance(raft: RaftState, { from, index }: Message, progress: Progress): void {
  // While probing, an acknowledgement of the known match index still means that the probe succeeded.
  const isProbeHit = progress.state === 'probe' && progress.match === index;
  if (!progress.maybeUpdate(index) && !isProbeHit) return;
  advanceState(raft, from, index, progress);
  if (raft.log.maybeCommit({ term: raft.term, index: raft.tracker.committed() })) {
    releasePendingReads(raft);
    broadcastAppend(raft);
  } else if (from !== raft.id && progress.canBumpCommit(raft.log.committed)) {
    // The follower may have missed the latest commit index. Send it now, so that the follower can apply
    // entries without waiting for a heartbeat.
    sendAppend(raft, from, { evenIfEmpty: true });
  }
  if (from === raft.id) return;
  // The acknowledgement may have made room for several messages.
  while (sendAppend(raft, from, { evenIfEmpty: false }));
  if (from === raft.leadTransferee && progress.match === raft.log.lastIndex) {
    raft.logger?.log(
      'info',
      `${raft.name} sent MsgTimeoutNow to ${from.toString(16)} after received MsgAppResp`,
    );
    sendTimeoutNow(raft, from);
  }
}

function advanceState(raft: RaftState, from: number, index: number, progress: Progress): void {
  if (progress.state === 'probe') {
    progress.becomeReplicate();
  } else if (progress.state === 'replicate') {
    progress.inflights.freeUpTo(index);
  } else if (progress.match + 1 >= raft.log.firstIndex) {
    // The follower can catch up from our log again, whether through this snapshot or otherwise.
    raft.logger?.log(
      'debug',
      `${raft.name} recovered from needing snapshot, resumed sending replication messages to ` +
        `${from.toString(16)} [${progress}]`,
    );
    progress.becomeProbe();
    progress.becomeReplicate();
  }
}

/** Marks the follower as active, probes it if it lags, and counts its response towards pending reads. */
function handleHeartbeatResp(raft: RaftState, message: Message, progress: Progress): void {
  progress.recentActive = true;
  progress.appendsPaused = false;
  if (progress.match < raft.log.lastIndex || progress.state === 'probe') {
    sendAppend(raft, message.from, { evenIfEmpty: true });
  }
  if (message.context !== undefined) confirmReads(raft, message.from, message.context);
}
