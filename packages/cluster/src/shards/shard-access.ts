import type { Env } from '@themisdb/base';
import type { Replica } from '@themisdb/replication';
import { participantOf, type Shard } from '@themisdb/storage';
import { Leadership } from '../leadership/leadership.ts';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import { LedShard } from './led-shard.ts';
import { ShardClient } from './shard-client.ts';
import type { ShardGuard } from '../members/shard-guard.ts';
import { ShardServer } from './shard-server.ts';

export interface ShardAccessOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>;
  readonly nodes: ShardCalls;
  /** This node's replica of each shard. */
  readonly replicas: ReadonlyMap<number, Replica>;
  readonly leaderWaitMs: number;
}

/** All shards as one node knows them: who leads each, how to reach its leader, and what it does for others. */
export class ShardAccess {
  readonly #options: ShardAccessOptions;
  readonly #leaderships = new Map<number, Leadership>();
  readonly #led = new Map<number, LedShard>();
  readonly #shards = new Map<number, Shard>();
  readonly leaderships: ReadonlyMap<number, Leadership> = this.#leaderships;
  readonly shards: ReadonlyMap<number, Shard> = this.#shards;
  readonly server: ShardServer;
  #guard: ShardGuard | undefined;

  constructor(options: ShardAccessOptions) {
    this.#options = options;
    for (const [shard, replica] of options.replicas) this.add(shard, replica);
    this.server = new ShardServer(this.#led, options.env);
  }

  /** The requests that this node has served as the leader of each shard, from shard 1. */
  get requests(): readonly number[] {
    return [...this.#led.values()].map(({ requests }) => requests);
  }

  /** Has the guard check the transfers of all shards, also of those that are added later. */
  setGuard(guard: ShardGuard): void {
    this.#guard = guard;
    for (const [shard, { replica }] of this.#leaderships) guard.watch(shard, replica);
  }

  add(shard: number, replica: Replica): void {
    const { env, nodes, leaderWaitMs } = this.#options;
    const leadership = new Leadership(replica, env);
    this.#guard?.watch(shard, replica);
    const local = new LedShard(participantOf(replica.store), leadership, {
      timeoutMs: leaderWaitMs,
    });
    this.#leaderships.set(shard, leadership);
    this.#led.set(shard, local);
    this.#shards.set(
      shard,
      new ShardClient({ clock: env.clock, nodes, leadership, local, leaderWaitMs }),
    );
  }
}
