import type { Env } from '@themisdb/base';
import type { Replica } from '@themisdb/replication';
import { type Shard } from '@themisdb/storage';
import { catalogShardId } from '@themisdb/sharding';
import { Leadership } from '../leadership/leadership.ts';
import type { ShardGuard } from '../members/shard-guard.ts';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import { LeaderShard } from './leader-shard.ts';
import { MirrorShard } from './mirror-shard.ts';
import { NodeCalls } from './node-calls.ts';
import { ShardClient } from './shard-client.ts';
import { ShardServer } from './shard-server.ts';

export interface ShardAccessOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'tracer'>;
  readonly nodes: ShardCalls;
  /** The number of shards in the cluster. Default: the number of `replicas`. */
  readonly shardCount?: number | undefined;
  /** This node's replicas, by shard. Shard 1 is always among them. */
  readonly replicas: ReadonlyMap<number, Replica>;
  readonly leaderWaitMs: number;
}

/**
 * Gives a node access to all shards. For each shard, it tracks the leader and has a client that sends calls
 * there. It also serves the calls that other nodes send to the local replicas.
 */
export class ShardAccess {
  readonly #options: ShardAccessOptions;
  readonly #leaderships = new Map<number, Leadership>();
  readonly #led = new Map<number, LeaderShard>();
  readonly #shards = new Map<number, Shard>();
  readonly leaderships: ReadonlyMap<number, Leadership> = this.#leaderships;
  readonly shards: ReadonlyMap<number, Shard> = this.#shards;
  readonly server: ShardServer;
  readonly calls: NodeCalls;
  #guard: ShardGuard | undefined;

  constructor(options: ShardAccessOptions) {
    this.#options = options;
    this.calls = new NodeCalls(options.nodes, options.env.timers, options.env);
    this.server = new ShardServer(this.#led, options.env, this.calls);
    const { replicas, shardCount = replicas.size } = options;
    while (this.#shards.size < shardCount) this.addShard();
    for (const [shard, replica] of replicas) this.attach(shard, replica);
  }

  /** The number of requests that this node has served as the leader of each shard, starting with shard 1. */
  get requests(): readonly number[] {
    return [...this.#shards.keys()].map((shard) => this.#led.get(shard)?.requests ?? 0);
  }

  /** The counters of this node's replica of each shard. */
  get counters(): ReadonlyMap<
    number,
    Pick<LeaderShard, 'calls' | 'leadershipChecks' | 'readLimitRaises'>
  > {
    return this.#led;
  }

  /** Makes the guard check the range moves of all shards, including those added later. */
  setGuard(guard: ShardGuard): void {
    this.#guard = guard;
    for (const [shard, { localReplica }] of this.#leaderships)
      if (localReplica !== undefined) guard.watch(shard, localReplica);
  }

  /** Makes the next shard reachable, wherever its replicas are. */
  addShard(): void {
    const { env, replicas, leaderWaitMs } = this.#options;
    const shard = this.#shards.size + 1;
    const { nodeId, isMirror } = replicas.get(catalogShardId)!;
    const leadership = new Leadership({ shard, nodeId }, env);
    const Client = isMirror === true ? MirrorShard : ShardClient;
    const { calls, server: lender } = this;
    this.#leaderships.set(shard, leadership);
    this.#shards.set(
      shard,
      new Client({
        clock: env.clock,
        tracer: env.tracer,
        calls,
        lender,
        leadership,
        locals: this.#led,
        leaderWaitMs,
      }),
    );
  }

  /** Serves a shard from a replica that this node has opened. */
  attach(shard: number, replica: Replica): void {
    const leadership = this.#leaderships.get(shard)!;
    const timeoutMs = this.#options.leaderWaitMs;
    this.#guard?.watch(shard, replica);
    this.#led.set(shard, new LeaderShard(replica.store.participant, leadership, { timeoutMs }));
    leadership.attach(replica);
  }
}
