import { assert } from '@themisdb/base/shared-state';
import { blankMessage, makeMessage } from './message.ts';
import type { RaftState } from './state.ts';
import { payloadsSize } from './size.ts';
import type { Progress } from './tracker/progress.ts';
import { type Entry, MessageType } from './contract/types.ts';

/** Log replication on the leader (Raft paper section 5.3; thesis section 10.2). */

/** Sends an append to every unpaused follower. An empty append still carries the commit index. */
export function broadcastAppend(raft: RaftState): void {
  for (const id of raft.tracker.progress.keys()) {
    if (id !== raft.id) sendAppend(raft, id, { evenIfEmpty: true });
  }
}

/** Sends new entries to every follower that lacks them. */
export function broadcastNewEntries(raft: RaftState): void {
  for (const id of raft.tracker.progress.keys()) {
    if (id !== raft.id) sendAppend(raft, id, { evenIfEmpty: false });
  }
}

/**
 * Sends the next entries to a follower, or a snapshot if they have been compacted. Returns false if
 * nothing was sent, because the follower is paused or there is nothing to send.
 */
export function sendAppend(raft: RaftState, to: number, { evenIfEmpty }: AppendOptions): boolean {
  const progress = mustProgress(raft, to);
  if (progress.isPaused) return false;
  const index = progress.next - 1;
  const logTerm = raft.log.term(index);
  if (typeof logTerm !== 'number') return sendSnapshot(raft, to, progress);
  const entries = nextEntries(raft, progress);
  if (entries === 'compacted') return sendSnapshot(raft, to, progress);
  if (entries.length === 0 && !evenIfEmpty) return false;
  const commit = raft.log.committed;
  const message = blankMessage(MessageType.App, to);
  message.index = index;
  message.logTerm = logTerm;
  message.entries = entries;
  message.commit = commit;
  raft.send(message);
  progress.sentEntries(entries.length, payloadsSize(entries));
  progress.sentCommit(commit);
  return true;
}

export interface AppendOptions {
  /** Whether to send an append even if it has no entries. */
  readonly evenIfEmpty: boolean;
}

/**
 * Returns the next entries to send, or none if the in-flight window is full. An empty append is still sent
 * in that case, because its rejection restarts replication if all in-flight appends were lost.
 */
function nextEntries(raft: RaftState, progress: Progress): readonly Entry[] | 'compacted' {
  if (progress.state === 'replicate' && progress.inflights.full) return [];
  return raft.log.entriesFrom(progress.next, raft.settings.messageBytesMax);
}

function sendSnapshot(raft: RaftState, to: number, progress: Progress): boolean {
  const name = to.toString(16);
  if (!progress.recentActive) {
    raft.logger?.log('debug', `ignore sending snapshot to ${name} since it is not recently active`);
    return false;
  }
  const snapshot = raft.log.snapshot();
  if (snapshot === undefined) {
    raft.logger?.log(
      'debug',
      `${raft.name} failed to send snapshot to ${name} because snapshot is temporarily unavailable`,
    );
    return false;
  }
  const { index, term } = snapshot.metadata;
  assert(index > 0, 'raft: the log is compacted but there is no snapshot');
  const { firstIndex, committed } = raft.log;
  raft.logger?.log(
    'debug',
    `${raft.name} [firstindex: ${firstIndex}, commit: ${committed}] sent ` +
      `snapshot[index: ${index}, term: ${term}] to ${name} [${progress}]`,
  );
  progress.becomeSnapshot(index);
  raft.logger?.log(
    'debug',
    `${raft.name} paused sending replication messages to ${name} [${progress}]`,
  );
  raft.send(makeMessage(MessageType.Snap, { to, snapshot }));
  return true;
}

/**
 * Sends heartbeats. `context` identifies the ReadIndex round that the responses confirm (thesis section
 * 6.4).
 */
export function broadcastHeartbeat(raft: RaftState, context: Uint8Array | undefined): void {
  for (const [to, progress] of raft.tracker.progress) {
    if (to === raft.id) continue;
    // Cap the commit index at the follower's match index, because its later entries may differ from ours.
    const commit = Math.min(progress.match, raft.log.committed);
    const message = blankMessage(MessageType.Heartbeat, to);
    message.commit = commit;
    message.context = context;
    raft.send(message);
    progress.sentCommit(commit);
  }
}

export function mustProgress(raft: RaftState, id: number): Progress {
  const progress = raft.tracker.progress.get(id);
  assert(progress !== undefined, () => `raft: ${id} is no member`);
  return progress;
}
