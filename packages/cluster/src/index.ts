export { Cluster, type ClusterOptions } from './cluster.ts';
export { EmbeddedMetadata } from './directory/embedded-metadata.ts';
export { Leadership } from './leadership/leadership.ts';
export { ClusterNodes, type ClusterNodesOptions, type NodeService } from './nodes/cluster-nodes.ts';
export type { ShardCalls, ShardService } from './nodes/shard-calls.ts';
export {
  allNodes,
  briefStatuses,
  nodeStatus,
  roles,
  statusOfNode,
  type NodeReport,
  type Role,
  type MemberBody,
  type NodeBody,
  type NodeStatus,
  type Readiness,
} from './nodes/topology.ts';
export { ShardAccess, type ShardAccessOptions } from './shards/shard-access.ts';
export { firstLearners, firstMembers } from './placement/first-members.ts';
export type { Move } from './placement/next-move.ts';
export { localityFields, type Locality } from './state/locality.ts';
export { movesOfRange, type Resharding } from './placement/range-moves.ts';
export {
  moveOf,
  ruleOfShard,
  runningJob,
  storedMove,
  mapRangesOf,
  type ClusterState,
  type Job,
  type Policy,
  type StoredMove,
} from './state/cluster-state.ts';
export type { NodeAddress } from './state/node-address.ts';
export type { ManagerSettings } from './state/settings.ts';
export type { WaitOptions } from './manager/context.ts';
export { shardsMax } from './manager/growth.ts';
export type { Manager } from './manager/manager.ts';
export { StateCopy } from './state/state-copy.ts';
export type { Metadata } from './manager/state-keeper.ts';
export { OwnedIds, type Owner } from './requests/owned-ids.ts';
export {
  listsCommits,
  mayHaveTakenEffect,
  refusedOnArrival,
  unknownOutcome,
  wasRefusedOnArrival,
} from './requests/outcome.ts';
export type { ClusterResponse, ClusterRequest, Forwarded } from './requests/request.ts';
export {
  RequestRouter,
  tokenAhead,
  type Owned,
  type RequestRouterOptions,
} from './requests/request-router.ts';
export type { JobAuthorizer } from './manager/context.ts';
export type { NodeLimits } from './state/node-limits.ts';
export { ShardGuard, type SignedOperation } from './members/shard-guard.ts';
export { Admissions } from './members/admissions.ts';
export { nodeChangeOf } from './state/node-change.ts';
export { ClusterClock, type ClockPeers, type ClockReading } from './time/cluster-clock.ts';

export { firstReplicaOf } from './shards/first-replica.ts';

export { spreadShare } from './placement/advice.ts';
export type { LostNode } from './nodes/admission.ts';
export { whyUnconfined } from './placement/confinement.ts';
export { rangeOfSubject } from './placement/policy-moves.ts';
export { ClusterIdentity } from './nodes/cluster-identity.ts';
export { patientLimits } from './processes/link-rpc.ts';
export { OwnerLink } from './processes/owner-link.ts';
export { SnapshotLoans } from './processes/snapshot-loans.ts';
export { SessionLinks } from './processes/session-links.ts';
export { reportOnWholeTables } from './placement/whole-tables.ts';
export type { WholeTables } from './nodes/topology.ts';
export type { Suggestion } from './placement/advice.ts';
export type { JobOptions } from './manager/jobs.ts';
