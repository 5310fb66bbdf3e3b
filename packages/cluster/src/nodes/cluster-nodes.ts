import { emptyBytes, utf8Decode, utf8Encode, type Env, type Network } from '@themisdb/base';
import {
  Peers,
  serveChannels,
  type CallContext,
  type CallOptions,
  type ChannelHandlers,
  type ChannelServer,
  type DuplexResponse,
  type Peer,
} from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from '../state/cluster-state.ts';
import type { StateCopy } from '../state/state-copy.ts';
import type { NodeAddress } from '../state/node-address.ts';
import type { NodeLimits } from '../state/node-limits.ts';
import type { ClockReading, ClusterClock } from '../time/cluster-clock.ts';
import { ChannelTransport } from './raft-transport.ts';
import {
  shardCall,
  shardHandlers,
  shardStream,
  toShard,
  type ShardService,
} from './shard-calls.ts';

export interface ClusterNodesOptions {
  readonly env: Env;
  readonly network: Network;
  readonly clusterId: string;
  readonly nodeId: number;
  /** A router forwards requests unchanged from its clients. Default `node`. */
  readonly role?: 'node' | 'router' | undefined;
  /** `host:port` on which this node listens for other nodes; undefined for a single node. */
  readonly listen: string | undefined;
  /** All nodes; the list may include this one. */
  readonly nodes: readonly NodeAddress[];
  /** Returns the limits in a node's certificate, if the node has presented one. */
  readonly limitsOf?: ((id: number) => NodeLimits | undefined) | undefined;
  /** Called when a handler throws anything but a ThemisError. */
  readonly onBug: (error: unknown) => void;
}

type UsedLogins = readonly (readonly [id: string, usedMs: number])[];

/** The operations that this node serves to its peers once its storage is open. */
export interface NodeService {
  /** Handles a request that another node forwarded. */
  take(
    head: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
    context: CallContext,
  ): Promise<DuplexResponse>;
  /** The status of this node, as a JSON value. */
  status(): unknown;
  /** Changes the members of one shard that this node leads; see `members/change-members.ts`. */
  changeMembers(body: Uint8Array, context: CallContext): Promise<Uint8Array>;
  /** The routing information for routers, as a JSON value. */
  routes?(): Promise<unknown>;
  /** The logins that were recently used on this node. */
  logins?(): UsedLogins;
  /** This node's copy of the cluster state, in a sharded cluster. */
  readonly copy?: StateCopy | undefined;
  /** Handles `callShard` and `streamShard`. If absent, both are rejected with NOT_IMPLEMENTED. */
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
  /** Set once the node has read its clock file. Until then peers get its wall clock alone. */
  clock: Pick<ClusterClock, 'read' | 'confirm'> | undefined;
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
    const { env, network, nodeId, nodes, onBug } = options;
    this.#options = options;
    this.nodeId = nodeId;
    this.transport = new ChannelTransport({ log: env.log, peerOf: (id) => this.#byId.get(id) });
    this.#peers = new Peers({ ...this.#channelOptions(), network, onBug: onBug });
    this.setNodes(nodes);
  }

  /**
   * Listens for other nodes and starts connecting to them. @throws CONFIG_INVALID if the port is in use.
   */
  static async open(options: ClusterNodesOptions): Promise<ClusterNodes> {
    const nodes = new ClusterNodes(options);
    const { network, listen, onBug } = options;
    if (listen === undefined) return nodes;
    try {
      nodes.#server = await serveChannels(listen, {
        ...nodes.#channelOptions(),
        network,
        onBug: onBug,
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

  /**
   * Replaces the nodes registered by the manager. The configuration takes precedence for nodes that it
   * lists.
   */
  setRegistered(nodes: readonly NodeAddress[]): void {
    this.#registered = nodes;
    this.#reconnect();
  }

  /** Connects to an additional node for the duration of `work`. */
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
   * Calls another node's replica of a shard.
   * @throws The remote service's error, or CONNECTION_FAILED, whose `details.sent` is false if the call
   * certainly did not reach the node.
   */
  async callShard(
    node: number,
    shard: number,
    body: Uint8Array,
    options?: CallOptions,
  ): Promise<Uint8Array> {
    return this.#mustPeer(node).call(shardCall, toShard(shard, body), options);
  }

  /** Like `callShard`, with a streamed response. Leaving the loop early cancels the remote work. */
  async *streamShard(
    node: number,
    shard: number,
    body: Uint8Array,
    options?: CallOptions,
  ): AsyncGenerator<Uint8Array> {
    yield* this.#mustPeer(node).stream(shardStream, toShard(shard, body), options);
  }

  /** Asks another node to change the membership of a shard that it leads. */
  async changeMembers(node: number, body: Uint8Array, deadlineMs: number): Promise<void> {
    await this.#mustPeer(node).call('members', body, { deadlineMs });
  }

  /** Sends a cluster state to another node, and resolves with the state that the node holds afterwards. */
  async exchangeState(
    node: number,
    state: ClusterState | undefined,
  ): Promise<ClusterState | undefined> {
    const options = { deadlineMs: exchangeMsMax };
    return tryClusterState(
      utf8Decode(await this.#mustPeer(node).call('state', jsonOf(state), options)),
    );
  }

  /** Reads the clocks of any node. With `confirm`, it first ends its hold on retention. */
  async clockAt(
    node: number,
    options: CallOptions & { readonly confirm?: boolean },
  ): Promise<ClockReading> {
    const { confirm = false, ...call } = options;
    if (node === this.nodeId) return this.#readClock(confirm);
    const body = await this.#mustPeer(node).call('clock', Uint8Array.of(confirm ? 1 : 0), call);
    const reading = JSON.parse(utf8Decode(body)) as ClockReading;
    if (Number.isFinite(reading.wallMs)) return reading;
    throw themisError('PROTOCOL_ERROR', { message: `node ${node} sent no time` });
  }

  async #readClock(confirm: boolean): Promise<ClockReading> {
    if (confirm) {
      this.#mustServe();
      await this.clock?.confirm();
    }
    const wallMs = this.#options.env.clock.nowMs();
    return this.clock?.read() ?? { wallMs, clusterMs: wallMs, holdRemainingMs: 0 };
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
        clock: async (body) => jsonOf(await this.#readClock(body[0] === 1)),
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
      message: `node ${this.nodeId} does not serve shard calls`,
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
