import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import { statusOfNode, type NodeStatus, type Role } from '../nodes/topology.ts';
import type { PlacedNode, PlacedShard } from '../placement/next-move.ts';
import { moveRefused } from '../placement/range-moves.ts';

/** A node that is connected and only busy must not be taken for dead. */
export const surveyPatienceMs = 3000;

/** What the members of the cluster said of themselves when the manager asked. */
export class Survey {
  readonly #nodes: ClusterNodes;
  /** Undefined for a member that did not answer. */
  readonly statuses: ReadonlyMap<number, NodeStatus | undefined>;

  private constructor(nodes: ClusterNodes, statuses: Survey['statuses']) {
    this.#nodes = nodes;
    this.statuses = statuses;
  }

  static async take(nodes: ClusterNodes, members: readonly number[]): Promise<Survey> {
    const asked = members.map(
      async (id) => [id, await statusOfNode(nodes, id, surveyPatienceMs)] as const,
    );
    return new Survey(nodes, new Map(await Promise.all(asked)));
  }

  get answers(): readonly NodeStatus[] {
    return [...this.statuses.values()].filter((status) => status !== undefined);
  }

  /** The worst latency at the 99th percentile that the users of any node see; 0 without users. */
  get p99Ms(): number {
    return Math.max(0, ...this.answers.map(({ p99_ms = 0 }) => p99_ms));
  }

  placedNodes(leaving: readonly number[]): readonly PlacedNode[] {
    return [...this.statuses].map(([id, status]) => ({
      ...this.#nodes.addressOf(id),
      id,
      isReachable: status !== undefined,
      isLeaving: leaving.includes(id),
      isFull: status?.is_full === true,
      holdsShards: hasRole(status, 'shard'),
      mayManage: hasRole(status, 'manager'),
      limits: this.#nodes.limitsOf(id),
    }));
  }

  /** The members of a shard as its leader knows them. NO_LEADER. */
  placedShard(shard: number): PlacedShard {
    const name = shardName(shard);
    const [leading] = this.answers
      .flatMap(({ shards }) => shards)
      .filter(({ shard_id, role }) => shard_id === name && role === 'leader')
      .sort((a, b) => b.term - a.term);
    if (leading === undefined)
      throw themisError('NO_LEADER', { message: `${name} has no leader at the moment` });
    const ids = (isVoter: boolean): number[] =>
      leading.members.filter(({ is_voter }) => is_voter === isVoter).map(({ id }) => id);
    return { shard, voters: ids(true), learners: ids(false) };
  }

  /** MOVE_REFUSED unless every member answers, and reads so many shards. */
  mustAllKnow(shards: number): void {
    for (const [id, status] of this.statuses) {
      if (status === undefined)
        throw moveRefused(
          `node ${id} does not answer, and every node has to learn of a new shard: start it, or remove it with themisdb node remove ${id}`,
        );
      if (status.shard_count < shards)
        throw moveRefused(`node ${id} has not opened ${shardName(shards)} yet: try again soon`);
    }
  }

  /** MOVE_REFUSED if a node that holds the shard is full. */
  mustHaveRoom(shard: number): void {
    const name = shardName(shard);
    for (const { id, is_full, shards } of this.answers)
      if (is_full === true && shards.some(({ shard_id }) => shard_id === name))
        throw moveRefused(
          `node ${id}, which holds ${name}, has less free disk space than its cluster.diskReserveBytes: make room there, or replace the node`,
        );
  }

  /** MOVE_REFUSED if a node that holds the shard does not answer: data would get fewer copies there. */
  mustBeWhole(shard: number): void {
    const silent = this.placedShard(shard).voters.find((id) => !this.statuses.get(id));
    if (silent === undefined) return;
    throw moveRefused(
      `node ${silent}, which holds ${shardName(shard)}, does not answer: start it, or replace it with themisdb node replace ${silent}`,
    );
  }
}

export function hasRole(status: NodeStatus | undefined, role: Role): boolean {
  return status?.roles?.includes(role) ?? true;
}
