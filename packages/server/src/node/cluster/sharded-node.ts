import { createHmac } from 'node:crypto';
import type { AuditTrail } from '@themisdb/auth';
import { isThemisError, type TimerHandle } from '@themisdb/base';
import {
  Admissions,
  mapRangesOf,
  ShardGuard,
  type Cluster,
  type ClusterState,
  type NodeReport,
  type ShardAccess,
  type StateCopy,
} from '@themisdb/cluster';
import type { MetadataStore } from '@themisdb/metadata';
import { openMetadata } from '@themisdb/metadata/servers';
import type { Replica } from '@themisdb/replication';
import { shardName } from '@themisdb/sharding';
import type { ServerConfig } from '../../config/server-config.ts';
import type { NodeData } from '../../contract/node-data.ts';
import type { DiskGauge } from '../../env/disk-space.ts';
import type { SignedRequests } from '../../signed-requests/signed-requests.ts';
import { RecentLatencies } from './recent-latencies.ts';
import { ShardSizes } from './shard-sizes.ts';
import { FilePurge } from './file-purge.ts';
import { placementOf } from './node-placement.ts';

export interface ShardedNodeDeps {
  readonly config: ServerConfig;
  readonly data: NodeData;
  readonly cluster: Cluster;
  readonly shards: ShardAccess;
  readonly copy: StateCopy;
  readonly signedRequests?: SignedRequests | undefined;
  readonly audit?: AuditTrail;
  readonly diskGauge?: DiskGauge | undefined;
  /** etcd or PostgreSQL; undefined for the embedded store. */
  readonly external: MetadataStore | undefined;
  /** Called with the replica of each shard that is added while the node runs. */
  readonly onReplica: (replica: Replica) => void;
}

const metadataTimeoutMs = 3000;
const pollMs = 50;

/**
 * Creates a client for the store in `cluster.metadata`, without connecting. Returns undefined for the
 * embedded store.
 *
 * @throws CONFIG_INVALID
 */
export function externalMetadata({
  cluster: { metadata },
}: ServerConfig): MetadataStore | undefined {
  return metadata === 'embedded'
    ? undefined
    : openMetadata(metadata, { timeoutMs: metadataTimeoutMs });
}

/**
 * Connects a node to the manager of a sharded cluster. It applies the cluster state stored in shard 1,
 * and reports the node's status to the manager.
 */
export class ShardedNode {
  readonly latencies: RecentLatencies = new RecentLatencies();
  readonly #deps: ShardedNodeDeps;
  readonly #admissions: Admissions | undefined;
  #reviewTimer: TimerHandle | undefined;
  readonly #sizes: ShardSizes;
  readonly #purge: FilePurge;
  #timer: TimerHandle | undefined;
  /** The last shard map of the manager that the coordinator accepted, as JSON. */
  #suggestedMap: string | undefined;

  constructor(deps: ShardedNodeDeps) {
    const { config, data, cluster, copy, external } = deps;
    const settings = config.cluster;
    this.#deps = deps;
    this.#sizes = new ShardSizes(data.env.clock, settings, () => data.coordinator.catalog());
    this.#purge = new FilePurge(data);
    if (copy.state !== undefined) this.#followPolicies(copy.state);
    copy.onAdopt((state) => this.#follow(state));
    if (copy.state !== undefined) this.#suggestMap(copy.state);
    data.acceptJoins((shard, replica) => this.#serve(shard, replica));
    const embedded = cluster.embeddedMetadata;
    const [kind] = /^(etcd|postgres)/.exec(settings.metadata) ?? ['embedded'];
    const metadata = {
      kind,
      store: external ?? embedded,
      embedded,
      cluster: settings.id,
      mac: external && hmac,
    };
    this.#admissions = deps.signedRequests && admissionsOf(deps, deps.signedRequests);
    const guard = deps.signedRequests && guardOf(deps, deps.signedRequests, this.#admissions!);
    if (guard !== undefined) this.#keepReviewing();
    if (guard !== undefined) deps.shards.setGuard(guard);
    cluster.manageShards(
      {
        guard,
        settings,
        metadata,
        jobAuthorizer: deps.signedRequests,
        copy,
        ranges: data.coordinator,
        everyMs: settings.manageMs,
      },
      () => deps.diskGauge?.read(),
    );
  }

  #followPolicies(state: ClusterState): void {
    const { cluster, data } = this.#deps;
    data.coordinator.placement = placementOf(state, cluster, data);
    this.#purge.follow(state);
  }

  /** Returns the status fields that only the nodes of a sharded cluster have. */
  report(): NodeReport & { readonly shard_count: number } {
    const { config, data, shards, copy } = this.#deps;
    const disk = this.#deps.diskGauge?.read();
    const room =
      disk && disk.free_bytes - (disk.reserved_bytes ?? 0) - config.cluster.diskReserveBytes;
    const refusal = this.#admissions?.refusal;
    let received: Record<number, number> | undefined;
    for (const [shard, { receivedShare }] of data.shards)
      if (receivedShare !== undefined) (received ??= {})[shard] = receivedShare;
    return {
      refusal: refusal && `node ${this.#deps.cluster.nodes.nodeId} refuses: ${refusal}`,
      roles: config.roles,
      state: { uuid: copy.state?.uuid, version: copy.state?.version },
      is_full: room !== undefined && room < 0,
      room_bytes: room && Math.max(0, room),
      received_shares: received,
      purged_version: this.#purge.purgedVersion,
      p99_ms: this.latencies.p99Ms(data.env.clock.monotonicMs()),
      repeated_scan_ms: data.coordinator.repeatedScanMs,
      shard_requests: shards.requests,
      shard_commits: Object.fromEntries(
        [...data.shards]
          .filter(([, replica]) => replica.status().role === 'leader')
          .map(([shard, { store }]) => [shard, store.stats().commits]),
      ),
      ...this.#sizes.report(data.shards),
      shard_count: data.coordinator.shardCount,
    };
  }

  async close(): Promise<void> {
    const { cluster, copy, external } = this.#deps;
    cluster.manager!.close();
    this.#purge.close();
    this.#reviewTimer?.cancel();
    await copy.close();
    this.#timer?.cancel();
    await external?.close();
  }

  async #follow(state: ClusterState): Promise<void> {
    const { nodes, initialVoters = [], foundedBefore = 0 } = state;
    const { data, cluster, shards } = this.#deps;
    await data.version.activate(state.clusterVersion);
    cluster.nodes.setRegistered(nodes);
    this.#followPolicies(state);
    const count = await this.#shardsAdmitted(state);
    for (let shard = data.shardCount + 1; shard <= count; shard++) {
      const isInitial = shard === state.shards && data.replica.status().replicaId < foundedBefore;
      const replica = await data.addShard(isInitial ? initialVoters : []);
      shards.addShard();
      if (replica !== undefined) this.#serve(shard, replica);
      cluster.track(shard);
    }
    this.#addElectedShards(state);
  }

  /**
   * Routes by the manager's shard map whenever it has changed. Otherwise a node that has restarted, or was idle during
   * a split, would send requests to the former owner of their data, and could not serve them while that shard is down.
   */
  #suggestMap(state: ClusterState): void {
    const text = JSON.stringify(state.map);
    if (text === this.#suggestedMap || state.map.length === 0) return;
    if (this.#deps.data.coordinator.suggestMap(mapRangesOf(state))) this.#suggestedMap = text;
  }

  #serve(shard: number, replica: Replica): void {
    const { data, shards, onReplica } = this.#deps;
    data.coordinator.addReplica(replica.store);
    shards.attach(shard, replica);
    onReplica(replica);
  }

  async #shardsAdmitted(state: ClusterState): Promise<number> {
    const { data, audit, cluster } = this.#deps;
    if (this.#admissions === undefined) return state.shards;
    const before = this.#admissions.refusal;
    const count = await this.#admissions.review(state, data.shardCount);
    const reason = this.#admissions.refusal;
    if (reason !== undefined && reason !== before)
      audit?.count('SIGNATURE_FAILED', { who: `node ${cluster.nodes.nodeId}`, reason });
    return count;
  }

  /**
   * Periodically verifies the signed requests that add nodes and shards again. The outcome depends on
   * the members and on the certificate authorities, both of which can change without a new cluster
   * state.
   */
  #keepReviewing(): void {
    const { data, config, copy } = this.#deps;
    this.#reviewTimer = data.env.timers.after(config.cluster.manageMs, () => {
      this.#keepReviewing();
      copy.followAgain().catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
        data.env.log.write('warn', 'could not apply the cluster state', {
          reason: error.message,
        });
      });
    });
  }

  /**
   * Adds each new shard to the coordinator, but only after the shard has elected a leader. A read may
   * wait for every shard that the coordinator knows, so a shard without a leader would block reads.
   */
  #addElectedShards(state: ClusterState): void {
    const { data, shards, cluster } = this.#deps;
    const ranges = data.coordinator;
    this.#timer?.cancel();
    for (let shard = ranges.shardCount + 1; shard <= shards.shards.size; shard++) {
      const { leader } = shards.leaderships.get(shard)!;
      if (leader === undefined && cluster.directory[shard] === undefined) {
        this.#timer = data.env.timers.after(pollMs, () => this.#addElectedShards(state));
        return;
      }
      ranges.addShard(shards.shards.get(shard)!);
    }
    this.#suggestMap(state);
  }
}

function admissionsOf(
  { config, cluster, data, audit }: ShardedNodeDeps,
  { read }: SignedRequests,
): Admissions {
  return new Admissions({
    settings: config.cluster,
    disk: config.engine === 'memory' ? undefined : data.env.disk,
    members() {
      const { isMember, members } = data.replica.status();
      return isMember ? members.map(({ nodeId }) => nodeId) : undefined;
    },
    read,
    onVerified: ({ id }) =>
      audit?.count('SIGNATURE_VERIFIED', { who: `node ${cluster.nodes.nodeId}`, operation_id: id }),
  });
}

function guardOf(
  { config, cluster, data, copy, audit }: ShardedNodeDeps,
  { read }: SignedRequests,
  admissions: Admissions,
): ShardGuard {
  return new ShardGuard({
    settings: config.cluster,
    nodes: cluster.nodes,
    shards: cluster.shards,
    ranges: data.coordinator,
    copy,
    read,
    admissions,
    onVerified: (shard, { id }) =>
      audit?.count('SIGNATURE_VERIFIED', { who: shardName(shard), operation_id: id }),
    onRefused: (shard, reason) =>
      audit?.count('SIGNATURE_FAILED', { who: shardName(shard), reason }),
  });
}

function hmac(secret: string, text: string): string {
  return createHmac('sha256', secret).update(text).digest('hex');
}
