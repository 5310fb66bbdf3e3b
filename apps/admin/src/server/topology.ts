import type { UseQueryResult } from '@tanstack/react-query';
import type { CheckedNode } from '@themisdb/protocol';
import type { TokenRange } from '../lib/arcs.ts';
import { useResponse } from './api.ts';

export interface MemberBody {
  readonly id: number;
  readonly is_voter: boolean;
  readonly match_index?: number;
  readonly state?: 'probe' | 'replicate' | 'snapshot';
  readonly is_active?: boolean;
}

export type Role = 'leader' | 'follower' | 'candidate' | 'learner' | 'failed';

/** A node in GET /api/admin/cluster. Only the first three fields are set if the node is unreachable. */
export interface NodeBody extends CheckedNode {
  readonly id: number;
  readonly url?: string;
  readonly is_reachable: boolean;
  readonly region?: string;
  readonly datacenter?: string;
  readonly rack?: string;
  readonly version?: string;
  readonly role?: Role;
  readonly term?: number;
  readonly leader?: number | null;
  readonly commit_index?: number;
  readonly applied_index?: number;
  readonly last_index?: number;
  readonly members?: readonly MemberBody[];
  readonly failure?: string;
  readonly lag_entries?: number;
  readonly lag_ms?: number;
  readonly shards?: readonly ReplicaBody[];
}

/** One replica of a shard. */
export interface ReplicaBody {
  readonly shard_id: string;
  readonly role: Role;
  readonly lag_entries: number;
  readonly commit_index?: number;
  readonly members?: readonly MemberBody[];
}

export interface ShardBody {
  readonly shard_id: string;
  readonly ranges: readonly TokenRange[];
  readonly leader: number | null;
}

export interface TopologyBody {
  readonly cluster_id?: string;
  /** The node that served the request. */
  readonly node: number;
  readonly role: Role;
  readonly term: number;
  readonly leader: number | null;
  readonly leader_url?: string;
  readonly shards: readonly ShardBody[];
  readonly nodes: readonly NodeBody[];
}

/** Polls the topology every few seconds while the page is visible. */
export function useTopology(): UseQueryResult<TopologyBody> {
  return useResponse('/api/admin/cluster', { everyMs: 3_000, isQuiet: true });
}

/** Whether data can be in more than one place, so that its position on the ring matters. */
export function isCluster({ nodes, shards }: TopologyBody): boolean {
  return nodes.length > 1 || shards.length > 1;
}
