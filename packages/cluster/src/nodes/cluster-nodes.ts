import {
  emptyBytes,
  hasCode,
  utf8Decode,
  utf8Encode,
  type Env,
  type Network,
} from '@themisdb/base';
import {
  Peers,
  serveChannels,
  type CallContext,
  type CallOptions,
  type ChannelHandlers,
  type ChannelLimits,
  type ChannelServer,
  type DuplexResponse,
  type Peer,
  type PeerIdentity,
} from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import { memberRefused } from '../state/errors.ts';
import type { NodeAddress } from '../state/node-address.ts';
import type { NodeLimits } from '../state/node-limits.ts';
import type { ClockReading, ClusterClock } from '../time/cluster-clock.ts';
import { admitting, type LostNode } from './admission.ts';
import { Bootstrap } from './bootstrap.ts';
import {
  isIdentityRecord,
  isUuid,
  type ClusterIdentity,
  type IdentityRecord,
} from './cluster-identity.ts';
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
  readonly identity: ClusterIdentity;
  /** Whether an empty node waits to be added to a cluster, instead of forming one. */
  readonly joins?: boolean | undefined;
  readonly nodeId: number;
  /** In a session process, whose `nodeId` is known only within its node: the id of that node. */
  readonly ownerId?: number | undefined;
  /** A `router` holds no data, and only forwards its clients' requests unchanged. Default `node`. */
  readonly role?: 'node' | 'router' | undefined;
  /** `host:port` on which this node listens for other nodes; undefined for a single node. */
  readonly listen: string | undefined;
  /** All nodes; the list may include this one. */
  readonly nodes: readonly NodeAddress[];
  readonly channelLimits?: Partial<ChannelLimits> | undefined;
  /** In a secured cluster: returns the limits in a node's certificate, if the node has presented one. */
  readonly limitsOf?: ((id: number) => NodeLimits | undefined) | undefined;
  /** Called when a handler throws anything but a ThemisError. */
  readonly onBug: (error: unknown) => void;
}

type UsedLogins = readonly (readonly [id: string, usedMs: number])[];

/** The members of the cluster according to one node's replica of shard 1. */
export interface PeerList {
  /** The index up to which that replica has applied its log. */
  readonly index: number;
  readonly members: readonly NodeAddress[];
}

/** What the manager already knows when it asks a node for its status. */
export interface StatusRequest {
  /** The `shards_version` of the last response. If it is unchanged, the response omits the shards. */
  readonly shardsVersion?: string | undefined;
  /** The node waits briefly until it has applied this version of the cluster state. */
  readonly stateVersion?: number | undefined;
}

/** The operations that this node serves to its peers once its storage is open. */
export interface NodeService {
  /** Handles a request that another node forwarded. */
  take(
    head: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
    context: CallContext,
  ): Promise<DuplexResponse>;
  /** The status of this node, as a JSON value. */
  status(knownShardsVersion?: string): unknown;
  awaitState(version: number): Promise<void>;
  leads(shard: number): boolean;
  /** Advances the copy of an in-place split; see `manager/split-nodes.ts`. */
  copyForSplit(request: unknown, from: number): Promise<unknown>;
  peers(): PeerList;
  /** Called when the connection to a node breaks. */
  peerDown(node: number): void;
  /** Changes the members of one shard that this node leads; see `members/change-members.ts`. */
  changeMembers(body: Uint8Array, context: CallContext): Promise<Uint8Array>;
  /** The routing information for routers, as a JSON value. */
  routes?(): Promise<unknown>;
  /** The logins that were recently used on this node. */
  logins?(): UsedLogins;
  /** Returns a report for operators, such as sizes or statement statistics. Both values are JSON. */
  report?(request: unknown): Promise<unknown>;
  /** Runs an SQL statement that another node has forwarded. */
  statement?(
    request: unknown,
    from: { readonly node: number; readonly signal: AbortSignal },
  ): Promise<unknown>;
  /** Handles `callShard` and `streamShard`. If absent, both are rejected with NOT_IMPLEMENTED. */
  readonly shard?: ShardService | undefined;
}

const loginsMsMax = 10_000;
const copyMsMax = 30_000;
const hintMsMax = 1000;
/**
 * The operations that reveal data or act on behalf of a user. A node that is not a member refuses them,
 * because it cannot tell which callers are authorized.
 */
const forMembersOnly: ReadonlySet<string> = new Set([
  'request',
  'logins',
  'report',
  'snapshot',
  'split',
  'statement',
  shardCall,
  shardStream,
]);

/** The operations for which the two nodes need not have an identity yet. None of them carries data. */
const beforeIdentity: ReadonlySet<string> = new Set([
  'identity',
  'introduce',
  'status',
  'peers',
  'clock',
]);

/**
 * The channels between this node and the others, and the addresses of all nodes. Raft messages are
 * accepted as soon as both nodes have the same `ClusterIdentity`, forwarded requests once `service` is set.
 *
 * A valid certificate alone does not grant access. Only admitted nodes are served: the members of shard 1
 * according to the local replica and, while that replica is out of date, the nodes that another member has
 * reported (see `PeerLookup`). A node that is waiting to join or was removed does not know the members. It
 * admits the nodes in its `cluster.peers` or its last cluster state, and the members that those report, but
 * serves no data even to them. Other nodes get only its status. It believes the introduction of an unknown
 * node only in a cluster without certificates.
 */
export class ClusterNodes {
  readonly nodeId: number;
  readonly transport: ChannelTransport;
  /** Increases whenever the address or URL of a node may have changed. */
  addressesVersion = 0;
  /** Serves the requests of other nodes. Set once this node's storage is open. */
  service: NodeService | undefined;
  /**
   * Set once the node has read its clock file. Until then, the node reports only its wall clock to
   * peers.
   */
  clock: Pick<ClusterClock, 'read' | 'confirm'> | undefined;
  readonly #options: ClusterNodesOptions;
  readonly #peers: Peers;
  readonly #byId = new Map<number, Peer>();
  #addresses = new Map<number, NodeAddress>();
  #configured: readonly NodeAddress[] = [];
  #registered: readonly NodeAddress[] = [];
  #hinted: readonly NodeAddress[] = [];
  /** All processes of this node, if it has several. */
  #processes: readonly NodeAddress[] = [];
  /** The nodes that another member has reported, and that are therefore treated as admitted. */
  #vouchedFor: ReadonlySet<number> = new Set();
  /** The ids of the cluster's members. Undefined while this node is not known to be one of them. */
  #members: ReadonlySet<number> | undefined;
  /** Whether the local replica of shard 1 says that this node is not a member. */
  #isOutside = false;
  /** See `setLost`. */
  #lost: ReadonlyMap<number, LostNode> = new Map();
  #lastRefused: number | undefined;
  readonly #onTrial = new Set<NodeAddress>();
  /** The nodes whose last connection was refused, because they belong to another cluster. */
  readonly #foreign = new Set<number>();
  #bootstrap: Bootstrap | undefined;
  #isClosed = false;
  #ownUrl: string | undefined;
  #listener: { readonly address: string; readonly server: ChannelServer } | undefined;

  private constructor(options: ClusterNodesOptions) {
    const { env, network, nodeId, nodes, onBug } = options;
    this.#options = options;
    this.nodeId = nodeId;
    this.transport = new ChannelTransport({ log: env.log, peerOf: (id) => this.peerOf(id) });
    this.#peers = new Peers({ ...this.#channelOptions(), network, onBug: onBug });
    this.setNodes(nodes);
  }

  /**
   * Listens for other nodes and starts connecting to them.
   * @throws CONFIG_INVALID if the port is in use.
   */
  static async open(options: ClusterNodesOptions): Promise<ClusterNodes> {
    const nodes = new ClusterNodes(options);
    const { listen } = options;
    if (listen === undefined) return nodes;
    try {
      await nodes.listenAt(listen);
    } catch (error) {
      await nodes.close();
      throw themisError('CONFIG_INVALID', {
        message: `cannot listen on cluster.listen ${listen}: ${String(error)}`,
        cause: error,
      });
    }
    return nodes;
  }

  /**
   * Accepts connections from other nodes at `address` (`host:port`), and no longer at the previous address.
   * @throws The network's error if the port cannot be opened. The previous address then stays in use.
   */
  async listenAt(address: string): Promise<void> {
    const { network, onBug } = this.#options;
    const previous = this.#listener;
    if (previous?.address === address) return;
    const server = await serveChannels(address, { ...this.#channelOptions(), network, onBug });
    this.#listener = { address, server };
    await previous?.server.close();
  }

  /** The identity of this node's cluster, if it has one yet. */
  get clusterUuid(): string | undefined {
    return this.#options.identity.uuid;
  }

  /** Why another node is refused although it responds. */
  refusalOf(node: number): string | undefined {
    if (!this.#foreign.has(node)) return undefined;
    return `node ${node} has the data folder of another cluster than node ${this.nodeId}`;
  }

  /** Why this node, which is one of the initial members, has not formed a cluster with the others. */
  get bootstrapProblem(): string | undefined {
    return this.#bootstrap?.problem;
  }

  /** Whether this node still has to form a cluster, or to be added to one. */
  get lacksIdentity(): boolean {
    return this.clusterUuid === undefined;
  }

  /**
   * Saves the identity, and starts to form a cluster with the configured nodes if this node is new. A node without
   * peers has done so when this resolves. The caller must hold the folder's lock.
   */
  async bootstrap(): Promise<void> {
    const { env, identity, joins = false, nodeId } = this.#options;
    const peers = this.#configured.map(({ id }) => id).filter((id) => id !== nodeId);
    if (!joins && peers.length === 0) await identity.found([]);
    await identity.save();
    if (joins || identity.uuid !== undefined) return;
    this.#bootstrap = new Bootstrap({
      env,
      identity,
      nodeId,
      peers,
      ask: async (node) => {
        const record = await this.#ask(node, 'identity');
        return isIdentityRecord(record) ? record : undefined;
      },
      onFormed: () => this.#identityAdopted(),
    });
  }

  /** See `Bootstrap.formWithout`. */
  async formWithout(absent: readonly number[]): Promise<void> {
    if (!this.lacksIdentity)
      throw memberRefused(`node ${this.nodeId} already belongs to the cluster ${this.clusterUuid}`);
    if (this.#bootstrap === undefined)
      throw memberRefused(`node ${this.nodeId} has cluster.join: add it with themisdb node add`);
    await this.#bootstrap.formWithout(absent);
  }

  /** Makes a router refuse the nodes of all other clusters from now on. */
  async stayWith(uuid: string): Promise<void> {
    if (!(await this.#options.identity.adopt(uuid))) return;
    for (const peer of this.#byId.values())
      if ((peer.channel?.peer.clusterUuid ?? uuid) !== uuid) peer.disconnect(0);
  }

  /** Opens this node's channels again, because its peers know it by the hello that it has sent on them. */
  #identityAdopted(): void {
    if (this.#isClosed) return;
    this.#options.env.log.write('info', 'this node belongs to a cluster now', {
      uuid: this.clusterUuid,
    });
    for (const { address } of this.#byId.values()) void this.#peers.remove(address);
    this.#byId.clear();
    this.#reconnect();
  }

  #ownRecord(): IdentityRecord | undefined {
    const { identity, joins = false } = this.#options;
    return joins && this.lacksIdentity ? undefined : identity.record;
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
    if (this.#vouchedFor.size === 0)
      this.#hinted = this.#hinted.filter(({ id }) => nodes.every((node) => node.id !== id));
    this.#reconnect();
  }

  /** Connects to the other processes of this node. They are served like members, but are not counted as nodes. */
  setProcesses(processes: readonly NodeAddress[]): void {
    this.#processes = processes;
    this.#reconnect();
  }

  #isProcess(id: number): boolean {
    return this.#processes.some((process) => process.id === id);
  }

  /** Sets the members of the cluster, or undefined if this node is not one of them. */
  setMembers(ids: readonly number[] | undefined): void {
    const wasOutside = this.#isOutside;
    this.#members = ids && new Set(ids);
    this.#isOutside = ids === undefined;
    if (wasOutside && !this.#isOutside) this.dropHints();
  }

  /**
   * Connects to the nodes that another member has reported, and serves them until `dropHints` is called.
   * The hints are not persisted.
   */
  setHints(nodes: readonly NodeAddress[]): void {
    this.#hinted = nodes;
    this.#vouchedFor = new Set(nodes.map(({ id }) => id));
    this.#reconnect();
  }

  /** Discards the hints, but keeps a hinted address if it is the only one known for a member. */
  dropHints(): void {
    if (this.#vouchedFor.size === 0) return;
    const known = new Set([...this.#registered, ...this.#configured].map(({ id }) => id));
    this.#hinted = this.#hinted.filter(
      ({ id }) => this.#members?.has(id) === true && !known.has(id),
    );
    this.#vouchedFor = new Set();
    this.#reconnect();
  }

  /** Shuts out the nodes that an operator has declared lost, although they are still members. Nothing is sent to them. */
  setLost(nodes: ReadonlyMap<number, LostNode>): void {
    this.#lost = nodes;
  }

  #isShutOut(id: number): boolean {
    return this.#lost.get(id)?.isRemoved === false;
  }

  isAdmitted(id: number): boolean {
    if (this.#isShutOut(id)) return false;
    if (this.#isProcess(id)) return true;
    return (this.#members ?? this.#addresses).has(id) || this.#vouchedFor.has(id);
  }

  /** Connects to an additional node for the duration of `work`. */
  async withTemporaryPeer(node: NodeAddress, work: () => Promise<void>): Promise<void> {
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
    for (const node of [
      ...this.#registered,
      ...this.#hinted,
      ...this.#onTrial,
      ...this.#configured,
    ])
      all.set(node.id, { ...all.get(node.id), ...node });
    this.#addresses = all;
    this.addressesVersion++;
    const nodes = [...all.values(), ...this.#processes];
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
    this.addressesVersion++;
  }

  regionOf(id: number): string | undefined {
    return this.#addresses.get(id)?.region;
  }

  urlOf(id: number): string | undefined {
    return this.#addresses.get(id)?.url ?? (id === this.nodeId ? this.#ownUrl : undefined);
  }

  /**
   * Returns a node's address. The result is undefined for an unknown node, and for this node if it does
   * not listen for peers.
   */
  addressOf(id: number): NodeAddress | undefined {
    const { listen: address } = this.#options;
    const url = this.urlOf(id);
    const known = this.#addresses.get(id) ?? (address && url ? { id, address, url } : undefined);
    const { datacenter } = this.limitsOf(id);
    return known === undefined || datacenter === undefined ? known : { ...known, datacenter };
  }

  readonly limitsOf = (id: number): NodeLimits => this.#options.limitsOf?.(id) ?? {};

  peerOf(id: number): Peer | undefined {
    return this.#isShutOut(id) ? undefined : this.#byId.get(id);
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
    return await this.#mustPeer(node).call(shardCall, toShard(shard, body), options);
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

  /**
   * Sends the members' addresses to a node that is waiting to join, so that it can receive shard 1.
   * @throws MEMBER_CHANGE_REFUSED if the node already holds a separate database, or cannot verify that this
   * node is a member.
   */
  async introduce(node: number, members: readonly NodeAddress[]): Promise<void> {
    try {
      await this.#ask(node, 'introduce', members);
    } catch (error) {
      throw this.#foreign.has(node) ? ownDatabase(node) : error;
    }
  }

  /** Calls `NodeService.copyForSplit` on another node. */
  async copyForSplitAt<Response>(node: number, request: unknown): Promise<Response> {
    const options = { deadlineMs: copyMsMax };
    return parsed(await this.#mustPeer(node).call('split', jsonOf(request), options));
  }

  peersAt(node: number): Promise<PeerList> {
    return this.#ask(node, 'peers');
  }

  /** Asks another node which of the given shards it leads. */
  shardsLedBy(node: number, shards: readonly number[]): Promise<readonly number[]> {
    return this.#ask(node, 'leads', shards);
  }

  async #ask<Response>(node: number, operation: string, request?: unknown): Promise<Response> {
    return parsed(
      await this.#mustPeer(node).call(operation, jsonOf(request), { deadlineMs: hintMsMax }),
    );
  }

  /**
   * Reads the clocks of this node or another one. If `confirm` is set, that node first accepts the current
   * time as correct, so that data expires by it again; see `RetentionHold`.
   */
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
      deadlineMs: loginsMsMax,
    });
    return JSON.parse(utf8Decode(body)) as UsedLogins;
  }

  /** Asks another node for a report; see `NodeService.report`. */
  async reportAt(node: number, request: unknown, deadlineMs: number): Promise<unknown> {
    return parsed(await this.#mustPeer(node).call('report', jsonOf(request), { deadlineMs }));
  }

  /** Like `reportAt`, for a process of this node. It waits for one that is paused, and returns undefined for one that does not run. */
  async reportAtProcess(process: number, request: unknown): Promise<unknown> {
    const peer = this.#mustPeer(process);
    // The process may have been replaced since the last attempt.
    peer.connectNow();
    try {
      return parsed(await peer.call('report', jsonOf(request)));
    } catch (error) {
      if (hasCode(error, 'CONNECTION_FAILED', 'NOT_LEADER')) return undefined;
      throw error;
    }
  }

  /** Has another node run an SQL statement, without a time limit. */
  async statementAt(node: number, request: unknown, signal: AbortSignal): Promise<unknown> {
    return parsed(await this.#mustPeer(node).call('statement', jsonOf(request), { signal }));
  }

  async #takeIntroduction(body: Uint8Array, { peer }: CallContext): Promise<Uint8Array> {
    // A joining node that has lost a snapshot during its installation cannot start without the addresses.
    if (this.hasOthers || this.isSecured) this.#mustServe();
    if (this.#members === undefined) {
      if (!this.isSecured || this.isAdmitted(peer.nodeId)) this.setHints(parsed(body));
      else this.#mustKnowMember(peer.nodeId);
    } else if (this.#members.size === 1 && !this.isAdmitted(peer.nodeId))
      throw ownDatabase(this.nodeId);
    if (this.lacksIdentity) await this.#joinClusterOf(peer);
    return jsonOf(undefined);
  }

  /** Takes the identity of the manager that is adding this node. */
  async #joinClusterOf({ nodeId, clusterUuid: uuid }: PeerIdentity): Promise<void> {
    const { identity, joins = false } = this.#options;
    if (!joins)
      throw memberRefused(
        `node ${this.nodeId} is waiting to form a new cluster: start it with cluster.join`,
      );
    // With certificates, the manager must be a known node, or belong to the cluster of one.
    const isTrusted =
      !this.isSecured ||
      this.isAdmitted(nodeId) ||
      [...this.#byId.values()].some(({ channel }) => channel?.peer.clusterUuid === uuid);
    if (!isUuid(uuid) || !isTrusted || identity.record === undefined)
      throw themisError('CONNECTION_FAILED', {
        message: `node ${this.nodeId} cannot verify the cluster of node ${nodeId} yet`,
      });
    if (await identity.adopt(uuid)) this.#identityAdopted();
  }

  /** An unknown manager is admitted once a known node has named it, so this node must be able to ask one. */
  #mustKnowMember(manager: number): void {
    if (this.peersUp > 0) return;
    const message = `node ${this.nodeId} cannot verify that node ${manager} is a member: list a running member in cluster.peers of node ${this.nodeId}, and try again`;
    // The manager retries after CONNECTION_FAILED, because this node may still be connecting.
    throw this.hasOthers ? themisError('CONNECTION_FAILED', { message }) : memberRefused(message);
  }

  async #status(body: Uint8Array): Promise<Uint8Array> {
    const { shardsVersion, stateVersion }: StatusRequest = body.length === 0 ? {} : parsed(body);
    if (stateVersion !== undefined) await this.service?.awaitState(stateVersion);
    return jsonOf(this.service?.status(shardsVersion));
  }

  /** Checks every call, because a channel stays open when this node gets its identity. */
  #sharesIdentity({ role, clusterUuid: theirs }: PeerIdentity, operation: string): boolean {
    const own = this.clusterUuid;
    if (own !== undefined && theirs !== undefined) return own === theirs;
    return role === 'router' || beforeIdentity.has(operation);
  }

  #mayCall(peer: PeerIdentity, operation: string): boolean {
    const { env, limitsOf } = this.#options;
    const { nodeId, role, capabilities } = peer;
    if (!this.#sharesIdentity(peer, operation)) return false;
    if (role === 'node' && this.#isShutOut(nodeId)) return false;
    if (role === 'router') {
      // In a secured cluster, a peer proves that it is a router by the capabilities in its certificate.
      const isProven = limitsOf === undefined || capabilities !== undefined;
      if (isProven && (operation === 'routes' || operation === 'request')) return true;
    } else if (role === 'node') {
      if (this.#isOutside && forMembersOnly.has(operation)) return false;
      if (this.isAdmitted(nodeId) || operation === 'introduce' || operation === 'identity')
        return true;
      // The manager asks a new node for its status before that node can learn who the manager is.
      if (operation === 'status' && this.#isOutside) return true;
      // An evicted node may still ask for the member list, because it must find the current manager to
      // rejoin.
      if (operation === 'peers' && this.#addresses.has(nodeId)) return true;
    }
    if (nodeId !== this.#lastRefused && operation === 'request')
      env.log.write('warn', 'refused a request from a node that is not a member', {
        node: (this.#lastRefused = nodeId),
      });
    return false;
  }

  /** The number of other nodes this one is connected to. */
  get peersUp(): number {
    return this.#others.filter((id) => this.#byId.get(id)!.state === 'up').length;
  }

  /** The ids of all nodes, including this one, in ascending order. */
  get ids(): readonly number[] {
    return [this.ownerId, ...this.#others].sort((a, b) => a - b);
  }

  /** The id under which clients know this node. It differs from `nodeId` only in a session process. */
  get ownerId(): number {
    return this.#options.ownerId ?? this.nodeId;
  }

  /** The ids of all processes of this node. */
  get processIds(): readonly number[] {
    return this.hasProcesses ? this.#processes.map(({ id }) => id) : [this.nodeId];
  }

  get #others(): number[] {
    return [...this.#byId.keys()].filter((id) => !this.#isProcess(id));
  }

  /** Like `ids`, but without the nodes that are only listed in the configuration, such as a replaced one. */
  get memberIds(): readonly number[] {
    return this.ids.filter((id) => id === this.nodeId || this.isAdmitted(id));
  }

  /** Like `memberIds`, together with the session processes of this node: all that can have clients. */
  get servingIds(): readonly number[] {
    return this.hasProcesses ? this.processIds : this.memberIds;
  }

  /** Whether this node has session processes. */
  get hasProcesses(): boolean {
    return this.#processes.length > 0;
  }

  /** Whether nodes prove their identity with certificates. */
  get isSecured(): boolean {
    return this.#options.limitsOf !== undefined;
  }

  get hasOthers(): boolean {
    return this.#byId.size > 0 && !this.hasProcesses;
  }

  /** Whether neither the configuration nor another node depends on this node's peer address. */
  get canChangeAddress(): boolean {
    return this.#options.listen === undefined && !this.hasOthers;
  }

  /** Closes all channels; calls in progress fail. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#bootstrap?.close();
    await this.#listener?.server.close();
    await this.#peers.close();
  }

  #connect(id: number, address: string): void {
    const peer = this.#peers.peer(address, { nodeId: id });
    this.#foreign.delete(id);
    peer.onChange((state, error) => {
      if (error?.details['reason'] === 'wrong-identity') this.#foreign.add(id);
      else if (state !== 'connecting') this.#foreign.delete(id);
      if (state !== 'down') return;
      this.transport.peerDown(id);
      this.service?.peerDown(id);
      this.service?.shard?.peerDown?.(id);
    });
    this.#byId.set(id, peer);
  }

  #channelOptions(): {
    env: Env;
    identity: PeerIdentity;
    handlers: ChannelHandlers;
    limits: Partial<ChannelLimits>;
  } {
    const { env, clusterId, identity, nodeId, role = 'node' } = this.#options;
    const { handlers: raft } = this.transport;
    const shards = shardHandlers(() => this.#shardService());
    const handlers: ChannelHandlers = {
      ...raft,
      call: {
        status: (body) => this.#status(body),
        identity: () => jsonOf(this.#ownRecord()),
        routes: async () => jsonOf(await this.#mustServe().routes?.()),
        clock: async (body) => jsonOf(await this.#readClock(body[0] === 1)),
        logins: async () => jsonOf(await this.loginsAt(nodeId)),
        report: async (body) => jsonOf(await this.#mustServe().report?.(parsed(body))),
        statement: async (body, { peer, signal }) =>
          jsonOf(await this.#mustServe().statement?.(parsed(body), { node: peer.nodeId, signal })),
        introduce: (body, context) => this.#takeIntroduction(body, context),
        peers: () => jsonOf(this.#mustServe().peers()),
        leads: (body) =>
          jsonOf(parsed<number[]>(body).filter((shard) => this.#mustServe().leads(shard))),
        members: (body, context) => this.#mustServe().changeMembers(body, context),
        split: async (body, { peer }) =>
          jsonOf(await this.#mustServe().copyForSplit(parsed(body), peer.nodeId)),
        ...shards.call,
      },
      stream: { ...raft.stream, ...shards.stream },
      duplex: {
        request: (head, chunks, context) => this.#mustServe().take(head, chunks, context),
      },
    };
    return {
      limits: this.#options.channelLimits ?? {},
      env,
      identity: {
        nodeId,
        clusterId,
        role,
        get clusterUuid() {
          return identity.uuid;
        },
      },
      handlers: admitting(
        handlers,
        (peer, operation) => this.#mayCall(peer, operation),
        (id) => this.#lost.get(id),
      ),
    };
  }

  #mustPeer(node: number): Peer {
    const peer = this.peerOf(node);
    if (peer !== undefined) return peer;
    throw themisError('CONNECTION_FAILED', {
      message: this.#isShutOut(node)
        ? `node ${node} was declared lost, and must be removed before it is added again`
        : `node ${node} is not among cluster.peers of node ${this.nodeId}`,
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

function ownDatabase(node: number): Error {
  return memberRefused(
    `node ${node} is a database of its own: start it in an empty folder, with cluster.join`,
  );
}

function parsed<Value>(body: Uint8Array): Value {
  try {
    return JSON.parse(utf8Decode(body)) as Value;
  } catch {
    throw themisError('PROTOCOL_ERROR', { message: 'a message between nodes is not valid JSON' });
  }
}

function jsonOf(value: unknown): Uint8Array {
  return utf8Encode(JSON.stringify(value ?? null));
}
