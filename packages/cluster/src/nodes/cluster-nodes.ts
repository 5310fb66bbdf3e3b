import { emptyBytes, utf8Decode, utf8Encode, type Env, type Network } from '@themisdb/base';
import {
  Peers,
  serveChannels,
  type CallContext,
  type CallOptions,
  type ChannelHandlers,
  type ChannelServer,
  type DuplexAnswer,
  type Peer,
} from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from '../manager/cluster-state.ts';
import type { StateCopy } from '../manager/state-copy.ts';
import type { Locality } from '../placement/locality.ts';
import type { NodeLimits } from '../placement/node-limits.ts';
import { ChannelTransport } from './raft-transport.ts';
import {
  shardCall,
  shardHandlers,
  shardStream,
  toShard,
  type ShardService,
} from './shard-calls.ts';

/** The addresses of a node, and where it stands. */
export interface NodeAddress extends Locality {
  readonly id: number;
  /** `host:port`, used by other nodes. */
  readonly address: string;
  /** The URL that clients use. */
  readonly url: string;
}

export interface ClusterNodesOptions {
  readonly env: Env;
  readonly network: Network;
  readonly clusterId: string;
  readonly nodeId: number;
  /** A router passes requests on as its clients sent them. Default `node`. */
  readonly role?: 'node' | 'router' | undefined;
  /** `host:port` on which this node listens for other nodes; undefined for a single node. */
  readonly listen: string | undefined;
  /** All nodes; the list may include this one. */
  readonly nodes: readonly NodeAddress[];
  /** What the certificate of a node says, if it has shown one. */
  readonly limitsOf?: ((id: number) => NodeLimits | undefined) | undefined;
  /** Called when a handler throws anything but a ThemisError. */
  readonly onDefect: (error: unknown) => void;
}

type UsedLogins = readonly (readonly [id: string, usedMs: number])[];

/** What this node serves to other nodes once its data is open. */
export interface NodeService {
  /** Handles a request that another node forwarded. */
  take(
    head: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
    context: CallContext,
  ): Promise<DuplexAnswer>;
  /** The status of this node, as a JSON value. */
  status(): unknown;
  /** Changes the members of one shard that this node leads; see `members/change-members.ts`. */
  changeMembers(body: Uint8Array, context: CallContext): Promise<Uint8Array>;
  /** What a router has to know, as a JSON value. */
  routes?(): Promise<unknown>;
  /** The logins that this node has served lately. */
  logins?(): UsedLogins;
  /** This node's copy of the state of a cluster with shards. */
  readonly copy?: StateCopy | undefined;
  /** Answers `callShard` and `streamShard`; without it they are refused with NOT_IMPLEMENTED. */
  readonly shard?: ShardService | undefined;
}

const exchangeMsMax = 10_000;

/**
 * The channels between this node and the others, and the addresses of all nodes. Raft messages are
 * accepted from the start, forwarded requests once `service` is set.
 */
export class ClusterNodes {
  readonly nodeId: number;
  readonly transport: ChannelTransport;
  /** Set once the data is open. */
  service: NodeService | undefined;
  readonly #options: ClusterNodesOptions;
  readonly #peers: Peers;
  readonly #byId = new Map<number, Peer>();
  #addresses = new Map<number, NodeAddress>();
  #configured: readonly NodeAddress[] = [];
  #registered: readonly NodeAddress[] = [];
  readonly #onTrial = new Set<NodeAddress>();
  #ownUrl: string | undefined;
  #server: ChannelServer | undefined;

  private constructor(options: ClusterNodesOptions) {
    const { env, network, nodeId, nodes, onDefect } = options;
    this.#options = options;
    this.nodeId = nodeId;
    this.transport = new ChannelTransport({ log: env.log, peerOf: (id) => this.#byId.get(id) });
    this.#peers = new Peers({ ...this.#channelOptions(), network, onDefect });
    this.setNodes(nodes);
  }

  /** Listens for other nodes and begins to connect to them. CONFIG_INVALID when the port is taken. */
  static async open(options: ClusterNodesOptions): Promise<ClusterNodes> {
    const nodes = new ClusterNodes(options);
    const { network, listen, onDefect } = options;
    if (listen === undefined) return nodes;
    try {
      nodes.#server = await serveChannels(listen, {
        ...nodes.#channelOptions(),
        network,
        onDefect,
      });
    } catch (error) {
      await nodes.close();
      throw themisError('CONFIG_INVALID', {
        message: `cannot listen on cluster.listen ${listen}: ${String(error)}`,
        cause: error,
      });
    }
    return nodes;
  }

  /** Replaces the nodes of the configuration: connects to new ones and disconnects from those no longer listed. */
  setNodes(nodes: readonly NodeAddress[]): void {
    this.#configured = nodes;
    this.#reconnect();
  }

  /** Replaces the nodes that the manager has made known. What the configuration says of a node has priority. */
  setRegistered(nodes: readonly NodeAddress[]): void {
    this.#registered = nodes;
    this.#reconnect();
  }

  /** Knows one more node for as long as `work` runs. */
  async tryOut(node: NodeAddress, work: () => Promise<void>): Promise<void> {
    const other = [...this.#addresses.values()].find(({ address }) => address === node.address);
    if (other !== undefined && other.id !== node.id)
      throw themisError('MEMBER_CHANGE_REFUSED', {
        message: `${node.address} is the address of node ${other.id}: give node ${node.id} another cluster.listen`,
      });
    this.#onTrial.add(node);
    this.#reconnect();
    try {
      await work();
    } finally {
      this.#onTrial.delete(node);
      this.#reconnect();
    }
  }

  #reconnect(): void {
    const all = new Map<number, NodeAddress>();
    for (const node of [...this.#registered, ...this.#onTrial, ...this.#configured])
      all.set(node.id, { ...all.get(node.id), ...node });
    this.#addresses = all;
    const nodes = [...all.values()];
    for (const [id, { address }] of this.#byId) {
      if (nodes.some((node) => node.id === id && node.address === address)) continue;
      this.#byId.delete(id);
      void this.#peers.remove(address);
    }
    for (const { id, address } of nodes) {
      if (id !== this.nodeId && !this.#byId.has(id)) this.#connect(id, address);
    }
  }

  /** Sets the URL at which clients reach this node, unless the list of nodes already has one. */
  setOwnUrl(url: string): void {
    this.#ownUrl = url;
  }

  urlOf(id: number): string | undefined {
    return this.#addresses.get(id)?.url ?? (id === this.nodeId ? this.#ownUrl : undefined);
  }

  /** Undefined for an unknown node, and for this one if it does not listen for others. */
  addressOf(id: number): NodeAddress | undefined {
    const { listen: address } = this.#options;
    const url = this.urlOf(id);
    const known = this.#addresses.get(id) ?? (address && url ? { id, address, url } : undefined);
    const { datacenter } = this.limitsOf(id);
    return known === undefined || datacenter === undefined ? known : { ...known, datacenter };
  }

  readonly limitsOf = (id: number): NodeLimits => this.#options.limitsOf?.(id) ?? {};

  peerOf(id: number): Peer | undefined {
    return this.#byId.get(id);
  }

  /**
   * Asks another node to do something with its replica of a shard. Rejects with what its service rejects with,
   * and with CONNECTION_FAILED, whose `details.sent` is false if the node certainly never got the call.
   */
  async callShard(
    node: number,
    shard: number,
    body: Uint8Array,
    options?: CallOptions,
  ): Promise<Uint8Array> {
    return this.#mustPeer(node).call(shardCall, toShard(shard, body), options);
  }

  /** The same, answered by chunks. Leaving the loop early cancels the work of the other node. */
  async *streamShard(
    node: number,
    shard: number,
    body: Uint8Array,
    options?: CallOptions,
  ): AsyncGenerator<Uint8Array> {
    yield* this.#mustPeer(node).stream(shardStream, toShard(shard, body), options);
  }

  /** Has the members of a shard changed that another node leads. */
  async changeMembers(node: number, body: Uint8Array, deadlineMs: number): Promise<void> {
    await this.#mustPeer(node).call('members', body, { deadlineMs });
  }

  /** Offers a state of the cluster to another node, and resolves with the one that it has afterwards. */
  async exchangeState(
    node: number,
    state: ClusterState | undefined,
  ): Promise<ClusterState | undefined> {
    const options = { deadlineMs: exchangeMsMax };
    return tryClusterState(
      utf8Decode(await this.#mustPeer(node).call('state', jsonOf(state), options)),
    );
  }

  async loginsAt(node: number): Promise<UsedLogins> {
    if (node === this.nodeId) return this.service?.logins?.() ?? [];
    const body = await this.#mustPeer(node).call('logins', emptyBytes, {
      deadlineMs: exchangeMsMax,
    });
    return JSON.parse(utf8Decode(body)) as UsedLogins;
  }

  async #takeState(body: Uint8Array): Promise<Uint8Array> {
    const { copy } = this.#mustServe();
    const offered = tryClusterState(utf8Decode(body));
    if (offered !== undefined) await copy?.adopt(offered);
    return jsonOf(copy?.state);
  }

  /** The number of other nodes this one is connected to. */
  get peersUp(): number {
    return [...this.#byId.values()].filter(({ state }) => state === 'up').length;
  }

  /** The ids of all nodes, including this one, in ascending order. */
  get ids(): readonly number[] {
    return [...new Set([this.nodeId, ...this.#byId.keys()])].sort((a, b) => a - b);
  }

  get hasOthers(): boolean {
    return this.#byId.size > 0;
  }

  /** Closes all channels; calls in progress fail. */
  async close(): Promise<void> {
    await this.#server?.close();
    await this.#peers.close();
  }

  #connect(id: number, address: string): void {
    const peer = this.#peers.peer(address, { nodeId: id });
    peer.onChange((state) => {
      if (state !== 'down') return;
      this.transport.peerDown(id);
      this.service?.shard?.peerDown?.(id);
    });
    this.#byId.set(id, peer);
  }

  #channelOptions(): {
    env: Env;
    identity: { nodeId: number; clusterId: string; role: string };
    handlers: ChannelHandlers;
  } {
    const { env, clusterId, nodeId, role = 'node' } = this.#options;
    const { handlers: raft } = this.transport;
    const shards = shardHandlers(() => this.#shardService());
    const handlers: ChannelHandlers = {
      ...raft,
      call: {
        status: () => jsonOf(this.service?.status()),
        routes: async () => jsonOf(await this.#mustServe().routes?.()),
        logins: async () => jsonOf(await this.loginsAt(nodeId)),
        state: (body) => this.#takeState(body),
        members: (body, context) => this.#mustServe().changeMembers(body, context),
        ...shards.call,
      },
      stream: { ...raft.stream, ...shards.stream },
      duplex: {
        request: (head, chunks, context) => this.#mustServe().take(head, chunks, context),
      },
    };
    return { env, identity: { nodeId, clusterId, role }, handlers };
  }

  #mustPeer(node: number): Peer {
    const peer = this.#byId.get(node);
    if (peer !== undefined) return peer;
    throw themisError('CONNECTION_FAILED', {
      message: `node ${node} is not among cluster.peers of node ${this.nodeId}`,
      details: { sent: false },
    });
  }

  #shardService(): ShardService {
    const { shard } = this.#mustServe();
    if (shard !== undefined) return shard;
    throw themisError('NOT_IMPLEMENTED', {
      message: `node ${this.nodeId} does nothing for others with single shards`,
    });
  }

  #mustServe(): NodeService {
    if (this.service !== undefined) return this.service;
    throw themisError('NOT_LEADER', {
      message: `node ${this.nodeId} has just started`,
      details: { leader: null },
    });
  }
}

function jsonOf(value: unknown): Uint8Array {
  return utf8Encode(JSON.stringify(value ?? null));
}
