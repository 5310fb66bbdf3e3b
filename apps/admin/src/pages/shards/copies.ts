import type { MemberBody, NodeBody, TopologyBody } from '../../server/topology.ts';

/** One copy of a shard, on one node. */
export interface Copy {
  readonly id: number;
  /** `none`: the node is not meant to hold this shard. */
  readonly state: 'leads' | 'follows' | 'joining' | 'gone' | 'none';
  /** Log entries that the leader has and it has not. */
  readonly behind: number;
}

/** The copies of each shard, by node. */
export function copiesByShard(
  topology: TopologyBody,
): readonly { readonly id: string; readonly copies: readonly Copy[] }[] {
  const { shards, nodes } = topology;
  if (shards.length === 1) return [{ id: shards[0]!.shard_id, copies: copiesOf(topology) }];
  return shards.map(({ shard_id }) => {
    const members = membersOf(topology, shard_id);
    const copies = nodes.map((node): Copy =>
      members.some(({ id }) => id === node.id)
        ? copyOn(node, shard_id)
        : { id: node.id, state: 'none', behind: 0 },
    );
    return { id: shard_id, copies };
  });
}

/** The members of a shard as its leader knows them, or else any replica; all nodes if none answers. */
function membersOf({ nodes }: TopologyBody, shard: string): readonly { readonly id: number }[] {
  const replicas = nodes
    .flatMap(({ shards = [] }) => shards)
    .filter(({ shard_id }) => shard_id === shard);
  return (replicas.find(({ role }) => role === 'leader') ?? replicas[0])?.members ?? nodes;
}

/** As the node itself tells. */
function copyOn({ id, is_reachable, shards = [] }: NodeBody, shard: string): Copy {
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

/** By node, where there is one shard. How far each is, only the leader knows. */
export function copiesOf({ nodes, leader }: TopologyBody): readonly Copy[] {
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
): Copy['state'] {
  if (!isReachable) return 'gone';
  if (isLeader) return 'leads';
  return member !== undefined && (!member.is_voter || member.state === 'snapshot')
    ? 'joining'
    : 'follows';
}

export function isServing({ state }: Copy): boolean {
  return state === 'leads' || state === 'follows';
}

/** How many more nodes may fail, whichever they are, before some shard cannot be written. */
export function spareOf(topology: TopologyBody): number {
  const spares = copiesByShard(topology).map(({ copies }) => {
    const up = copies.filter(isServing).length;
    const voters = up + copies.filter(({ state }) => state === 'gone').length;
    return up - (Math.floor(voters / 2) + 1);
  });
  return Math.max(0, Math.min(...spares));
}
