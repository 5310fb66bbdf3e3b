import { makeMessage } from './message.ts';
import type { RaftState } from './state.ts';
import { broadcastHeartbeat } from './replication.ts';
import { type Message, MessageType, NONE } from './contract/types.ts';

/** Linearizable reads without a log entry (thesis section 6.4). */

export function handleReadIndex(raft: RaftState, request: Message): void {
  if (raft.tracker.isSingleton) {
    respond(raft, request, raft.log.committed);
  } else if (!raft.log.hasCommittedInTerm(raft.term)) {
    // A new leader's commit index may be stale until it has committed an entry of its own term (step 1
    // of section 6.4).
    raft.pendingReads.push(request);
  } else {
    serve(raft, request);
  }
}

/** Serves the requests that waited for the first commit of the term, now that there is one. */
export function releasePendingReads(raft: RaftState): void {
  const requests = raft.pendingReads;
  raft.pendingReads = [];
  for (const request of requests) serve(raft, request);
}

/** Handles a heartbeat response that carries a ReadIndex round. Lease-based reads start no rounds. */
export function confirmReads(raft: RaftState, from: number, context: Uint8Array): void {
  const confirmed = raft.readOnly.recordAck(from, context, raft.tracker.config.voters);
  for (const { request, index } of confirmed) respond(raft, request, index);
}

function serve(raft: RaftState, request: Message): void {
  const { committed } = raft.log;
  if (raft.settings.readOnlyOption === 'lease-based') {
    // No other leader can be elected while the lease lasts (section 6.4.1).
    respond(raft, request, committed);
    return;
  }
  broadcastHeartbeat(raft, raft.readOnly.add(raft.id, committed, request));
}

/** Delivers the read index to the local application, or to the follower that forwarded the request. */
function respond(raft: RaftState, request: Message, index: number): void {
  if (request.from === NONE || request.from === raft.id) {
    raft.readStates.push({ index, context: request.entries[0]?.data });
  } else {
    const { from: to, entries } = request;
    raft.send(makeMessage(MessageType.ReadIndexResp, { to, index, entries }));
  }
}
