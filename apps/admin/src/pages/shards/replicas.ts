import type { MemberBody, NodeBody, TopologyBody } from '../../server/topology.ts';

/** One replica of a shard. */
export interface Replica {
  readonly id: number;
  /** The state `none` means that the node is not meant to hold this shard. */
  readonly state: 'leads' | 'follows' | 'joining' | 'gone' | 'none';
  /** The replica's lag behind the leader, in log entries. */
  readonly behind: number;
}

/** Returns each shard's replicas, by node. */
export function replicasByShard(
  topology: TopologyBody,
): readonly { readonly id: string; readonly copies: readonly Replica[] }[] {
  const { shards, nodes } = topology;
  if (shards.length === 1) return [{ id: shards[0]!.shard_id, copies: replicasOf(topology) }];
  return shards.map(({ shard_id }) => {
    const members = membersOf(topology, shard_id);
    const copies = nodes.map((node): Replica =>
      members.some(({ id }) => id === node.id)
        ? replicaOn(node, shard_id)
        : { id: node.id, state: 'none', behind: 0 },
    );
    return { id: shard_id, copies };
  });
}

/**
 * Returns the members of a shard, as reported by its leader. If there is no leader, any other replica is
 * asked. If no replica reports members, all nodes are returned.
 */
function membersOf({ nodes }: TopologyBody, shard: string): readonly { readonly id: number }[] {
  const replicas = nodes
    .flatMap(({ shards = [] }) => shards)
    .filter(({ shard_id }) => shard_id === shard);
  return (replicas.find(({ role }) => role === 'leader') ?? replicas[0])?.members ?? nodes;
}

/** Returns a replica's state as reported by its own node. */
function replicaOn({ id, is_reachable, shards = [] }: NodeBody, shard: string): Replica {
  const replica = shards.find(({ shard_id }) => shard_id === shard);
  if (!is_reachable || replica === undefined || replica.role === 'failed')
    return { id, state: 'gone', behind: 0 };
  const { role, lag_entries: behind } = replica;
  return {
    id,
    state: role === 'leader' ? 'leads' : role === 'learner' ? 'joining' : 'follows',
    behind,
  };
}

/** Returns the replicas of a single-shard cluster, by node. Only the leader knows their lag. */
export function replicasOf({ nodes, leader }: TopologyBody): readonly Replica[] {
  const head = nodes.find(({ id }) => id === leader);
  const members = new Map((head?.members ?? []).map((member) => [member.id, member]));
  return nodes.map(({ id, is_reachable, last_index }) => {
    const member = members.get(id);
    const known = member?.match_index ?? last_index ?? 0;
    const behind = Math.max(0, (head?.last_index ?? known) - known);
    return { id, state: stateOf(id === leader, is_reachable, member), behind };
  });
}

function stateOf(
  isLeader: boolean,
  isReachable: boolean,
  member: MemberBody | undefined,
): Replica['state'] {
  if (!isReachable) return 'gone';
  if (isLeader) return 'leads';
  return member !== undefined && (!member.is_voter || member.state === 'snapshot')
    ? 'joining'
    : 'follows';
}

export function isServing({ state }: Replica): boolean {
  return state === 'leads' || state === 'follows';
}

/** Returns how many further node failures every shard can tolerate while remaining writable. */
export function faultToleranceOf(topology: TopologyBody): number {
  const spares = replicasByShard(topology).map(({ copies }) => {
    const up = copies.filter(isServing).length;
    const voters = up + copies.filter(({ state }) => state === 'gone').length;
    return up - (Math.floor(voters / 2) + 1);
  });
  return Math.max(0, Math.min(...spares));
}
