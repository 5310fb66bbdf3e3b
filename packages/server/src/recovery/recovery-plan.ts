import { themisError, type RecoveredShard } from '@themisdb/protocol';
import type { LogPositions } from '@themisdb/replication';
import { shardName } from '@themisdb/sharding';

/** The state of one surviving replica. */
export interface SurvivingReplica extends LogPositions {
  readonly shard: number;
  readonly node: number;
  /** The nodes of the voters and of all members, according to this replica. */
  readonly voters: readonly number[];
  readonly members: readonly number[];
  /** All replicas that it knows have lower ids. */
  readonly nextReplica: number;
  /** The time of the newest write that the replica has applied. */
  readonly lastWriteMs: number;
}

/** The response of one surviving node. */
export interface Survivor {
  readonly node: number;
  readonly shardCount: number;
  /** The other nodes to which it is connected. */
  readonly connected: readonly number[];
  readonly replicas: readonly SurvivingReplica[];
  /** The shards whose replicas on this node hold nothing. A replica that has missed their removal counts them as voters. */
  readonly emptyShards: readonly number[];
  /** By shard. A node that is added again gets a new id, and cannot vote under the old one. */
  readonly replicaIds: Readonly<Record<number, number>>;
}

/**
 * Finds the shards that have no majority without the lost nodes, and the survivor from which each continues.
 * @throws MEMBER_CHANGE_REFUSED unless the lost nodes are exactly the members that are down, and every shard can
 * continue.
 */
export function planRecovery(
  survivors: readonly Survivor[],
  lost: readonly number[],
): (RecoveredShard & { readonly shard: number })[] {
  for (const { node, connected } of survivors) {
    const alive = lost.find((id) => id === node || connected.includes(id));
    if (alive !== undefined) throw refused(`node ${alive} is running, so it is not lost`);
  }
  const shardCount = Math.max(...survivors.map((each) => each.shardCount));
  const replicas = survivors
    .flatMap((each) => each.replicas)
    .sort((a, b) => compare(b.last, a.last) || a.node - b.node);
  return Array.from({ length: shardCount }, (_, n) => n + 1).flatMap((shard) => {
    const own = replicas.filter((each) => each.shard === shard);
    const best = own.find(({ node, voters }) => voters.includes(node));
    if (best === undefined)
      throw refused(
        `no voter of ${shardName(shard)} has survived; restore a backup into a new cluster with themisdb restore --all`,
      );
    const silent = best.members.find(
      (id) => !lost.includes(id) && survivors.every(({ node }) => node !== id),
    );
    if (silent !== undefined)
      throw refused(
        `node ${silent} does not respond and may have newer data; start it, or name it as lost too`,
      );
    const left = best.voters.filter((id) =>
      survivors.some(({ node, emptyShards }) => node === id && !emptyShards.includes(shard)),
    );
    const readded = survivors.filter(
      ({ node, replicaIds }) => left.includes(node) && (replicaIds[shard] ?? 0) >= best.nextReplica,
    );
    if (2 * (left.length - readded.length) > best.voters.length) return [];
    if (readded.length > 0)
      throw refused(
        `node ${readded[0]!.node} was added to ${shardName(shard)} again and cannot vote; export the data that you need from it, stop it, and name it as lost too`,
      );
    const ahead = own.find(({ committed }) => compare(committed, best.last) > 0);
    if (ahead !== undefined)
      throw refused(
        `node ${ahead.node} has writes of ${shardName(shard)} that all surviving voters lack, but it cannot vote; export the data that you need from it, stop it, and name it as lost too`,
      );
    const facts = {
      voters: best.voters,
      survivors: left,
      source: best.node,
      last_write_ms: best.lastWriteMs,
    };
    return [{ shard, shard_id: shardName(shard), ...facts }];
  });
}

/** Orders log positions as Raft does in an election. */
function compare(a: LogPositions['last'], b: LogPositions['last']): number {
  return a.term - b.term || a.index - b.index;
}

export function refused(message: string): Error {
  return themisError('MEMBER_CHANGE_REFUSED', { message });
}
