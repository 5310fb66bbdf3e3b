import { createHmac } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import { isThemisError, type TimerHandle } from '@themisdb/base';
import {
  Admissions,
  ShardGuard,
  type Cluster,
  type ClusterState,
  type NodeReport,
  type ShardAccess,
  type StateCopy,
} from '@themisdb/cluster';
import type { OpenDatabase } from '@themisdb/database';
import type { MetadataStore } from '@themisdb/metadata';
import { openMetadata } from '@themisdb/metadata/servers';
import type { Replica } from '@themisdb/replication';
import { shardName } from '@themisdb/sharding';
import type { AuditLog } from '../audit/audit-log.ts';
import type { ServerConfig } from '../config/server-config.ts';
import type { NodeData } from '../node-data/open.ts';
import type { Orders } from '../orders/orders.ts';
import { EmbeddedMetadata } from './embedded-metadata.ts';
import { RecentLatencies } from './recent-latencies.ts';

export interface ShardedNodeParts {
  readonly config: ServerConfig;
  readonly data: NodeData;
  readonly database: OpenDatabase;
  readonly cluster: Cluster;
  readonly shards: ShardAccess;
  readonly copy: StateCopy;
  readonly orders?: Orders | undefined;
  readonly audit?: AuditLog;
  /** etcd or PostgreSQL; undefined for the embedded store. */
  readonly external: MetadataStore | undefined;
  /** Called with the replica of each shard that is added while the node runs. */
  readonly onReplica: (replica: Replica) => void;
}

const metadataTimeoutMs = 3000;
const lookAgainMs = 50;

/** The server that `cluster.metadata` names, not connected yet. CONFIG_INVALID. */
export function externalMetadata({
  cluster: { metadata },
}: ServerConfig): MetadataStore | undefined {
  return metadata === 'embedded'
    ? undefined
    : openMetadata(metadata, { timeoutMs: metadataTimeoutMs });
}

/** A node's part in a cluster with shards: it follows the state that the manager sends, and reports to it. */
export class ShardedNode {
  readonly latencies: RecentLatencies = new RecentLatencies();
  readonly #parts: ShardedNodeParts;
  readonly #admissions: Admissions | undefined;
  #reviewTimer: TimerHandle | undefined;
  #isFull = false;
  #timer: TimerHandle | undefined;

  constructor(parts: ShardedNodeParts) {
    const { config, data, database, cluster, copy, external } = parts;
    const settings = config.cluster;
    this.#parts = parts;
    copy.follow = (state) => this.#follow(state);
    const embedded = new EmbeddedMetadata(database);
    const [kind] = /^(etcd|postgres)/.exec(settings.metadata) ?? ['embedded'];
    const metadata = {
      kind,
      store: external ?? embedded,
      embedded,
      cluster: settings.id,
      mac: external && hmac,
    };
    this.#admissions = parts.orders && admissionsOf(parts, parts.orders);
    const guard = parts.orders && guardOf(parts, parts.orders, this.#admissions!);
    if (guard !== undefined) this.#keepReviewing();
    if (guard !== undefined) parts.shards.setGuard(guard);
    cluster.manageShards({
      guard,
      settings,
      metadata,
      orders: parts.orders,
      copy,
      ranges: data.ranges!,
      everyMs: settings.manageMs,
    });
    void this.#measureDisk();
  }

  get copy(): StateCopy {
    return this.#parts.copy;
  }

  /** What the status of this node says beyond that of any node. */
  report(): NodeReport & { readonly shard_count: number } {
    const { config, data, shards, copy } = this.#parts;
    // A disk that hangs must not hold the status up, so the next report tells the result.
    void this.#measureDisk();
    const refusal = this.#admissions?.refusal;
    return {
      refusal: refusal && `node ${this.#parts.cluster.nodes.nodeId} refuses: ${refusal}`,
      roles: config.roles,
      state: { uuid: copy.state?.uuid, version: copy.state?.version },
      is_full: this.#isFull,
      p99_ms: this.latencies.p99Ms(data.env.clock.monotonicMs()),
      repeated_scan_ms: data.ranges!.repeatedScanMs,
      shard_requests: shards.requests,
      shard_count: data.ranges!.shardCount,
    };
  }

  async close(): Promise<void> {
    const { cluster, copy, external } = this.#parts;
    cluster.manager!.close();
    this.#reviewTimer?.cancel();
    await copy.close();
    this.#timer?.cancel();
    await external?.close();
  }

  async #follow(state: ClusterState): Promise<void> {
    const { nodes, founders = [] } = state;
    const { data, cluster, shards, onReplica } = this.#parts;
    cluster.nodes.setRegistered(nodes);
    const count = await this.#shardsAdmitted(state);
    for (let shard = data.shards.size + 1; shard <= count; shard++) {
      // A node that is not a member yet may have the number of a founder that has lost its disk.
      const isFounding = shard === state.shards && data.replica.status().replicaId > 0;
      const replica = await data.addShard(isFounding ? founders : []);
      shards.add(shard, replica);
      onReplica(replica);
    }
    this.#readElected();
  }

  async #shardsAdmitted(state: ClusterState): Promise<number> {
    const { data, audit, cluster } = this.#parts;
    if (this.#admissions === undefined) return state.shards;
    const before = this.#admissions.refusal;
    const count = await this.#admissions.review(state, data.shards.size);
    const reason = this.#admissions.refusal;
    if (reason !== undefined && reason !== before)
      audit?.count('SIGNATURE_FAILED', { who: `node ${cluster.nodes.nodeId}`, reason });
    return count;
  }

  /** Members and authorities change without a new state. */
  #keepReviewing(): void {
    const { data, config, copy } = this.#parts;
    this.#reviewTimer = data.env.timers.after(config.cluster.manageMs, () => {
      this.#keepReviewing();
      copy.followAgain().catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
        data.env.log.write('warn', 'the state of the cluster cannot be followed', {
          reason: error.message,
        });
      });
    });
  }

  /** Reads wait for every shard, so a new one is read only once it has a leader. */
  #readElected(): void {
    const { data, shards } = this.#parts;
    const ranges = data.ranges!;
    this.#timer?.cancel();
    for (let shard = ranges.shardCount + 1; shard <= shards.shards.size; shard++) {
      const { leader, replica } = shards.leaderships.get(shard)!;
      if (leader === undefined) {
        this.#timer = data.env.timers.after(lookAgainMs, () => this.#readElected());
        return;
      }
      ranges.addShard(shards.shards.get(shard)!, replica.store);
    }
  }

  async #measureDisk(): Promise<void> {
    const { config } = this.#parts;
    // Data in memory may have no folder.
    const disk = await statfs(config.data).catch(() => undefined);
    this.#isFull = disk !== undefined && disk.bavail * disk.bsize < config.cluster.diskReserveBytes;
  }
}

function admissionsOf(
  { config, cluster, data, audit }: ShardedNodeParts,
  { read }: Orders,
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
  { config, cluster, data, copy, audit }: ShardedNodeParts,
  { read }: Orders,
  admissions: Admissions,
): ShardGuard {
  return new ShardGuard({
    settings: config.cluster,
    nodes: cluster.nodes,
    shards: cluster.shards,
    ranges: data.ranges!,
    copy,
    read,
    admissions,
    onVerified: (shard, { id }) =>
      audit?.count('SIGNATURE_VERIFIED', { who: shardName(shard), operation_id: id }),
    onRefused: (shard) => audit?.count('SIGNATURE_FAILED', { who: shardName(shard) }),
  });
}

function hmac(secret: string, text: string): string {
  return createHmac('sha256', secret).update(text).digest('hex');
}
