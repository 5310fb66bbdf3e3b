import { hasCode, type Env } from '@themisdb/base';
import type { CallContext } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import type { MemberChange, Replica } from '@themisdb/replication';
import { LeaderSpread } from './leadership/leader-spread.ts';
import type { Leadership } from './leadership/leadership.ts';
import type { WaitOptions } from './manager/context.ts';
import { Manager, type ManagerOptions } from './manager/manager.ts';
import { takeMemberChange } from './members/change-members.ts';
import type { ClusterNodes } from './nodes/cluster-nodes.ts';
import { statusOfNode, type Readiness } from './nodes/topology.ts';
import { Gossip } from './placement/gossip.ts';
import { OwnedIds } from './requests/owned-ids.ts';
import { RequestRouter } from './requests/request-router.ts';

export interface ClusterOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  readonly nodes: ClusterNodes;
  /** The leadership of each shard, by shard number. */
  readonly shards: ReadonlyMap<number, Leadership>;
  /** Four characters that identify this run of the node; new with every start. */
  readonly run: string;
  readonly leaderWaitMs: number;
}

const gossipMs = 200;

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
  readonly #env: ClusterOptions['env'];
  #manager: Manager | undefined;
  #ranges: ManagerOptions['ranges'] | undefined;
  #guard: ManagerOptions['guard'];
  #spread: LeaderSpread | undefined;
  #gossip: Gossip | undefined;
  readonly #startedMs: number;
  #isDraining = false;
  #wasReady = false;

  constructor(options: ClusterOptions) {
    const { env, nodes, shards, run, leaderWaitMs } = options;
    this.#env = env;
    this.nodes = nodes;
    this.shards = shards;
    this.#startedMs = env.clock.monotonicMs();
    this.leadership = this.shards.get(1)!;
    this.ids = new OwnedIds(nodes.nodeId, run);
    this.leaderWaitMs = leaderWaitMs;
    this.requests = new RequestRouter({
      clock: env.clock,
      shards,
      ids: this.ids,
      leaderWaitMs,
    });
  }

  /** Undefined if the database is not sharded. */
  get manager(): Manager | undefined {
    return this.#manager;
  }

  /** Starts the background services of a sharded database: the manager, leader balancing and gossip. */
  manageShards(options: Omit<ManagerOptions, 'env' | 'nodes' | 'shards'>): void {
    const { nodes, shards } = this;
    const env = this.#env;
    this.#ranges = options.ranges;
    this.#guard = options.guard;
    this.#manager = new Manager({ ...options, env, nodes, shards });
    this.#gossip = new Gossip({ env, nodes, shards, everyMs: gossipMs });
    this.#spread = new LeaderSpread({
      env,
      nodeId: nodes.nodeId,
      shards,
      everyMs: options.everyMs,
      isReady: async (node) => (await statusOfNode(nodes, node))?.readiness === 'ok',
    });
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
   * Whether this node is ready to serve requests, or why not. It first becomes ready when every shard has a leader,
   * or after `leaderWaitMs` when some have. A shard that is lost later concerns all nodes alike, so it makes none of
   * them unready.
   */
  get readiness(): Readiness {
    if (this.#isDraining) return 'stopping';
    // Ignore a shard that is still being added: no request reads it yet.
    const shards = [...this.shards.values()].slice(0, this.#ranges?.shardCount);
    const led = shards.filter(({ leader }) => leader !== undefined);
    const isStarting =
      !this.#wasReady && this.#env.clock.monotonicMs() < this.#startedMs + this.leaderWaitMs;
    // A node that is cut off keeps the leaders that it has heard of for the shards that it does not hold.
    const reachesLeader =
      led.some(({ isMember }) => isMember) || (led.length > 0 && !this.leadership.isMember);
    if (!reachesLeader || (isStarting && led.length < shards.length)) return 'no-leader';
    // Shard 1 holds the catalog.
    if (!this.leadership.isMember || !led.every(({ hasCaughtUp }) => hasCaughtUp))
      return 'catching-up';
    this.#wasReady = true;
    return 'ok';
  }

  /** @throws NO_LEADER, which sends clients to another node, if this node was removed from the cluster. */
  mustNotBeRemoved(): void {
    const { nodeId } = this.nodes;
    if (this.leadership.isMember || this.#manager?.state?.leaving.includes(nodeId) !== true) return;
    throw themisError('NO_LEADER', {
      message: `node ${nodeId} was removed from the cluster: ask another node`,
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
    for (const { replica } of this.shards.values()) if (!replica.isAlone) await handOver(replica);
  }

  /**
   * Adds, removes or replaces a node, and resolves when all replicas have been relocated. Must be called
   * on the leader of shard 1.
   * @param proof The operator's signed request, in a secured cluster.
   * @throws MEMBER_CHANGE_REFUSED, NOT_LEADER, REQUEST_TIMEOUT
   */
  changeMembers(change: MemberChange, wait: WaitOptions, proof?: string): Promise<void> {
    return this.#manager === undefined
      ? this.replica.changeMembers(change, wait)
      : this.#manager.placer.changeNodes(change, wait, proof);
  }

  /** Handles the manager's request to change the membership of a shard that this node leads. */
  takeMemberChange(body: Uint8Array, context: CallContext): Promise<Uint8Array> {
    return takeMemberChange({ shards: this.shards, guard: this.#guard }, body, context);
  }

  async close(): Promise<void> {
    this.#spread?.stop();
    this.#manager?.close();
    this.#gossip?.close();
    for (const leadership of this.shards.values()) leadership.close();
    await this.nodes.close();
  }
}

async function handOver(replica: Replica): Promise<void> {
  try {
    await replica.transferLeadership();
  } catch (error) {
    // No other node can take over now; the others elect a leader once this one is gone.
    if (!hasCode(error, 'MEMBER_CHANGE_REFUSED', 'STORE_FAILED', 'SHUTTING_DOWN')) throw error;
  }
}
