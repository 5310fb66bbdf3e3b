import { messageTypeName } from './describe.ts';
import { becomeFollower, CAMPAIGN_TRANSFER, describeVoteRequest } from './election.ts';
import { acknowledgement, holdsSnapshot, makeMessage } from './message.ts';
import type { RaftState } from './state.ts';
import { appliedSnapshot } from './storage.ts';
import { type Message, MessageType, NONE } from './contract/types.ts';

/**
 * Applies the term rules (Raft paper section 5.1): adopts a newer term, and rejects or ignores an older
 * one. Returns false if the message needs no further handling. Term 0 marks a local message.
 */
export function admitsTerm(raft: RaftState, message: Message): boolean {
  if (message.term === 0 || message.term === raft.term) return true;
  return message.term > raft.term ? followNewer(raft, message) : refuseOlder(raft, message);
}

function followNewer(raft: RaftState, message: Message): boolean {
  const { type, term, from, reject } = message;
  if (type === MessageType.Vote || type === MessageType.PreVote) {
    if (isLeaseHeld(raft, message)) return false;
  }
  // Pre-vote requests and grants carry a future term, which must not be adopted. A rejection carries
  // the rejecting node's real term.
  const isAboutFuture =
    type === MessageType.PreVote || (type === MessageType.PreVoteResp && !reject);
  if (isAboutFuture) return true;
  raft.logger?.log(
    'info',
    `${raft.name} [term: ${raft.term}] received a ${messageTypeName(type)} message with ` +
      `higher term from ${from.toString(16)} [term: ${term}]`,
  );
  becomeFollower(raft, term, LEADER_TYPES.has(type) ? from : NONE);
  return true;
}

/** Message types that only the leader of a term sends. */
const LEADER_TYPES: ReadonlySet<MessageType> = new Set([
  MessageType.App,
  MessageType.Heartbeat,
  MessageType.Snap,
]);

/**
 * A node that has heard from a leader within the minimum election timeout ignores vote requests, so that
 * a partitioned or removed node cannot disrupt the group (thesis section 4.2.3). Leadership transfers
 * are exempt.
 */
function isLeaseHeld(raft: RaftState, message: Message): boolean {
  const { checkQuorum, electionTicks } = raft.settings;
  const inLease = checkQuorum && raft.lead !== NONE && raft.electionElapsed < electionTicks;
  if (!inLease || isForcedVote(message)) return false;
  raft.logger?.log(
    'info',
    `${describeVoteRequest(raft, 'ignored', message)}: lease is not expired ` +
      `(remaining ticks: ${electionTicks - raft.electionElapsed})`,
  );
  return true;
}

/** Whether a vote request is part of a leadership transfer. */
export function isForcedVote({ context }: Message): boolean {
  return (
    context !== undefined &&
    context.length === CAMPAIGN_TRANSFER.length &&
    context.every((byte, at) => byte === CAMPAIGN_TRANSFER[at])
  );
}

function refuseOlder(raft: RaftState, message: Message): false {
  const { checkQuorum, preVote } = raft.settings;
  const { type, from } = message;
  const isFromLeader = type === MessageType.Heartbeat || type === MessageType.App;
  if ((checkQuorum || preVote) && isFromLeader) {
    // We may have advanced our term while partitioned, so the group ignores our vote requests.
    // Responding with our term makes the leader step down, which lets us rejoin.
    raft.send(acknowledgement(from, 0));
  } else if (type === MessageType.PreVote) {
    // The candidate must learn our term, or it could wait for our pre-vote forever.
    raft.logger?.log('info', describeVoteRequest(raft, 'rejected', message));
    raft.send(makeMessage(MessageType.PreVoteResp, { to: from, term: raft.term, reject: true }));
  } else if (type === MessageType.StorageAppendResp) {
    refuseStaleAppend(raft, message);
  } else {
    raft.logger?.log(
      'info',
      `${raft.name} [term: ${raft.term}] ignored a ${messageTypeName(type)} message with ` +
        `lower term from ${from.toString(16)} [term: ${message.term}]`,
    );
  }
  return false;
}

/**
 * Handles the completion of a disk write that began in an earlier term. Its entries are not marked as
 * durable: even if they match the current log, another write still in flight may overwrite them (the ABA
 * problem). A written snapshot is always accepted, because it contains only committed state.
 */
function refuseStaleAppend(raft: RaftState, message: Message): void {
  if (message.index !== 0) {
    raft.logger?.log(
      'info',
      `${raft.name} [term: ${raft.term}] ignored entry appends from a ` +
        `${messageTypeName(message.type)} message with lower term [term: ${message.term}]`,
    );
  }
  if (holdsSnapshot(message.snapshot)) appliedSnapshot(raft, message.snapshot);
}
