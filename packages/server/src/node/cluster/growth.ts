import { Serial } from '@themisdb/base';
import type { ClusterState, Manager, NodeAddress } from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import { hostOf } from '../../config/loopback.ts';
import type { ServerConfig } from '../../config/server-config.ts';
import type { ClusterGrowth } from '../../contract/sharding-status.ts';
import { ShardedNode, type ShardedNodeDeps } from './sharded-node.ts';

/**
 * Turns a standalone server into node 1 of a cluster while it serves requests.
 *
 * A standalone server already runs Raft with one member. It lacks only a manager, which starts when the first
 * shard or node is added, and a peer port, which opens when the operator registers the server's own address.
 * That address is stored in the cluster state, from which later starts read it (see `withGrownCluster`).
 */
export class Growth implements ClusterGrowth {
  sharded: ShardedNode | undefined;
  readonly #deps: ShardedNodeDeps;
  readonly #changes = new Serial();
  #onManaged: (() => void) | undefined;
  readonly #isEmbedded: boolean;

  constructor(deps: ShardedNodeDeps, isEmbedded: boolean) {
    this.#isEmbedded = isEmbedded;
    this.#deps = deps;
  }

  /** Starts the manager of a node that already has several shards or peers. */
  resume(): void {
    if (this.#deps.data.isManaged && !this.#isEmbedded) this.sharded = new ShardedNode(this.#deps);
  }

  /** Calls `listener` as soon as the node has a manager. */
  onManaged(listener: () => void): void {
    if (this.sharded === undefined) this.#onManaged = listener;
    else listener();
  }

  async startManager(): Promise<Manager> {
    this.#mustBeServer();
    const { data, cluster } = this.#deps;
    await this.#changes.run(async () => {
      if (this.sharded !== undefined) return;
      await data.makeManaged();
      this.sharded = new ShardedNode(this.#deps);
      this.#onManaged?.();
    });
    return cluster.manager!;
  }

  async listenForPeers(registered: NodeAddress): Promise<void> {
    this.#mustBeServer();
    const { config, cluster } = this.#deps;
    const { nodes } = cluster;
    if (config.cluster.node !== 0) return;
    if (nodes.hasProcesses)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message:
          'a member of a cluster has one process: restart this server with --processes 1 first',
      });
    const isOwn = registered.id === nodes.nodeId && nodes.canChangeAddress;
    const own = isOwn ? registered : nodes.addressOf(nodes.nodeId);
    if (own === undefined) return;
    const address = bindAddress(config, own);
    try {
      await this.#changes.run(() => nodes.listenAt(address));
    } catch (cause) {
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `this node cannot listen for peers on ${address} (${String(cause)}): free that port, or choose another with themisdb init-shard --peer-port`,
        cause,
      });
    }
  }

  #mustBeServer(): void {
    if (this.#isEmbedded)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message:
          'an embedded database cannot get more shards or nodes; close it, and serve its folder with themisdb start',
      });
  }

  close(): Promise<void> {
    return this.#changes.run(async () => this.sharded?.close());
  }
}

/**
 * Completes the settings of a server that was started without `cluster.node`. The name of its cluster is
 * taken from its certificate. If other nodes have been added since, the server becomes node 1 and
 * listens on the peer port that was registered for it.
 */
export function withGrownCluster(
  config: ServerConfig,
  state: ClusterState | undefined,
  id: string = config.cluster.id,
): ServerConfig {
  if (config.cluster.node !== 0) return config;
  const nodes = state?.nodes ?? [];
  const own = nodes.length > 1 ? nodes.find((node) => node.id === 1) : undefined;
  const membership = own && { node: 1, listen: bindAddress(config, own) };
  return { ...config, cluster: { ...config.cluster, id, ...membership } };
}

/** The peer port uses the interface of the client port, so a server without certificates stays on loopback. */
function bindAddress({ host }: ServerConfig, { address }: NodeAddress): string {
  const port = address.slice(hostOf(address).length + 1);
  return /^[^[].*:/.test(host) ? `[${host}]:${port}` : `${host}:${port}`;
}
