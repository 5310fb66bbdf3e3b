import { isThemisError, merge } from '@themisdb/base';
import { confStateOf, StateType } from '@themisdb/raft';
import type { ReplicaContext } from './context.ts';
import type { MemberStatus, ReplicaStatus, Role } from '../contract/contract.ts';

import type { NodeHeartbeats } from '../transport/node-heartbeats.ts';

export function statusOf(
  context: ReplicaContext,
  isQuiesced: boolean,
  heartbeats: NodeHeartbeats,
): ReplicaStatus {
  const { shard, nodeId, log, machine, group, state, core, failure } = context;
  const { hardState, softState } = core.basicStatus();
  // A newly elected replica is not reported as the leader until it has applied all earlier commits.
  const isElectedOnly = softState.lead === log.state.replicaId && !state.isLeading;
  return {
    shard,
    nodeId,
    replicaId: log.state.replicaId,
    role: roleOf(context),
    term: hardState.term,
    leader: softState.lead === 0 || isElectedOnly ? undefined : group.nodeOf(softState.lead),
    commitIndex: hardState.commit,
    appliedIndex: machine.applied.index,
    lastIndex: state.lastIndex,
    firstIndex: log.firstIndex(),
    members: membersOf(context, heartbeats),
    isQuiesced,
    isMember: group.knows(log.state.replicaId),
    nextReplica: group.membership.nextReplica,
    failure: failure === undefined ? undefined : String(failure),
    failureCode: isThemisError(failure) ? failure.code : undefined,
  };
}

function roleOf({ core, state, group, log, failure }: ReplicaContext): Role {
  if (failure !== undefined) return 'failed';
  const { raftState } = core.basicStatus().softState;
  if (raftState === StateType.Leader) return state.isLeading ? 'leader' : 'candidate';
  if (group.membership.confState.learners.includes(log.state.replicaId)) return 'learner';
  return raftState === StateType.Follower ? 'follower' : 'candidate';
}

function membersOf({ core, group }: ReplicaContext, heartbeats: NodeHeartbeats): MemberStatus[] {
  const { config, progress } = core.status();
  const { voters, votersOutgoing } = confStateOf(config);
  const voting = new Set([...voters, ...votersOutgoing]);
  return [...group.membership.nodes]
    .map(([replicaId, nodeId]) => {
      const member = { nodeId, replicaId, isVoter: voting.has(replicaId) };
      const known = progress.get(replicaId);
      if (known === undefined) return member;
      const isActive = group.isActive(replicaId);
      const isUnsteady = heartbeats.isUnsteady(nodeId);
      return merge(member, { matchIndex: known.match, state: known.state, isActive, isUnsteady });
    })
    .sort((a, b) => a.nodeId - b.nodeId);
}
