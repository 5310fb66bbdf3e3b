export type * from './contract/contract.ts';
export { decodeFrame, encodeFrame, type RaftFrame } from './transport/message-codec.ts';
export { NodeReplicas, type NodeReplicasOptions } from './node-replicas.ts';
export { type ReplicaOptions, type SharedOptions, noReceiver } from './open.ts';
export { defaultTiming, timingOf, type Timing } from './contract/timing.ts';
export { decodeMembership } from './log/membership.ts';
export { listSideloaded } from './log/sideloaded-runs.ts';
export { MirrorReplicas, nodeNotices } from './mirror.ts';
