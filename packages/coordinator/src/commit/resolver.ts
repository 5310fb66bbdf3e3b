import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Shard } from '@themisdb/storage';
import type { Decision, Prepared, ShardStore } from '@themisdb/storage/internal';

export interface ResolverOptions {
  readonly env: Pick<Env, 'timers' | 'log'>;
  /** Ways to the leaders of all shards. */
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas of them. */
  readonly stores: ReadonlyMap<number, ShardStore>;
}

/** A transaction that was there at the last look, too, has been left over. */
const everyMs = 500;

/**
 * Settles transactions over several shards whose coordinator has gone. Each node looks after the shards that it
 * leads:
 *
 * - A shard that has prepared one asks the shard that decides it, and finishes or gives up its part.
 * - A shard that has decided one tells the others, and forgets it when all of them have finished.
 *
 * Every step may be repeated, so it does not matter whether the coordinator is still at it.
 */
export class Resolver {
  readonly #options: ResolverOptions;
  #timer: TimerHandle | undefined;
  #seenBefore: ReadonlySet<string> = new Set();
  readonly #inFlight = new Set<string>();

  constructor(options: ResolverOptions) {
    this.#options = options;
  }

  start(): void {
    this.#timer = this.#options.env.timers.after(everyMs, () => {
      this.#look();
      this.start();
    });
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #look(): void {
    const seen = new Set<string>();
    for (const [shard, { context }] of this.#options.stores) {
      const { pipeline, prepared } = context;
      if (!pipeline.isLeading) continue;
      const settle = (id: string, settled: () => Promise<void>): void => {
        const name = `${shard} ${id}`;
        seen.add(name);
        if (this.#seenBefore.has(name)) void this.#settle(name, settled);
      };
      for (const entry of prepared.all) settle(entry.id, () => this.#end(shard, entry));
      for (const [id, decision] of prepared.decisions)
        settle(id, () => this.#spread(shard, id, decision));
    }
    this.#seenBefore = seen;
  }

  async #settle(name: string, settled: () => Promise<void>): Promise<void> {
    if (this.#inFlight.has(name)) return;
    this.#inFlight.add(name);
    try {
      await settled();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      // A shard has no leader, or a new one: the next look tries again.
      this.#options.env.log.write('debug', 'a transaction could not be settled yet', {
        transaction: name,
        reason: error.message,
      });
    } finally {
      this.#inFlight.delete(name);
    }
  }

  async #end(shard: number, { id, primaryShard }: Prepared): Promise<void> {
    const { shards } = this.#options;
    const outcome = await shards.get(primaryShard)!.outcome(id);
    if (outcome.type === 'committed') await shards.get(shard)!.commitPrepared(id, outcome.version);
    if (outcome.type === 'aborted') await shards.get(shard)!.abort(id);
  }

  async #spread(shard: number, id: string, { others, version }: Decision): Promise<void> {
    const { shards } = this.#options;
    await Promise.all(others.map((other) => shards.get(other)!.commitPrepared(id, version)));
    await shards.get(shard)!.forget([id]);
  }
}
