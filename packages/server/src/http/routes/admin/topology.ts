import { isThemisError } from '@themisdb/base';
import {
  allNodes,
  nodeStatus,
  runningJob,
  type NodeBody,
  type NodeStatus,
} from '@themisdb/cluster';
import { version } from '@themisdb/protocol';
import { shardName, tokenText } from '@themisdb/sharding';
import type { Services } from '../../../requests/services.ts';

const dayMs = 86_400_000;
/** Long enough that an operator does not take a busy or distant node for one that is down. */
const statusTimeoutMs = 1500;

/** The placement of a shard, as known to the responding node. */
export interface ShardPlacement {
  readonly shard_id: string;
  readonly term: number;
  readonly leader: number | null;
  readonly leader_url: string | undefined;
  /**
   * The ranges of the hash ring that the shard owns. Each bound has 16 hexadecimal digits, and `last` is
   * inclusive.
   */
  readonly ranges: readonly { readonly first: string; readonly last: string }[];
}

export interface Topology {
  readonly cluster_id: string | undefined;
  readonly cluster_uuid: string | undefined;
  readonly node: number;
  readonly role: string;
  readonly term: number;
  readonly leader: number | null;
  readonly leader_url: string | undefined;
  readonly shards: readonly ShardPlacement[];
  readonly nodes: readonly NodeBody[];
}

/** The status that this node reports to clients and other nodes. */
export function ownStatus(
  { cluster, data, database, audit, growth, disk, certificates, sessionLinks }: Services,
  knownShardsVersion?: string,
): NodeStatus {
  const { readiness, shardsVersion } = cluster;
  const parts = {
    replicas: data.shards,
    shardCount: data.shardCount,
    readiness,
    store: database.store,
    version,
    shardsVersion,
    knownShardsVersion,
  };
  return {
    ...nodeStatus({ ...parts, audit: { ...audit.head, opened_ms: audit.openedMs } }),
    ...growth.sharded?.report(),
    reason: cluster.unreadyReason,
    sync_ms: data.diskHealth.syncMs,
    disk: disk?.read(),
    damaged: data.integrity.status().damage.length || undefined,
    processes: sessionLinks && {
      wanted: cluster.nodes.processIds.length - 1,
      up: sessionLinks.respondingCount,
    },
    clock_offset_ms: data.clock.isOffset ? data.clock.offsetMs : undefined,
    retention_held_ms: data.clock.heldMs > 0 ? data.clock.heldMs : undefined,
    certificate_days:
      certificates && Math.floor((certificates.current.expiresMs - data.clock.nowMs()) / dayMs),
  };
}

/** Asks all other nodes for their state. */
export async function topologyOf(services: Services): Promise<Topology> {
  const { cluster, config } = services;
  const own = ownStatus(services);
  const { role, term, leader } = own;
  const [nodes] = await Promise.all([
    allNodes(cluster.nodes, own, statusTimeoutMs),
    refreshShardMapIfMoved(services),
  ]);
  // A move that this node has not heard of yet may have finished.
  const known = own.state?.version ?? 0;
  if (nodes.some((node) => node.is_reachable && (node.state?.version ?? 0) > known))
    await refreshShardMap(services);
  return {
    cluster_id: cluster.nodes.hasOthers ? config.cluster.id : undefined,
    cluster_uuid: cluster.nodes.clusterUuid,
    node: own.id,
    role,
    term,
    leader,
    leader_url: urlOf(services, leader),
    shards: shardPlaces(services),
    nodes,
  };
}

/**
 * Refreshes the shard map, because ranges may have moved since the last read. Keeps the known map if a
 * leader is unavailable.
 */
async function refreshShardMap({ data: { coordinator, env } }: Services): Promise<void> {
  if (coordinator.shardCount === 1) return;
  const refreshing = coordinator.refreshMap();
  const heard = refreshing.catch((error: unknown) => {
    if (!isThemisError(error)) throw error;
  });
  await Promise.race([heard, env.timers.sleep(writeTimeoutMs)]);
}

/**
 * Refreshes the shard map only if it differs from the manager's map or ranges are moving. A refresh
 * contacts every shard, so requests from clients and routers must not trigger one while the map is
 * stable.
 */
export async function refreshShardMapIfMoved(services: Services): Promise<void> {
  const { cluster } = services;
  const state = cluster.manager?.state;
  if (state === undefined) return;
  const { ranges } = services.data.shardMap;
  const isSame =
    state.map?.length === ranges.length &&
    state.map.every(
      ({ first, shard }, n) => shard === ranges[n]!.shard && first === tokenText(ranges[n]!.start),
    );
  if (isSame && runningJob(state) === undefined) return;
  await refreshShardMap(services);
}

const writeTimeoutMs = 300;

function shardPlaces(services: Services): ShardPlacement[] {
  const { cluster, data } = services;
  const { shardMap } = data;
  return [...cluster.shards].map(([shard, { leader = null, isMember, localReplica }]) => {
    return {
      shard_id: shardName(shard),
      term: isMember ? localReplica!.status().term : (cluster.directory[shard]?.term ?? 0),
      leader,
      leader_url: urlOf(services, leader),
      ranges: shardMap
        .rangesOf(shard)
        .map(({ start, end }) => ({ first: tokenText(start), last: tokenText(end - 1n) })),
    };
  });
}

function urlOf({ cluster }: Services, node: number | null): string | undefined {
  return node === null ? undefined : cluster.nodes.urlOf(node);
}
