import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import { shardName } from '@themisdb/sharding';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import { statusOfNode, type ShardBody } from '../nodes/topology.ts';

export interface GossipOptions {
  readonly env: Pick<Env, 'timers'>;
  readonly nodes: ClusterNodes;
  readonly shards: ReadonlyMap<number, Leadership>;
  readonly everyMs: number;
}

/**
 * Asks other nodes what the replicas of this one cannot know: who leads the shards of which it has none, and that a
 * group has removed a replica while this node was away. Silent as long as there is nothing to ask.
 */
export class Gossip {
  readonly #options: GossipOptions;
  #timer: TimerHandle | undefined;
  #isClosed = false;
  #rounds = 0;

  constructor(options: GossipOptions) {
    this.#options = options;
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedule(): void {
    if (this.#isClosed) return;
    const { env, everyMs } = this.#options;
    this.#timer = env.timers.after(everyMs, () => void this.#round());
  }

  async #round(): Promise<void> {
    const { nodes, shards } = this.#options;
    const isRegular = ++this.#rounds % roundsRegular === 0;
    const unsure = [...shards].filter(
      ([, leadership]) => isUnsure(leadership) || (isRegular && !leadership.isMember),
    );
    if (unsure.length > 0) {
      const others = nodes.ids.filter((id) => id !== nodes.nodeId);
      const statuses = await Promise.all(others.map((id) => statusOfNode(nodes, id)));
      const told = statuses.flatMap((status) => status?.shards ?? []);
      for (const [shard, leadership] of unsure) {
        const name = shardName(shard);
        await this.#learn(
          leadership,
          told.filter(({ shard_id }) => shard_id === name),
        );
      }
    }
    this.#schedule();
  }

  async #learn(leadership: Leadership, told: readonly ShardBody[]): Promise<void> {
    const led = told.filter(({ leader }) => leader !== null).sort((a, b) => b.term - a.term);
    leadership.setLeaderHint(led[0]?.leader ?? undefined);
    const { replica } = leadership;
    const { nodeId, replicaId } = replica.status();
    // Ids are given once. A group that has given this one, and lacks it, has removed it for good.
    const without = told.find(
      ({ members, next_replica }) =>
        next_replica > replicaId && members.every(({ id }) => id !== nodeId),
    );
    if (without === undefined) return;
    try {
      await replica.discard({ replicaId, nextReplica: without.next_replica });
    } catch (error) {
      // It has failed or is closing; the next start asks again.
      if (!isThemisError(error)) throw error;
    }
  }
}

/** What was heard is asked for again after so many rounds. */
const roundsRegular = 5;

function isUnsure({ leader, isMember, replica }: Leadership): boolean {
  return leader === undefined || (!isMember && replica.status().members.length > 0);
}
