export type * from './contract.ts';
export { decodeFrame, encodeFrame, type RaftFrame } from './message-codec.ts';
export { NodeReplicas, type NodeReplicasOptions } from './node-replicas.ts';
export type { ReplicaOptions, SharedOptions } from './open.ts';
export { defaultTiming, timingOf, type Timing } from './timing.ts';

export { noReceiver } from './open.ts';
