import type { MemberChange } from '@themisdb/replication';

/** The node that a membership change adds, and the node that it removes. */
export interface NodeChange {
  readonly comes: number | undefined;
  readonly goes: number | undefined;
}

export function nodeChangeOf(change: MemberChange): NodeChange {
  if (change.type === 'replace') return { comes: change.by, goes: change.nodeId };
  if (change.type === 'demote') return { comes: undefined, goes: undefined };
  return change.type === 'remove'
    ? { comes: undefined, goes: change.nodeId }
    : { comes: change.nodeId, goes: undefined };
}
