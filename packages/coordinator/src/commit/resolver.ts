import { failShared } from '@themisdb/base/shared-state';
import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { Shard, ShardStore } from '@themisdb/storage';
import type { Decision, Prepared } from '@themisdb/storage/participant';
import { catalogShardId } from '@themisdb/sharding';

export interface ResolverOptions {
  readonly env: Pick<Env, 'timers' | 'log'>;
  readonly shards: ReadonlyMap<number, Shard>;
  /** This node's replicas. */
  readonly stores: ReadonlyMap<number, ShardStore>;
  /** Undoes abandoned schema changes. Called periodically while this node leads shard 1. */
  recoverSchema(): Promise<void>;
  readonly everyMs?: number | undefined;
}

/**
 * The interval between checks for open transactions. A transaction that is still open at the next check
 * counts as abandoned.
 */
const everyMs = 500;

/**
 * Recovers two-phase commits whose coordinator has failed; see `TwoPhaseCommit`. Each node visits the shards
 * that it leads and that have open transactions:
 *
 * - For a prepared write set it asks the primary shard for the outcome, and commits or aborts it.
 * - For a decision it tells the other participants, and then deletes the decision.
 *
 * Every step is idempotent, so it is harmless if the coordinator is still running.
 */
export class Resolver {
  readonly #options: ResolverOptions;
  readonly #inFlight = new Set<string>();
  #timer: TimerHandle | undefined;
  #seenBefore: ReadonlySet<string> = new Set();

  constructor(options: ResolverOptions) {
    this.#options = options;
    this.#schedule();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #schedule(): void {
    this.#timer = this.#options.env.timers.after(this.#options.everyMs ?? everyMs, () => {
      this.#round();
      this.#schedule();
    });
  }

  #round(): void {
    const seen = new Set<string>();
    for (const [shard, { context }] of this.#options.stores) {
      const { pipeline, prepared } = context;
      if (prepared.isEmpty && prepared.decisions.size === 0) continue;
      const visit = (name: string, resolve: () => Promise<void>): void => {
        seen.add(name);
        if (this.#seenBefore.has(name)) this.#attempt(name, resolve).catch(failShared);
      };
      for (const entry of prepared.all) {
        const primary = this.#options.shards.get(entry.primaryShard);
        // Do this on followers too, because readers there may also be waiting for the transaction.
        entry.setPrimaryAvailable(primary?.outage === undefined);
        if (primary !== undefined && (pipeline.isLeading || primary.outage === undefined))
          visit(`${shard} prepared ${entry.id}`, () => this.#end(shard, entry, pipeline.isLeading));
      }
      if (!pipeline.isLeading) continue;
      for (const [id, decision] of prepared.decisions)
        visit(`${shard} decided ${id}`, () => this.#complete(shard, id, decision));
    }
    if (this.#options.stores.get(catalogShardId)?.context.pipeline.isLeading === true)
      this.#attempt('schema', () => this.#options.recoverSchema()).catch(failShared);
    this.#seenBefore = seen;
  }

  async #attempt(name: string, resolve: () => Promise<void>): Promise<void> {
    if (this.#inFlight.has(name)) return;
    this.#inFlight.add(name);
    try {
      await resolve();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      // A shard has no leader, or its leader has changed. The next round tries again.
      const fields = { transaction: name, reason: error.message };
      this.#options.env.log.write(
        'debug',
        'a transaction in doubt could not be resolved yet',
        fields,
      );
    } finally {
      this.#inFlight.delete(name);
    }
  }

  /**
   * Commits or aborts a prepared write set according to its outcome. On a follower, this only checks
   * whether the primary shard is available.
   */
  async #end(shard: number, { id, primaryShard }: Prepared, isLeading: boolean): Promise<void> {
    const { shards } = this.#options;
    const outcome = await shards.get(primaryShard)!.outcome(id);
    if (!isLeading) return;
    if (outcome.type === 'committed') await shards.get(shard)!.commitPrepared(id, outcome.version);
    if (outcome.type === 'aborted') await shards.get(shard)!.abort(id);
  }

  async #complete(shard: number, id: string, { others, version }: Decision): Promise<void> {
    const { shards } = this.#options;
    if (!others.every((other) => shards.has(other))) return;
    await Promise.all(others.map((other) => shards.get(other)!.commitPrepared(id, version)));
    await shards.get(shard)!.forget([id]);
  }
}
