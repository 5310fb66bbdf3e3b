import { assert, hasCode, type Env } from '@themisdb/base';
import type { MetadataStore } from '@themisdb/metadata';
import { themisError, type DiskSpace } from '@themisdb/protocol';
import type { MemberChange, Replica } from '@themisdb/replication';
import { catalogShardId } from '@themisdb/sharding';
import { EmbeddedMetadata } from './directory/embedded-metadata.ts';
import { LeaderLookup } from './directory/leader-lookup.ts';
import { LogFollower } from './directory/log-follower.ts';
import { PeerLookup } from './directory/peer-lookup.ts';
import { LeaderSpread } from './leadership/leader-spread.ts';
import type { Leadership } from './leadership/leadership.ts';
import type { WaitOptions } from './manager/context.ts';
import { Manager, type ManagerOptions } from './manager/manager.ts';
import { handleMemberChange } from './members/change-members.ts';
import type { ClusterNodes, NodeService } from './nodes/cluster-nodes.ts';
import { isOutOfSpace, statusOfNode, type Readiness } from './nodes/topology.ts';
import { OwnedIds } from './requests/owned-ids.ts';
import { RequestRouter } from './requests/request-router.ts';
import { membersOf, type ShardDirectory } from './state/shard-directory.ts';
import { handleCopyCall } from './manager/split-nodes.ts';
import { ruleOfShard } from './state/cluster-state.ts';

export interface ClusterOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  readonly nodes: ClusterNodes;
  /** The leadership of each shard, by shard number. */
  readonly shards: ReadonlyMap<number, Leadership>;
  /**
   * Four random characters, generated at every start, that distinguish this process from earlier ones on the
   * same node.
   */
  readonly run: string;
  readonly leaderWaitMs: number;
  /** Whether the node was started to join an existing cluster. Such a node does not know the shards yet. */
  readonly joins?: boolean | undefined;
  /** What the node is waiting for while its disk is stalled, and the time that the disk needs for a durable write. */
  readonly disk: { readonly stall: string | undefined; readonly syncMs: number | undefined };
}

/** A stopping node waits this long for the index builds that its shards are staging. */
const stagedWorkMsMax = 15_000;
const stagedWorkPollMs = 50;

/**
 * One node's view of the cluster: the other nodes, the current leaders, and the routing of requests. A
 * single node is a cluster of one and runs the same code.
 */
export class Cluster {
  readonly nodes: ClusterNodes;
  /** The leadership of each shard, by shard number. */
  readonly shards: ReadonlyMap<number, Leadership>;
  /** The leadership of shard 1. */
  readonly leadership: Leadership;
  readonly ids: OwnedIds;
  readonly requests: RequestRouter;
  readonly leaderWaitMs: number;
  /** The metadata store in shard 1. */
  readonly embeddedMetadata: MetadataStore;
  readonly #env: ClusterOptions['env'];
  readonly #run: string;
  readonly #joins: boolean;
  readonly #disk: ClusterOptions['disk'];
  readonly #startedMs: number;
  readonly #peers: PeerLookup;
  readonly #leaders: LeaderLookup;
  #changes = 0;
  #manager: Manager | undefined;
  #ranges: ManagerOptions['ranges'] | undefined;
  #guard: ManagerOptions['guard'];
  #spread: LeaderSpread | undefined;
  #isOutOfSpace = (): boolean => false;
  #follower: LogFollower | undefined;
  #isDraining = false;
  #wasReady = false;

  constructor(options: ClusterOptions) {
    const { env, nodes, shards, run, leaderWaitMs } = options;
    this.#env = env;
    this.nodes = nodes;
    this.shards = shards;
    this.#startedMs = env.clock.monotonicMs();
    this.leadership = this.shards.get(catalogShardId)!;
    this.ids = new OwnedIds(nodes.nodeId, run);
    this.leaderWaitMs = leaderWaitMs;
    this.requests = new RequestRouter({
      clock: env.clock,
      shards,
      ids: this.ids,
      leaderWaitMs,
    });
    this.#run = run;
    this.#disk = options.disk;
    this.#joins = options.joins ?? false;
    this.embeddedMetadata = new EmbeddedMetadata(this.leadership);
    this.#peers = new PeerLookup({ env, nodes, leadership: this.leadership });
    this.#leaders = new LeaderLookup({ env, nodes });
    for (const shard of shards.keys()) this.track(shard);
  }

  /** Starts following the leader of a shard. Call it for each shard that is added to `shards` later. */
  track(shard: number): void {
    const leadership = this.shards.get(shard)!;
    this.#changes++;
    leadership.onChange(() => this.#changes++);
    if (shard !== catalogShardId) this.#leaders.track(shard, leadership);
  }

  /** Changes whenever the role, leader or members of any shard change, as seen by this node. */
  get shardsVersion(): string {
    return `${this.#run}${this.#changes}`;
  }

  /** The shard directory in this node's replica of shard 1. */
  get directory(): ShardDirectory {
    return this.#follower?.directory ?? {};
  }

  /** The handlers for cluster management RPCs from other nodes. */
  get service(): Pick<
    NodeService,
    'changeMembers' | 'copyForSplit' | 'awaitState' | 'leads' | 'peers' | 'peerDown'
  > {
    return {
      changeMembers: (body, context) =>
        handleMemberChange({ shards: this.shards, guard: this.#guard }, body, context),
      copyForSplit: (request, node) => {
        // Only the manager may start a copy, which takes disk space.
        if (node !== this.leadership.leader) throw this.leadership.notLeader();
        return handleCopyCall(this.#ranges, request);
      },
      awaitState: async (version) => this.#follower?.awaitState(version),
      leads: (shard) => this.shards.get(shard)?.isLeading === true,
      peers: () => this.#peers.peers,
      peerDown: (node) => this.#leaders.forget(node),
    };
  }

  /** This node's manager instance, or undefined if the database is not sharded. */
  get manager(): Manager | undefined {
    return this.#manager;
  }

  /** Starts the background services of a sharded database: the manager, the directory and leader balancing. */
  manageShards(
    options: Omit<ManagerOptions, 'env' | 'nodes' | 'shards' | 'follower'>,
    diskSpace: () => DiskSpace | undefined,
  ): void {
    const { nodes, shards } = this;
    const env = this.#env;
    this.#ranges = options.ranges;
    this.#guard = options.guard;
    this.#isOutOfSpace = () => isOutOfSpace(diskSpace());
    const onDirectory = (directory: ShardDirectory): void => {
      this.#leaders.follow(directory);
      this.#findNearReplicas(directory);
    };
    const follower = (this.#follower = new LogFollower({
      env,
      shards,
      copy: options.copy,
      onDirectory,
    }));
    this.#manager = new Manager({ ...options, env, nodes, shards, follower });
    this.#spread = new LeaderSpread({
      env,
      nodeId: nodes.nodeId,
      shards,
      everyMs: options.everyMs,
      version: () => `${this.shardsVersion} ${options.copy.state?.version}`,
      isAway(shard, node) {
        const rule = ruleOfShard(options.copy.state, shard);
        return rule !== undefined && nodes.regionOf(node) !== rule.home;
      },
      statusOf: (node) => statusOfNode(nodes, node),
      syncMs: () => this.#disk.syncMs,
      isOutOfSpace: this.#isOutOfSpace,
    });
  }

  #findNearReplicas(directory: ShardDirectory): void {
    const { nodes } = this;
    const region = nodes.regionOf(nodes.nodeId);
    if (region === undefined) return;
    const isNear = (id: number): boolean => id !== nodes.nodeId && nodes.regionOf(id) === region;
    for (const [shard, leadership] of this.shards) {
      const entry = directory[shard];
      leadership.nearReplica =
        entry === undefined || isNear(entry.leader) ? undefined : membersOf(entry).find(isNear);
    }
  }

  get replica(): Replica {
    return this.leadership.replica;
  }

  /** The URL at which clients reach the leader; undefined in a cluster of one node. */
  get leaderUrl(): string | undefined {
    const { leader } = this.leadership;
    return leader === undefined || !this.nodes.hasOthers ? undefined : this.nodes.urlOf(leader);
  }

  /**
   * Whether this node is ready to serve requests, and if not, why. A node is ready when:
   *
   * - its disk responds;
   * - it belongs to a cluster, has the catalog and knows which shards exist;
   * - it can reach the leader of at least one shard;
   * - each of its voting replicas that can reach a leader has caught up at least once since startup; and
   * - it has disk space for its replicas to follow their leaders, or is itself a leader.
   *
   * A shard without a leader affects all nodes equally, so it does not make any of them unready.
   */
  get readiness(): Readiness {
    if (this.#isDraining) return 'stopping';
    if (this.#disk.stall !== undefined) return 'stalled';
    if (this.nodes.lacksIdentity) return 'no-leader';
    // Ignore a shard that is still being added: no request reads it yet.
    const shards = [...this.shards.values()].slice(0, this.#ranges?.shardCount);
    const led = shards.filter((each) => this.reachesLeader(each));
    // Just after startup, a shard may have a leader from which this node has not heard yet.
    const isStarting =
      this.#env.clock.monotonicMs() - this.#startedMs < this.leaderWaitMs && !this.#wasReady;
    if (led.length === 0 || (isStarting && led.length < shards.length)) return 'no-leader';
    const knowsShards =
      !this.#joins || this.#manager === undefined || this.#manager.state !== undefined;
    const hasCaughtUp = led.every(
      (each) => each.hasCaughtUp || (!each.isVoter && each !== this.leadership),
    );
    const isMember = this.leadership.isMember && !this.isRemoved;
    if (!isMember || !knowsShards || !hasCaughtUp) return 'catching-up';
    const onlyFollows = (): boolean =>
      shards.some(({ isVoter }) => isVoter) && !shards.some(({ isLeading }) => isLeading);
    if (this.#isOutOfSpace() && onlyFollows()) return 'catching-up';
    this.#wasReady = true;
    return 'ok';
  }

  /** Why the node is not ready, if `readiness` alone does not tell. */
  get unreadyReason(): string | undefined {
    return this.#disk.stall ?? this.nodes.bootstrapProblem;
  }

  /** Whether this node knows the leader of the shard and is connected to it. */
  reachesLeader({ leader, isMember }: Leadership): boolean {
    return leader !== undefined && (isMember || this.nodes.peerOf(leader)?.state === 'up');
  }

  get isRemoved(): boolean {
    return this.leadership.isMember
      ? this.#peers.isExcluded
      : this.#manager?.state?.leaving.includes(this.nodes.nodeId) === true;
  }

  get isAbleToServe(): boolean {
    return this.#disk.stall === undefined && !this.isRemoved;
  }

  /** @throws NO_LEADER, which sends clients to another node, if this node was removed or its disk has stalled. */
  mustBeAbleToServe(): void {
    const { stall } = this.#disk;
    if (stall !== undefined)
      throw themisError('NO_LEADER', {
        message: `the disk of node ${this.nodes.nodeId} has stalled (${stall}): ask another node, or try again later`,
      });
    if (!this.isRemoved) return;
    throw themisError('NO_LEADER', {
      message: `node ${this.nodes.nodeId} was removed from the cluster: ask another node`,
    });
  }

  /**
   * Prepares a graceful shutdown: reports the node as not ready and transfers the leadership of its
   * shards, one at a time. The node still accepts requests.
   */
  async drain(): Promise<void> {
    this.#isDraining = true;
    this.#spread?.stop();
    this.#manager?.close();
    const endMs = this.#env.clock.monotonicMs() + stagedWorkMsMax;
    for (const { localReplica } of this.shards.values())
      if (localReplica?.isAlone === false && localReplica.isMirror !== true)
        await this.#handOver(localReplica, endMs);
  }

  /** Waits until `endMs` for a moment at which no transaction would fail. */
  async #handOver(replica: Replica, endMs: number): Promise<void> {
    const { clock, timers } = this.#env;
    try {
      while (clock.monotonicMs() < endMs) {
        if (await replica.offerLeadership()) return;
        await timers.sleep(stagedWorkPollMs);
      }
      await replica.transferLeadership();
    } catch (error) {
      // No other node can take over now; the others elect a leader once this one is gone.
      if (!hasCode(error, 'MEMBER_CHANGE_REFUSED', 'STORE_FAILED', 'SHUTTING_DOWN')) throw error;
    }
  }

  /**
   * Adds, removes or replaces a node, and resolves when all replicas have been relocated. Must be called
   * on the leader of shard 1.
   * @param signedRequest The operator's signed request, in a secured cluster.
   * @throws MEMBER_CHANGE_REFUSED, NOT_LEADER, REQUEST_TIMEOUT
   */
  changeMembers(change: MemberChange, wait: WaitOptions, signedRequest?: string): Promise<void> {
    assert(this.#manager !== undefined, 'every member of a cluster has a manager');
    return this.#manager.placer.changeNodes(change, wait, signedRequest);
  }

  async close(): Promise<void> {
    this.#spread?.stop();
    this.#manager?.close();
    this.#follower?.close();
    this.#peers.close();
    this.#leaders.close();
    for (const leadership of this.shards.values()) leadership.close();
    await this.nodes.close();
  }
}
