import { utf8Encode } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { isConfChangeEntry } from './confchange/codec.ts';
import { messageTypeName } from './describe.ts';
import { makeMessage } from './message.ts';
import { appendProposal } from './proposals.ts';
import type { RaftState } from './state.ts';
import type { VoteTally } from './tracker/tracker.ts';
import { type Message, MessageType, NONE, StateType } from './contract/types.ts';

// Leader election and role transitions (Raft paper, section 5.2 and figure 4).

export function becomeFollower(raft: RaftState, term: number, lead: number): void {
  reset(raft, term);
  raft.lead = lead;
  raft.state = StateType.Follower;
  raft.logger?.log('info', `${raft.name} became follower at term ${raft.term}`);
}

export function becomeCandidate(raft: RaftState): void {
  assert(!raft.isLeader, 'raft: a leader cannot become candidate');
  reset(raft, raft.term + 1);
  raft.vote = raft.id;
  raft.state = StateType.Candidate;
  raft.logger?.log('info', `${raft.name} became candidate at term ${raft.term}`);
}

/**
 * Changes neither the term nor the vote, so that a pre-vote cannot disrupt the group (thesis section
 * 9.6).
 */
export function becomePreCandidate(raft: RaftState): void {
  assert(!raft.isLeader, 'raft: a leader cannot become pre-candidate');
  raft.tracker.resetVotes();
  raft.lead = NONE;
  raft.state = StateType.PreCandidate;
  raft.logger?.log('info', `${raft.name} became pre-candidate at term ${raft.term}`);
}

export function becomeLeader(raft: RaftState): void {
  assert(raft.state !== StateType.Follower, 'raft: a follower cannot become leader');
  reset(raft, raft.term);
  raft.lead = raft.id;
  raft.state = StateType.Leader;
  const own = raft.tracker.progress.get(raft.id);
  assert(own !== undefined, 'raft: a leader is a member');
  own.becomeReplicate();
  own.recentActive = true;
  // An earlier leader's configuration change may still be unapplied. Instead of searching the log for it,
  // conservatively assume that it is the last entry.
  raft.pendingConfIndex = raft.log.lastIndex;
  // Committing an entry of the new term commits the earlier ones (paper sections 5.4.2 and 8).
  const isAppended = appendProposal(raft, [NOTHING]);
  assert(isAppended, 'raft: the empty entry of a new leader is never refused');
  raft.logger?.log('info', `${raft.name} became leader at term ${raft.term}`);
}

const NOTHING = { term: 0, index: 0, type: undefined, data: undefined };

function reset(raft: RaftState, term: number): void {
  assert(term >= raft.term, () => `raft: term ${term} is below ${raft.term}`);
  if (raft.term !== term) {
    raft.term = term;
    raft.vote = NONE;
  }
  raft.lead = NONE;
  raft.electionElapsed = 0;
  raft.heartbeatElapsed = 0;
  const { electionTicks, random } = raft.settings;
  raft.randomizedElectionTicks = electionTicks + random(electionTicks);
  raft.leadTransferee = NONE;
  raft.tracker.resetVotes();
  raft.tracker.resetProgress(raft.id, raft.log.lastIndex);
  raft.uncommittedBytes = 0;
  raft.readOnly.clear();
}

/**
 * Marks a vote request as part of a leadership transfer. Nodes consider such a request even if they have
 * recently heard from the leader.
 */
export const CAMPAIGN_TRANSFER: Uint8Array = utf8Encode('CampaignTransfer');

/**
 * The kind of campaign: `pre-vote` checks whether an election could be won (thesis section 9.6), `vote` is
 * a real election, and `transfer` is an election requested by the old leader.
 */
export type Campaign = 'pre-vote' | 'vote' | 'transfer';

export function handleHup(raft: RaftState): void {
  startCampaign(raft, raft.settings.preVote ? 'pre-vote' : 'vote');
}

/**
 * Starts an election, unless this node already leads, cannot become the leader, or has an unapplied
 * configuration change.
 */
export function startCampaign(raft: RaftState, kind: Campaign): void {
  if (raft.isLeader) {
    raft.logger?.log('debug', `${raft.name} ignoring MsgHup because already leader`);
  } else if (!raft.isPromotable) {
    raft.logger?.log('warn', `${raft.name} is unpromotable and can not campaign`);
  } else if (hasUnappliedConfChange(raft)) {
    raft.logger?.log(
      'warn',
      `${raft.name} cannot campaign at term ${raft.term} since there are still pending ` +
        'configuration changes to apply',
    );
  } else {
    raft.logger?.log('info', `${raft.name} is starting a new election at term ${raft.term}`);
    campaign(raft, kind);
  }
}

/**
 * A committed but unapplied configuration change would make this node count votes against an obsolete
 * membership.
 */
function hasUnappliedConfChange({ log }: RaftState): boolean {
  return log.some(log.applied + 1, log.committed + 1, isConfChangeEntry);
}

/** Requests a vote from every voter. This node's own vote counts only once it is durable. */
export function campaign(raft: RaftState, kind: Campaign): void {
  const isPreVote = kind === 'pre-vote';
  if (isPreVote) becomePreCandidate(raft);
  else becomeCandidate(raft);
  const term = isPreVote ? raft.term + 1 : raft.term;
  const request = isPreVote ? MessageType.PreVote : MessageType.Vote;
  const context = kind === 'transfer' ? CAMPAIGN_TRANSFER : undefined;
  const { index, term: logTerm } = raft.log.lastEntryId;
  for (const to of raft.tracker.config.voters.ids) {
    if (to === raft.id) {
      raft.send(makeMessage(responseType(request), { to, term }));
      continue;
    }
    raft.logger?.log(
      'info',
      `${raft.name} [logterm: ${logTerm}, index: ${index}] sent ${messageTypeName(request)} ` +
        `request to ${to.toString(16)} at term ${raft.term}`,
    );
    raft.send(makeMessage(request, { to, term, index, logTerm, context }));
  }
}

/** Records a vote response and returns the new tally. */
export function poll(raft: RaftState, { type, from, reject }: Message): VoteTally {
  raft.logger?.log(
    'info',
    `${raft.name} received ${messageTypeName(type)}${reject ? ' rejection' : ''} ` +
      `from ${from.toString(16)} at term ${raft.term}`,
  );
  raft.tracker.recordVote(from, !reject);
  return raft.tracker.tallyVotes();
}

/**
 * Grants or refuses a (pre-)vote (Raft paper sections 5.2 and 5.4.1). Learners vote too: they may have
 * become voters by a change that they have not applied yet, and only voters are asked.
 */
export function handleVoteRequest(raft: RaftState, message: Message): void {
  const { type, from, term } = message;
  const candidate = { index: message.index, term: message.logTerm };
  if (mayVote(raft, message) && raft.log.isUpToDate(candidate)) {
    raft.logger?.log('info', describeVoteRequest(raft, 'cast', message));
    // Respond with the request's term, which in a pre-vote differs from ours.
    raft.send(makeMessage(responseType(type), { to: from, term }));
    if (type === MessageType.Vote) {
      raft.electionElapsed = 0;
      raft.vote = from;
    }
  } else {
    raft.logger?.log('info', describeVoteRequest(raft, 'rejected', message));
    raft.send(makeMessage(responseType(type), { to: from, term: raft.term, reject: true }));
  }
}

function mayVote(raft: RaftState, { type, from, term }: Message): boolean {
  if (raft.vote === from) return true;
  if (raft.vote === NONE && raft.lead === NONE) return true;
  return type === MessageType.PreVote && term > raft.term;
}

function responseType(request: MessageType): MessageType {
  return request === MessageType.PreVote ? MessageType.PreVoteResp : MessageType.VoteResp;
}

export function describeVoteRequest(
  raft: RaftState,
  verdict: 'cast' | 'rejected' | 'ignored',
  { type, from, logTerm, index }: Message,
): string {
  const own = raft.log.lastEntryId;
  const state = `[logterm: ${own.term}, index: ${own.index}, vote: ${raft.vote.toString(16)}]`;
  const preposition = verdict === 'cast' ? 'for' : 'from';
  return (
    `${raft.name} ${state} ${verdict} ${messageTypeName(type)} ${preposition} ` +
    `${from.toString(16)} [logterm: ${logTerm}, index: ${index}] at term ${raft.term}`
  );
}
