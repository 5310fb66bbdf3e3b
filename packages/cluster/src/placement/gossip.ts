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
 * Polls other nodes for information that the local replicas lack: the leaders of shards that have no
 * replica here, and whether a Raft group removed a local replica while this node was offline. Sends nothing
 * if neither is needed.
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
    // Replica ids are never reused. If a group has allocated this id but no longer lists it, the replica
    // was removed permanently.
    const without = told.find(
      ({ members, next_replica }) =>
        next_replica > replicaId && members.every(({ id }) => id !== nodeId),
    );
    if (without === undefined) return;
    try {
      await replica.discard({ replicaId, nextReplica: without.next_replica });
    } catch (error) {
      // The replica has failed or is closing. The check is repeated after the next start.
      if (!isThemisError(error)) throw error;
    }
  }
}

/** The number of rounds after which cached information is refreshed. */
const roundsRegular = 5;

function isUnsure({ leader, isMember, replica }: Leadership): boolean {
  return leader === undefined || (!isMember && replica.status().members.length > 0);
}
