import { themisError } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import { statusOfNode, type NodeStatus, type Role } from '../nodes/topology.ts';
import type { PlacedNode, PlacedShard } from './next-move.ts';
import { moveRefused } from '../state/errors.ts';

/** Long enough that a connected but busy node is not considered down. */
export const surveyTimeoutMs = 3000;

/** The status of every cluster member, collected at one point in time. */
export class Survey {
  readonly #nodes: ClusterNodes;
  /** The value is undefined for a member that did not respond. */
  readonly statuses: ReadonlyMap<number, NodeStatus | undefined>;

  private constructor(nodes: ClusterNodes, statuses: Survey['statuses']) {
    this.#nodes = nodes;
    this.statuses = statuses;
  }

  static async take(nodes: ClusterNodes, members: readonly number[]): Promise<Survey> {
    const asked = members.map(
      async (id) => [id, await statusOfNode(nodes, id, surveyTimeoutMs)] as const,
    );
    return new Survey(nodes, new Map(await Promise.all(asked)));
  }

  get responses(): readonly NodeStatus[] {
    return [...this.statuses.values()].filter((status) => status !== undefined);
  }

  /** The highest 99th percentile latency on any node; 0 if there is no traffic. */
  get p99Ms(): number {
    return Math.max(0, ...this.responses.map(({ p99_ms = 0 }) => p99_ms));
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

  /** Returns the members of a shard according to its leader. @throws NO_LEADER */
  placedShard(shard: number): PlacedShard {
    const name = shardName(shard);
    const [leading] = this.responses
      .flatMap(({ shards }) => shards)
      .filter(({ shard_id, role }) => shard_id === name && role === 'leader')
      .sort((a, b) => b.term - a.term);
    if (leading === undefined)
      throw themisError('NO_LEADER', { message: `${name} currently has no leader` });
    const ids = (isVoter: boolean): number[] =>
      leading.members.filter(({ is_voter }) => is_voter === isVoter).map(({ id }) => id);
    return { shard, voters: ids(true), learners: ids(false) };
  }

  /** @throws MOVE_REFUSED unless every member responded and has opened at least `shards` shards. */
  mustAllKnow(shards: number): void {
    for (const [id, status] of this.statuses) {
      if (status === undefined)
        throw moveRefused(
          `node ${id} does not respond, and every node has to learn of a new shard: start it, or remove it with themisdb node remove ${id}`,
        );
      if (status.shard_count < shards)
        throw moveRefused(`node ${id} has not opened ${shardName(shards)} yet: try again soon`);
    }
  }

  /** @throws MOVE_REFUSED if a node that holds the shard is low on disk space. */
  mustHaveRoom(shard: number): void {
    const name = shardName(shard);
    for (const { id, is_full, shards } of this.responses)
      if (is_full === true && shards.some(({ shard_id }) => shard_id === name))
        throw moveRefused(
          `node ${id}, which holds ${name}, has less free disk space than its cluster.diskReserveBytes: make room there, or replace the node`,
        );
  }

  /**
   * @throws MOVE_REFUSED if a voter of the shard is unreachable, because data moved there would have
   * fewer copies.
   */
  mustBeWhole(shard: number): void {
    const silent = this.placedShard(shard).voters.find((id) => !this.statuses.get(id));
    if (silent === undefined) return;
    throw moveRefused(
      `node ${silent}, which holds ${shardName(shard)}, does not respond: start it, or replace it with themisdb node replace ${silent}`,
    );
  }
}

export function hasRole(status: NodeStatus | undefined, role: Role): boolean {
  return status?.roles?.includes(role) ?? true;
}
