import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Leadership } from './leadership.ts';

/** A shard as its replica on this node knows it. */
export interface ShardLeader {
  readonly shard: number;
  /** Number of the node that leads it; undefined during an election. */
  readonly leader: number | undefined;
  /** Nodes that could take over at once; known only where this node leads. */
  readonly successors: readonly number[];
}

export interface Offer {
  readonly shard: number;
  readonly to: number;
}

/**
 * What node `own` could give away so that all nodes lead about as many shards, best first: a shard for each node
 * that leads at least two fewer. So an offer always makes the numbers more even, and offers end. None while
 * some shard has no leader.
 */
export function offersOf(own: number, shards: readonly ShardLeader[]): Offer[] {
  const counts = new Map<number, number>();
  for (const { leader } of shards) {
    if (leader === undefined) return [];
    counts.set(leader, (counts.get(leader) ?? 0) + 1);
  }
  const countOf = (node: number): number => counts.get(node) ?? 0;
  const shardFor = new Map<number, number>();
  for (const { shard, leader, successors } of shards) {
    if (leader !== own) continue;
    for (const to of successors) if (countOf(to) <= countOf(own) - 2) shardFor.set(to, shard);
  }
  return [...shardFor]
    .map(([to, shard]) => ({ shard, to }))
    .sort((a, b) => countOf(a.to) - countOf(b.to));
}

export interface LeaderSpreadOptions {
  readonly env: Pick<Env, 'timers' | 'random' | 'log'>;
  readonly nodeId: number;
  readonly shards: ReadonlyMap<number, Leadership>;
  /** Time between two offers of a node, on average. */
  readonly everyMs: number;
  /** Whether that node says that it takes requests: one that is about to stop does not. */
  readonly isReady: (node: number) => Promise<boolean>;
}

/**
 * Offers shards to nodes that lead fewer, one at a time. Elections know nothing of each other, and after a
 * restart of all nodes one by one the last one would lead nothing.
 */
export class LeaderSpread {
  readonly #options: LeaderSpreadOptions;
  #timer: TimerHandle | undefined;
  #isStopped = false;

  constructor(options: LeaderSpreadOptions) {
    this.#options = options;
    this.#schedule();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** Nodes take turns at random, so that they rarely offer to the same one at the same moment. */
  #schedule(): void {
    if (this.#isStopped) return;
    const { env, everyMs } = this.#options;
    const delayMs = everyMs * (0.5 + env.random.float());
    this.#timer = env.timers.after(delayMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    const { nodeId, shards } = this.#options;
    try {
      for (const offer of offersOf(nodeId, [...shards].map(leaderOf)))
        if (await this.#isTaken(offer)) break;
    } catch (error) {
      // It stays where it is; the next round looks again.
      if (!isThemisError(error)) throw error;
    }
    this.#schedule();
  }

  async #isTaken({ shard, to }: Offer): Promise<boolean> {
    const { env, shards, isReady } = this.#options;
    if (!(await isReady(to))) return false;
    if (this.#isStopped) return true;
    env.log.write('info', 'a shard goes to a node that leads fewer', { shard, to });
    await shards.get(shard)!.replica.transferLeadership(to);
    return true;
  }
}

function leaderOf([shard, { leader, replica }]: readonly [number, Leadership]): ShardLeader {
  const { members, nodeId } = replica.status();
  const successors = members
    .filter((member) => member.nodeId !== nodeId && member.isVoter)
    .filter(({ isActive, state }) => isActive === true && state === 'replicate')
    .map((member) => member.nodeId);
  // The leader of shard 1 is the manager, whose work a change would interrupt.
  return { shard, leader, successors: shard === 1 ? [] : successors };
}
