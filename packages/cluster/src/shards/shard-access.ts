import type { Env } from '@themisdb/base';
import type { Replica } from '@themisdb/replication';
import { participantOf, type Shard } from '@themisdb/storage';
import { Leadership } from '../leadership/leadership.ts';
import type { ShardGuard } from '../members/shard-guard.ts';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import { LeaderShard } from './leader-shard.ts';
import { NodeCalls } from './node-calls.ts';
import { ShardClient } from './shard-client.ts';
import { ShardServer } from './shard-server.ts';

export interface ShardAccessOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly nodes: ShardCalls;
  /** This node's replica of each shard. */
  readonly replicas: ReadonlyMap<number, Replica>;
  readonly leaderWaitMs: number;
}

/** A node's access to all shards: the leader of each, a client that reaches it, and the server for other nodes. */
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
    this.calls = new NodeCalls(options.nodes, options.env.timers);
    for (const [shard, replica] of options.replicas) this.add(shard, replica);
    this.server = new ShardServer(this.#led, options.env);
  }

  /** The requests that this node has served as the leader of each shard, from shard 1. */
  get requests(): readonly number[] {
    return [...this.#led.values()].map(({ requests }) => requests);
  }

  /** The counters of this node's replica of each shard. */
  get counters(): ReadonlyMap<number, Pick<LeaderShard, 'calls' | 'leadershipChecks'>> {
    return this.#led;
  }

  /** Makes the guard check the range moves of all shards, including those added later. */
  setGuard(guard: ShardGuard): void {
    this.#guard = guard;
    for (const [shard, { replica }] of this.#leaderships) guard.watch(shard, replica);
  }

  add(shard: number, replica: Replica): void {
    const { env, leaderWaitMs } = this.#options;
    const leadership = new Leadership(replica, env);
    this.#guard?.watch(shard, replica);
    const local = new LeaderShard(participantOf(replica.store), leadership, {
      timeoutMs: leaderWaitMs,
    });
    this.#leaderships.set(shard, leadership);
    this.#led.set(shard, local);
    this.#shards.set(
      shard,
      new ShardClient({ clock: env.clock, calls: this.calls, leadership, local, leaderWaitMs }),
    );
  }
}
