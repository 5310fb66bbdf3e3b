import { themisError } from '@themisdb/protocol';
import { catalogShardId, shardName } from '@themisdb/sharding';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import {
  type WholeTables,
  statusOfNode,
  type NodeStatus,
  type Role,
  type ShardBody,
} from '../nodes/topology.ts';
import { roomPerByte, type PlacedNode, type PlacedShard } from './next-move.ts';
import { moveRefused } from '../state/errors.ts';
import { membersOf, type DirectoryEntry, type ShardDirectory } from '../state/shard-directory.ts';

/** How long a survey waits for each node. It is generous, so that a busy node is not considered down. */
export const surveyTimeoutMs = 3000;

export interface SurveyOptions {
  /** An earlier survey. Nodes whose replicas have not changed since then do not list them again. */
  readonly previous?: Survey | undefined;
  /** The version of the cluster state that the nodes should apply before they respond. */
  readonly stateVersion?: number | undefined;
  readonly directory?: ShardDirectory | undefined;
}

type Reports = ReadonlyMap<number, ShardBody>;

/**
 * The status of every cluster member, collected at one point in time. The log indexes in `shards` may be
 * those of an earlier survey.
 */
export class Survey {
  readonly #nodes: ClusterNodes;
  readonly #directory: ShardDirectory;
  /** For each shard name, what each node reports about its replica. */
  #reports: ReadonlyMap<string, Reports> | undefined;
  #bytes: ReadonlyMap<number, number> | undefined;
  /** The status of each member, or undefined if the member did not respond. */
  readonly statuses: ReadonlyMap<number, NodeStatus | undefined>;

  private constructor(
    nodes: ClusterNodes,
    statuses: Survey['statuses'],
    directory: ShardDirectory,
  ) {
    this.#nodes = nodes;
    this.statuses = statuses;
    this.#directory = directory;
  }

  static async take(
    nodes: ClusterNodes,
    members: readonly number[],
    { previous, stateVersion, directory = {} }: SurveyOptions = {},
  ): Promise<Survey> {
    const asked = members.map(async (id) => {
      const before = previous?.statuses.get(id);
      const shardsVersion = before?.shards_version;
      const status = await statusOfNode(nodes, id, surveyTimeoutMs, {
        shardsVersion,
        stateVersion,
      });
      const isUnchanged = shardsVersion !== undefined && status?.shards_version === shardsVersion;
      return [
        id,
        status && { ...status, id, shards: (isUnchanged ? before! : status).shards },
      ] as const;
    });
    return new Survey(nodes, new Map(await Promise.all(asked)), directory);
  }

  /**
   * A summary of the placement: surveys with equal fingerprints show the same placement. The length of a
   * fingerprint depends only on the number of nodes.
   */
  get fingerprint(): string {
    const neededBytes = roomPerByte * Math.max(0, ...this.shardBytes.values());
    return [...this.statuses]
      .map(([id, status]) => [
        id,
        status?.shards_version,
        status?.shard_count,
        status?.is_full,
        Math.min(status?.room_bytes ?? neededBytes, neededBytes) - neededBytes,
        status?.state?.version,
      ])
      .join(' ');
  }

  /** Like `fingerprint`, but only for the members and leaders of the shards. */
  get replicasFingerprint(): string {
    return [...this.statuses]
      .map(([id, status]) => [id, status?.shards_version, status?.shard_count])
      .join(' ');
  }

  get responses(): readonly NodeStatus[] {
    return [...this.statuses.values()].filter((status) => status !== undefined);
  }

  /** The approximate size of each shard, without its local indexes. Small shards are left out. */
  get shardBytes(): ReadonlyMap<number, number> {
    return (this.#bytes ??= new Map(
      this.responses.flatMap(({ shard_bytes = {} }) =>
        Object.entries(shard_bytes).map(([shard, size]) => [Number(shard), size] as const),
      ),
    ));
  }

  /** The whole tables on each of those shards. */
  get wholeTables(): ReadonlyMap<number, WholeTables> {
    return new Map(
      this.responses.flatMap(({ whole_tables = {} }) =>
        Object.entries(whole_tables).map(([shard, tables]) => [Number(shard), tables] as const),
      ),
    );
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
      roomBytes: status?.room_bytes,
      holdsShards: hasRole(status, 'shard'),
      mayManage: hasRole(status, 'manager'),
      limits: this.#nodes.limitsOf(id),
    }));
  }

  /** Returns the members of a shard according to its leader. @throws NO_LEADER */
  placedShard(shard: number): PlacedShard {
    const entry = this.entryOf(shard);
    if (entry === undefined)
      throw themisError('NO_LEADER', { message: `${shardName(shard)} currently has no leader` });
    return { shard, voters: entry.voters, learners: entry.learners, leader: entry.leader };
  }

  /** Like `placedShard`, but takes the members of a shard without a leader from the directory. */
  lastPlacementOf(shard: number): PlacedShard {
    const last = this.#directory[shard];
    if (last === undefined || this.entryOf(shard) !== undefined) return this.placedShard(shard);
    return { shard, voters: last.voters, learners: last.learners, isLeaderless: true };
  }

  /**
   * Returns the directory entry that a shard's leader reports, or undefined if the shard has no leader.
   *
   * A compromised node could falsely claim to lead a shard, and so cause the real replicas to be deleted. A
   * node is therefore believed only if one of the shard's known members confirms that the node is a member
   * too, or if none of the known members reports having a replica.
   */
  entryOf(shard: number): DirectoryEntry | undefined {
    const reports = this.#reportsOn(shard);
    const last = this.#directory[shard];
    const witnesses = (last ? membersOf(last) : []).flatMap((id) => reports.get(id) ?? []);
    const isCredible = (node: number): boolean =>
      witnesses.length === 0 ||
      witnesses.some(({ members }) => members.some(({ id }) => id === node));
    const claims = [...reports]
      .filter(([node, { role }]) => role === 'leader' && isCredible(node))
      .sort(([, a], [, b]) => b.term - a.term);
    // The manager is the leader of shard 1, so for that shard it trusts its own report.
    const claim =
      claims.find(([node]) => shard === catalogShardId && node === this.#nodes.nodeId) ?? claims[0];
    if (claim === undefined) return undefined;
    const [leader, { members, term, next_replica: nextReplica }] = claim;
    const ids = (isVoter: boolean): number[] =>
      members.filter(({ is_voter }) => is_voter === isVoter).map(({ id }) => id);
    return { voters: ids(true), learners: ids(false), nextReplica, leader, term };
  }

  #reportsOn(shard: number): Reports {
    if (this.#reports === undefined) {
      const reports = new Map<string, Map<number, ShardBody>>();
      for (const { id, shards } of this.responses)
        for (const body of shards)
          reports.set(body.shard_id, (reports.get(body.shard_id) ?? new Map()).set(id, body));
      this.#reports = reports;
    }
    return this.#reports.get(shardName(shard)) ?? new Map();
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

  /** @throws MOVE_REFUSED unless every voter of the shard has room for a copy of the given share of it. */
  mustHaveRoomToSplit(shard: number, share: number): void {
    const neededBytes = share * (this.shardBytes.get(shard) ?? 0);
    const megabytes = (bytes: number): number => Math.ceil(bytes / 1e6);
    for (const id of this.lastPlacementOf(shard).voters) {
      const roomBytes = this.statuses.get(id)?.room_bytes ?? Infinity;
      if (roomBytes < neededBytes)
        throw moveRefused(
          `splitting ${shardName(shard)} needs about ${megabytes(neededBytes)} MB on node ${id}, which has ${megabytes(roomBytes)} MB free above its cluster.diskReserveBytes: make room there, or replace the node`,
        );
    }
  }

  /**
   * @throws MOVE_REFUSED if a voter of the shard is unreachable, because data moved there would have
   * fewer copies.
   */
  mustReachAllVoters(shard: number): void {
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
