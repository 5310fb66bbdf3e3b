import { isThemisError, type MemoryBudget } from '@themisdb/base';
import type { ReplicaContext } from './context.ts';

type Context = Pick<ReplicaContext, 'env' | 'log' | 'machine' | 'group' | 'state' | 'core'>;

/** A follower that was sent a snapshot, and has not caught up yet. */
interface Joiner {
  /** The index of the first snapshot. A follower that installs it may meanwhile be offered later ones. */
  readonly index: number;
  activeMs: number;
}

/** The backlog for a joiner may always reach this multiple of the cache, however small the shard is. */
const joinerCacheFactor = 4;
/** Any other follower gets a snapshot once it lags by this share of the shard's size. */
const laggingShare = 0.1;
const joinerSilenceMs = 60_000;
const measureEveryMs = 5000;

/**
 * Decides which entries are kept for lagging peers. The most recent ones stay in the cache. A leader keeps older
 * ones on disk (`Backlog`) for as long as sending them is cheaper than sending a snapshot:
 *
 * - for a follower that lags, up to a tenth of the shard's size;
 * - for a follower that was sent a snapshot, up to the shard's size, because its transfer would otherwise start over.
 *
 * The backlog never takes more than half of the free disk space.
 */
export class RetainedEntries {
  readonly #context: Context;
  readonly #budget: MemoryBudget;
  readonly #joiners = new Map<number, Joiner>();
  #sizes = { shardBytes: Infinity, freeBytes: Infinity };
  #measuredMs = -Infinity;
  #measuring: Promise<void> | undefined;

  constructor(context: Context, budget: MemoryBudget) {
    this.#context = context;
    this.#budget = budget;
    budget.join(context.log.cache);
  }

  /** Keeps the entries that follow a snapshot, which the peer will need. */
  noteSnapshot(to: number, index: number): void {
    const { env, log } = this.#context;
    const known = this.#joiners.get(to);
    if (known === undefined || known.index < log.firstIndex() - 1)
      this.#joiners.set(to, { index, activeMs: env.clock.monotonicMs() });
  }

  shrink(): void {
    const { log, machine, group, state } = this.#context;
    const { cache, backlog } = log;
    // Entries stay cached until they are both durable and applied.
    const to = Math.min(machine.applied.index, cache.lastIndex);
    const hasFollowers = !group.isAlone && state.leading !== undefined;
    if (!hasFollowers) {
      backlog.clear();
      if (this.#joiners.size > 0) this.#joiners.clear();
    }
    if (group.isAlone) return cache.compact(to);
    const bytesMax = this.#budget.bytesFor(cache);
    if (cache.bytes <= bytesMax && backlog.isEmpty) return;
    if (!hasFollowers) return cache.shrink(to, bytesMax);
    cache.shrink(to, bytesMax, (previous, entry) => backlog.push(previous, entry));
    backlog.dropUpTo(this.#lowestNeeded(bytesMax));
  }

  async close(): Promise<void> {
    const { cache, backlog } = this.#context.log;
    this.#budget.leave(cache);
    await backlog.close();
    await this.#measuring;
  }

  /** Returns the index after which some follower needs the entries, and may have them. */
  #lowestNeeded(cacheBytes: number): number {
    const { core, log } = this.#context;
    const { progress } = core.status();
    for (const id of this.#joiners.keys()) if (!progress.has(id)) this.#joiners.delete(id);
    let lowest = Infinity;
    for (const [id, { match, next, state }] of progress) {
      const joiner = this.#joiner(id, match);
      // A new leader does not know the match index until the follower has responded.
      const position = match === 0 && state === 'probe' ? next - 1 : match;
      const needed = joiner === undefined ? position : Math.max(match, joiner.index);
      if (needed >= log.cache.before.index || needed < log.firstIndex() - 1) continue;
      const { shardBytes, freeBytes } = this.#measured();
      const bytesMax =
        joiner === undefined
          ? laggingShare * shardBytes
          : Math.max(shardBytes, joinerCacheFactor * cacheBytes);
      if (log.backlog.bytesAfter(needed) <= Math.min(bytesMax, freeBytes / 2))
        lowest = Math.min(lowest, needed);
    }
    return lowest;
  }

  #joiner(id: number, match: number): Joiner | undefined {
    const { env, group, log } = this.#context;
    const joiner = this.#joiners.get(id);
    if (joiner === undefined) return undefined;
    const nowMs = env.clock.monotonicMs();
    if (group.isActive(id)) joiner.activeMs = nowMs;
    const hasCaughtUp = match >= Math.max(joiner.index, log.cache.before.index);
    if (!hasCaughtUp && nowMs - joiner.activeMs < joinerSilenceMs) return joiner;
    this.#joiners.delete(id);
    return undefined;
  }

  /** Returns the last measurement, and starts the next one if it is due. */
  #measured(): { readonly shardBytes: number; readonly freeBytes: number } {
    const nowMs = this.#context.env.clock.monotonicMs();
    if (this.#measuring === undefined && nowMs - this.#measuredMs >= measureEveryMs) {
      this.#measuredMs = nowMs;
      this.#measuring = this.#measure().finally(() => (this.#measuring = undefined));
    }
    return this.#sizes;
  }

  async #measure(): Promise<void> {
    const { env, machine } = this.#context;
    try {
      const shardBytes = await machine.approximateBytes();
      this.#sizes = { shardBytes, freeBytes: await env.disk.availableBytes('') };
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#sizes = { shardBytes: 0, freeBytes: 0 };
    }
  }
}
