import { assert } from '@themisdb/base/shared-state';
import { LOCAL_APPEND_THREAD, MessageType, type Message } from '@themisdb/raft';

/** Whether the message asks for a vote or a pre-vote. */
export function isVoteRequest({ type }: Message): boolean {
  return type === MessageType.Vote || type === MessageType.PreVote;
}

/**
 * Holds back a candidate's vote requests until its vote for itself is durable. The Raft core would send them
 * immediately. A candidate that crashed before the write would forget its vote, and could win the same term
 * twice. It could then write different entries at indexes that it had already replicated.
 */
export function deferVoteRequests(messages: readonly Message[]): readonly Message[] {
  if (!messages.some(({ type }) => type === MessageType.Vote)) return messages;
  const requests = messages.filter(({ type }) => type === MessageType.Vote);
  const others = messages.filter(({ type }) => type !== MessageType.Vote);
  const append = others.findIndex(({ to }) => to === LOCAL_APPEND_THREAD);
  assert(append !== -1, 'a candidate stores its vote');
  const order = others[append]!;
  return others.with(append, { ...order, responses: [...order.responses, ...requests] });
}
