import { themisError } from '@themisdb/protocol';
import type { ReplicaContext } from './context.ts';

export function notLeader({
  state,
  group,
  nodeId,
}: Pick<ReplicaContext, 'state' | 'group' | 'nodeId'>): Error {
  const leader = state.leader === 0 ? undefined : group.nodeOf(state.leader);
  const other = leader === nodeId ? undefined : leader;
  return themisError('NOT_LEADER', {
    message:
      other === undefined
        ? 'this replica is not the leader of the shard: an election is in progress'
        : `this replica is not the leader of the shard: the leader is node ${other}`,
    details: { leader: other ?? null },
  });
}

export function changeRefused(why: string): Error {
  return themisError('MEMBER_CHANGE_REFUSED', { message: why });
}
