import { clusterVersions, isThemisError, utf8Decode, utf8Encode } from '@themisdb/base';
import { isFarSlower, type DiskSpace } from '@themisdb/protocol';
import type { Replica, ReplicaStatus } from '@themisdb/replication';
import { catalogShardId, shardName } from '@themisdb/sharding';
import { formatTimestamp, tryTimestamp, type Store } from '@themisdb/storage';
import type { Locality } from '../state/locality.ts';
import type { ClusterNodes, StatusRequest } from './cluster-nodes.ts';

/** Whether a node serves requests, or why it does not. */
export type Readiness = 'ok' | 'stopping' | 'stalled' | 'no-leader' | 'catching-up';

export const roles = ['router', 'shard', 'manager'] as const;

/** A role that a node can be configured to have. */
export type Role = (typeof roles)[number];

/** The part of a node's status that only the manager of a sharded cluster needs. */
export interface NodeReport {
  /** The reason why the node refuses to open a shard that the manager has announced. */
  readonly refusal?: string | undefined;
  readonly roles: readonly Role[];
  /** Identifies the node's copy of the cluster state; empty if it has none yet. */
  readonly state: { readonly uuid?: string | undefined; readonly version?: number | undefined };
  /** Whether the node's free disk space is below its reserve. */
  readonly is_full: boolean;
  /** The newest `Policy.purge` that the node has carried out since it started. */
  readonly purged_version?: number | undefined;
  /** The free disk space above the reserve. Absent if the node has no disk. */
  readonly room_bytes?: number | undefined;
  /** The progress of each snapshot that the node is receiving, by shard number. See `Replica.receivedShare`. */
  readonly received_shares?: Readonly<Record<number, number>> | undefined;
  /** The 99th percentile latency of user requests over the last few seconds. */
  readonly p99_ms: number;
  /**
   * For how long the oldest transaction that scans a key range on this node has been retrying after
   * conflicts.
   */
  readonly repeated_scan_ms?: number | undefined;
  /**
   * The number of requests that the node has served as leader since it started, per shard, starting with
   * shard 1.
   */
  readonly shard_requests: readonly number[];
  /** The commits that the node has applied since startup to each shard that it leads, by shard number. */
  readonly shard_commits?: Readonly<Record<number, number>> | undefined;
  /** The approximate size in bytes of each shard that the node leads, by shard number. Small shards are left out. */
  readonly shard_bytes: Readonly<Record<number, number>>;
  /** The whole tables on those shards. */
  readonly whole_tables?: Readonly<Record<number, WholeTables>> | undefined;
}

/** What the leader of a shard reports about its tables that have a home. */
export interface WholeTables {
  readonly bytes: number;
  /** Present if the tables of one home exceed the bound: the largest namespace, and its largest table. */
  readonly excess?:
    | {
        readonly bytes: number;
        readonly namespace: string;
        readonly table: string;
        /** Whether the namespace should rather get a home of its own. */
        readonly movesWhole: boolean;
      }
    | undefined;
}

/** The Raft status of a replica. */
export interface ReplicaBody {
  readonly role: string;
  readonly term: number;
  readonly leader: number | null;
  readonly commit_index: number;
  readonly applied_index: number;
  readonly last_index: number;
  readonly first_index: number;
}

export interface ShardBody extends ReplicaBody {
  readonly shard_id: string;
  /** The members of the shard, according to this replica. */
  readonly members: readonly ShardMemberBody[];
  /** Greater than the id of every replica that the shard has ever had. */
  readonly next_replica: number;
  /** The number of committed entries that the node has not applied. Only set by `allNodes`. */
  readonly lag_entries?: number;
}

export interface ShardMemberBody {
  /** The node id. */
  readonly id: number;
  readonly replica: number;
  readonly is_voter: boolean;
}

/**
 * The status a node reports about itself. The fields of `ReplicaBody` and the members are those of shard 1.
 * Nodes of different versions exchange it, so fields may be added but never renamed or removed.
 */
export interface NodeStatus extends ReplicaBody, Partial<NodeReport> {
  readonly id: number;
  readonly version: string;
  /** The newest cluster version that the node's build supports. Absent means 1. */
  readonly newest_cluster_version?: number;
  readonly readiness: Readiness;
  /** Why the node is not ready, if `readiness` alone does not tell. */
  readonly reason?: string | undefined;
  /** The time that the node's disk needs for a small durable write. */
  readonly sync_ms?: number | undefined;
  /** The shards of which this node has a replica. */
  readonly shards: readonly ShardBody[];
  /** Changes whenever the role, leader or members of any replica in `shards` change. */
  readonly shards_version?: string | undefined;
  /** How many shards the cluster has. */
  readonly shard_count: number;
  /** Timestamp of the last commit that is visible on this node. */
  readonly token: string;
  readonly members: readonly MemberBody[];
  readonly failure?: string;
  /** Absent with the memory engine. */
  readonly disk?: DiskSpace | undefined;
  /** Present only if the offset is above the allowed one. */
  readonly clock_offset_ms?: number | undefined;
  readonly retention_held_ms?: number | undefined;
  /** Whole days until the node's certificate expires. */
  readonly certificate_days?: number | undefined;
  /** Present if the node has session processes: how many it should have, and how many respond. */
  readonly processes?: { readonly wanted: number; readonly up: number } | undefined;
  /** The number of tables and indexes of which the node has damaged files, if any. */
  readonly damaged?: number | undefined;
  /** The newest entry in the audit log of the node, its hash, and when the log was opened. */
  readonly audit?: { readonly n: number; readonly hash: string; readonly opened_ms: number };
}

/** A node gives up leadership when it has less than this above its reserve, before it would refuse writes. */
const writableBytesMin = 32 * 2 ** 20;

export function isOutOfSpace(disk: DiskSpace | undefined): boolean {
  return disk !== undefined && disk.free_bytes - (disk.reserved_bytes ?? 0) < writableBytesMin;
}

/**
 * Whether leadership may be transferred to a node. `status` is undefined if the node is unreachable.
 * @param ownSyncMs The `sync_ms` of the present leader.
 */
export function canLead(status: NodeStatus | undefined, ownSyncMs?: number): boolean {
  return (
    status?.readiness === 'ok' &&
    !isOutOfSpace(status.disk) &&
    !isFarSlower(status.sync_ms, ownSyncMs)
  );
}

export interface MemberBody {
  readonly id: number;
  readonly is_voter: boolean;
  readonly match_index?: number;
  readonly state?: string;
  readonly is_active?: boolean;
}

export interface NodeBody extends Partial<NodeStatus>, Locality {
  readonly id: number;
  readonly address?: string;
  readonly url?: string;
  readonly is_reachable: boolean;
  /** Committed entries that the node has not applied yet. */
  readonly lag_entries?: number;
  /** How much older the node's last visible commit is than the newest one in the cluster. */
  readonly lag_ms?: number;
}

export interface NodeStatusSources {
  readonly replicas: ReadonlyMap<number, Replica>;
  /** The number of shards that the node knows. Default: the number of `replicas`. */
  readonly shardCount?: number | undefined;
  readonly readiness: Readiness;
  readonly store: Pick<Store, 'lastCommit'>;
  readonly version: string;
  readonly audit?: NodeStatus['audit'];
  readonly shardsVersion?: string | undefined;
  /** The `shardsVersion` that the caller saw last. If it is still current, the list of shards is omitted. */
  readonly knownShardsVersion?: string | undefined;
}

/** A wildcard that matches any `shards_version`, so that the response always omits the shards. */
const anyVersion = '*';

export function nodeStatus({
  replicas,
  shardCount = replicas.size,
  readiness,
  store,
  version,
  audit,
  shardsVersion,
  knownShardsVersion,
}: NodeStatusSources): NodeStatus {
  const isKnown =
    knownShardsVersion === anyVersion ||
    (shardsVersion !== undefined && shardsVersion === knownShardsVersion);
  const statuses = isKnown ? [] : [...replicas.values()].map((replica) => replica.status());
  const status = replicas.get(catalogShardId)!.status();
  const failure = statuses.find((each) => each.failure !== undefined)?.failure;
  return {
    id: status.nodeId,
    version,
    newest_cluster_version: clusterVersions.newest,
    readiness,
    ...replicaBody(status),
    shards: statuses.filter(({ isMember }) => isMember).map(shardBody),
    shards_version: shardsVersion,
    shard_count: shardCount,
    token: formatTimestamp(store.lastCommit),
    members: status.members.map((member) => ({
      id: member.nodeId,
      is_voter: member.isVoter,
      ...(member.matchIndex === undefined ? {} : { match_index: member.matchIndex }),
      ...(member.state === undefined ? {} : { state: member.state }),
      ...(member.isActive === undefined ? {} : { is_active: member.isActive }),
    })),
    ...(failure === undefined ? {} : { failure }),
    ...(audit === undefined ? {} : { audit }),
  };
}

/** Converts the status of a replica to its JSON form. */
function shardBody(status: ReplicaStatus): ShardBody {
  return {
    shard_id: shardName(status.shard),
    ...replicaBody(status),
    members: status.members.map(({ nodeId, replicaId, isVoter }) => {
      return { id: nodeId, replica: replicaId, is_voter: isVoter };
    }),
    next_replica: status.nextReplica,
  };
}

function replicaBody(status: ReplicaStatus): ReplicaBody {
  return {
    role: status.role,
    term: status.term,
    leader: status.leader ?? null,
    commit_index: status.commitIndex,
    applied_index: status.appliedIndex,
    last_index: status.lastIndex,
    first_index: status.firstIndex,
  };
}

/** A node that does not respond within this time is reported as unreachable. */
const timeoutMs = 300;

/**
 * The status of this node and, as reported by each of them, of all other nodes. A node that is not a member is
 * listed only if it responds.
 *
 * @param deadlineMs How long to wait for a node that is connected.
 */
export async function allNodes(
  nodes: ClusterNodes,
  own: NodeStatus,
  deadlineMs: number = timeoutMs,
): Promise<readonly NodeBody[]> {
  const { ids, memberIds } = nodes;
  const responses = await Promise.all(
    ids.map(async (id) => (id === own.id ? own : statusOfNode(nodes, id, deadlineMs))),
  );
  const known = responses.filter((response) => response !== undefined);
  const commits = new Map<string, number>();
  for (const { shards } of known)
    for (const { shard_id, commit_index } of shards)
      commits.set(shard_id, Math.max(commit_index, commits.get(shard_id) ?? 0));
  const commit = Math.max(...known.map((response) => response.commit_index));
  const newestMs = Math.max(...known.map(({ token }) => millisOf(token)));
  return ids.flatMap((id, i): NodeBody | [] => {
    const url = nodes.urlOf(id);
    const address = { ...nodes.addressOf(id), id, ...(url === undefined ? {} : { url }) };
    const response = responses[i];
    if (response === undefined)
      return memberIds.includes(id)
        ? { ...address, is_reachable: false, reason: nodes.refusalOf(id) }
        : [];
    const lag_entries = Math.max(0, commit - response.applied_index);
    const lag_ms = lag_entries === 0 ? 0 : newestMs - millisOf(response.token);
    const shards = response.shards.map((shard) => {
      const newest = commits.get(shard.shard_id)!;
      return { ...shard, lag_entries: Math.max(0, newest - shard.applied_index) };
    });
    return {
      ...address,
      is_reachable: true,
      ...response,
      shards,
      lag_entries,
      lag_ms,
    };
  });
}

/** The status of the nodes that respond, without their lists of replicas, which can be long. */
export async function briefStatuses(nodes: ClusterNodes): Promise<readonly NodeStatus[]> {
  const asked = nodes.memberIds.map(async (id) => {
    const status = await statusOfNode(nodes, id, timeoutMs, { shardsVersion: anyVersion });
    return status === undefined ? [] : [{ ...status, id }];
  });
  return (await Promise.all(asked)).flat();
}

/** Fetches the status of a node. Returns undefined if the node does not respond in time. */
export async function statusOfNode(
  nodes: ClusterNodes,
  id: number,
  deadlineMs: number = timeoutMs,
  request: StatusRequest = {},
): Promise<NodeStatus | undefined> {
  if (id === nodes.nodeId)
    return nodes.service?.status(request.shardsVersion) as NodeStatus | undefined;
  const peer = nodes.peerOf(id);
  if (peer === undefined) return undefined;
  try {
    const body = await peer.call('status', utf8Encode(JSON.stringify(request)), {
      deadlineMs: peer.state === 'up' ? deadlineMs : timeoutMs,
    });
    return (JSON.parse(utf8Decode(body)) as NodeStatus | null) ?? undefined;
  } catch (error) {
    // The node is down, or too slow.
    if (!isThemisError(error)) throw error;
    return undefined;
  }
}

function millisOf(token: string): number {
  return Number(tryTimestamp(token)! >> 16n);
}
