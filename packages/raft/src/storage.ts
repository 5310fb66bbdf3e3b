import { holdsSnapshot, makeMessage } from './message.ts';
import { handleProposal, releaseUncommitted } from './proposals.ts';
import { entriesSize, payloadsSize } from './size.ts';
import type { RaftState } from './state.ts';
import { describeConfig } from './tracker/config.ts';
import {
  type Entry,
  EntryType,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  type Ready,
  type Snapshot,
} from './contract/types.ts';

// Handlers for the host's storage responses: appended, snapshot installed, applied.

/**
 * Handles the host's confirmation that the entries and snapshot handed to it earlier in this term are
 * now durable.
 */
export function handleStorageAppendResp(raft: RaftState, message: Message): void {
  const { index, logTerm, snapshot } = message;
  if (index !== 0) raft.log.unstable.stableTo({ index, term: logTerm });
  if (holdsSnapshot(snapshot)) appliedSnapshot(raft, snapshot);
}

export function handleStorageApplyResp(raft: RaftState, { entries }: Message): void {
  const last = entries.at(-1);
  if (last === undefined) return;
  appliedTo(raft, last.index, entriesSize(entries));
  releaseUncommitted(raft, payloadsSize(entries));
}

export function appliedSnapshot(raft: RaftState, snapshot: Snapshot): void {
  const { index } = snapshot.metadata;
  raft.log.unstable.stableSnapshotTo(index);
  appliedTo(raft, index, 0);
}

/**
 * Records that the application has applied the entries up to `index`. `bytes` is the size of those
 * applied since the last report.
 */
export function appliedTo(raft: RaftState, index: number, bytes: number): void {
  const applied = Math.max(index, raft.log.applied);
  raft.log.appliedTo(applied, bytes);
  if (raft.tracker.config.autoLeave && applied >= raft.pendingConfIndex && raft.isLeader) {
    leaveJoint(raft);
  }
}

/**
 * Proposes leaving the joint configuration (thesis section 4.3). The proposal is empty, so no size limit
 * rejects it. If a leadership transfer drops it, it is retried when the next entry is applied.
 */
function leaveJoint(raft: RaftState): void {
  const entry = { term: 0, index: 0, type: EntryType.ConfChangeV2, data: undefined };
  const config = describeConfig(raft.tracker.config);
  const outcome = handleProposal(raft, makeMessage(MessageType.Prop, { entries: [entry] }));
  if (outcome === 'ok') {
    raft.logger?.log(
      'info',
      `initiating automatic transition out of joint configuration ${config}`,
    );
  } else {
    raft.logger?.log(
      'debug',
      `not initiating automatic transition out of joint configuration ${config}: ` +
        'raft proposal dropped',
    );
  }
}

// Builders for the messages between a node and its own storage. Each returns one message, or none if
// there is no work. With synchronous writes only the responses are used, and `advance` steps them.

/** The storage work in a Ready. */
export type StorageWork = Pick<Ready, 'entries' | 'hardState' | 'snapshot' | 'committedEntries'>;

/**
 * Builds the request to persist a Ready. Its responses are delivered after the write: first those for
 * other nodes, then the local completion.
 */
export function storageAppend(raft: RaftState, work: StorageWork): Message[] {
  const { entries, hardState, snapshot } = work;
  const hasWork =
    entries.length > 0 ||
    hardState !== undefined ||
    holdsSnapshot(snapshot) ||
    raft.messagesAfterAppend.length > 0;
  if (!hasWork) return [];
  return [
    makeMessage(MessageType.StorageAppend, {
      to: LOCAL_APPEND_THREAD,
      from: raft.id,
      entries,
      // Set all three hard state fields or none, because the host detects a change by their presence.
      term: hardState?.term ?? 0,
      vote: hardState?.vote ?? 0,
      commit: hardState?.commit ?? 0,
      snapshot,
      // Our own acknowledgements precede the completion that removes the entries from the unstable log,
      // where their terms are fastest to look up.
      responses: raft.messagesAfterAppend.concat(appendResponse(raft, work)),
    }),
  ];
}

/**
 * Builds the response that marks all entries so far as durable. It names the last entry of the log even if
 * this Ready has no entries, because an earlier response may have been ignored after a term change (see
 * `refuseStaleAppend`). Every term change produces a new Ready, and with it a new response, so all entries
 * are eventually marked as durable.
 */
export function appendResponse(raft: RaftState, { snapshot }: StorageWork): Message[] {
  const { log } = raft;
  const hasEntries = log.unstable.length > 0;
  if (!hasEntries && !holdsSnapshot(snapshot)) return [];
  const last = hasEntries ? log.lastEntryId : { index: 0, term: 0 };
  return [
    makeMessage(MessageType.StorageAppendResp, {
      to: raft.id,
      from: LOCAL_APPEND_THREAD,
      term: raft.term,
      index: last.index,
      logTerm: last.term,
      snapshot,
    }),
  ];
}

/**
 * Builds the request to apply committed entries. It has no term, because they stay committed in every
 * term.
 */
export function storageApply(raft: RaftState, { committedEntries }: StorageWork): Message[] {
  if (committedEntries.length === 0) return [];
  return [
    makeMessage(MessageType.StorageApply, {
      to: LOCAL_APPLY_THREAD,
      from: raft.id,
      entries: committedEntries,
      responses: applyResponse(raft, committedEntries),
    }),
  ];
}

export function applyResponse(raft: RaftState, entries: readonly Entry[]): Message[] {
  if (entries.length === 0) return [];
  const { id: to } = raft;
  return [makeMessage(MessageType.StorageApplyResp, { to, from: LOCAL_APPLY_THREAD, entries })];
}
