import { assert } from '@themisdb/base/shared-state';
import { decodeConfChange, isConfChangeEntry } from './confchange/codec.ts';
import { asConfChangeV2 } from './confchange/kind.ts';
import { describeConfChange } from './describe.ts';
import { acknowledgement } from './message.ts';
import type { RaftState, RaftOutcome } from './state.ts';
import { broadcastAppend } from './replication.ts';
import { payloadsSize } from './size.ts';
import { describeConfig } from './tracker/config.ts';
import { type AnyConfChange, type Entry, EntryType, type Message, NONE } from './contract/types.ts';

/** Handles a proposal on the leader (Raft paper section 5.3). */
export function handleProposal(raft: RaftState, { entries }: Message): RaftOutcome {
  assert(entries.length > 0, 'raft: a proposal without entries');
  // We may have been removed by a change and still be leader.
  if (!raft.tracker.progress.has(raft.id)) return 'proposal-dropped';
  if (raft.leadTransferee !== NONE) {
    raft.logger?.log(
      'debug',
      `${raft.name} [term ${raft.term}] transfer leadership to ` +
        `${raft.leadTransferee.toString(16)} is in progress; dropping proposal`,
    );
    return 'proposal-dropped';
  }
  const admitted = entries.map((entry, at) => admitConfChange(raft, entry, at));
  if (!appendProposal(raft, admitted)) return 'proposal-dropped';
  broadcastAppend(raft);
  return 'ok';
}

/**
 * Appends entries to the leader's own log. Returns false if that would exceed the limit on uncommitted
 * bytes. The leader acknowledges the entries to itself once they are stable (thesis section 10.2.1).
 */
export function appendProposal(raft: RaftState, entries: readonly Entry[]): boolean {
  if (!reserveUncommitted(raft, entries)) {
    raft.logger?.log(
      'warn',
      `${raft.name} appending new entries to log would exceed uncommitted entry size limit; ` +
        'dropping proposal',
    );
    return false;
  }
  const { term } = raft;
  const before = raft.log.lastIndex;
  raft.log.append(
    entries.map(({ type, data }, at) => ({ term, index: before + 1 + at, type, data })),
  );
  raft.send(acknowledgement(raft.id, before + entries.length));
  return true;
}

/**
 * Rejects a proposal that would exceed the limit, unless nothing else is uncommitted, so that an oversized
 * proposal can still succeed. Entries without a payload are always accepted, including a new leader's first
 * entry and the entry that leaves a joint configuration.
 */
function reserveUncommitted(raft: RaftState, entries: readonly Entry[]): boolean {
  const bytes = payloadsSize(entries);
  const total = raft.uncommittedBytes + bytes;
  const isFull = total > raft.settings.uncommittedBytesMax;
  if (raft.uncommittedBytes > 0 && bytes > 0 && isFull) return false;
  raft.uncommittedBytes = total;
  return true;
}

/**
 * Subtracts applied entries from the uncommitted size. The result is clamped at zero, because entries
 * from an earlier leader's term were never counted.
 */
export function releaseUncommitted(raft: RaftState, bytes: number): void {
  raft.uncommittedBytes = Math.max(0, raft.uncommittedBytes - bytes);
}

/**
 * Admits one configuration change at a time to the log. A rejected change is replaced by an empty entry, so
 * that the proposal's other entries are kept.
 */
function admitConfChange(raft: RaftState, entry: Entry, at: number): Entry {
  if (!isConfChangeEntry(entry)) return entry;
  const change = decodeConfChange(entry);
  assert(change !== undefined, 'raft: a proposed configuration change cannot be decoded');
  const refusal = confChangeRefusal(raft, change);
  if (refusal !== undefined && !raft.settings.disableConfChangeValidation) {
    raft.logger?.log(
      'info',
      `${raft.name} ignoring conf change ${describeConfChange(change)} at config ` +
        `${describeConfig(raft.tracker.config)}: ${refusal}`,
    );
    return { term: 0, index: 0, type: EntryType.Normal, data: undefined };
  }
  raft.pendingConfIndex = raft.log.lastIndex + at + 1;
  return entry;
}

function confChangeRefusal(raft: RaftState, change: AnyConfChange): string | undefined {
  const { applied } = raft.log;
  const { isJoint } = raft.tracker.config.voters;
  const wantsToLeave = asConfChangeV2(change).changes.length === 0;
  if (raft.pendingConfIndex > applied) {
    return `possible unapplied conf change at index ${raft.pendingConfIndex} (applied to ${applied})`;
  }
  if (isJoint && !wantsToLeave) return 'must transition out of joint config first';
  if (!isJoint && wantsToLeave) return 'not in joint state; refusing empty conf change';
  return undefined;
}
