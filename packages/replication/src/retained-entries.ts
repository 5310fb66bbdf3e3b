import type { MemoryBudget } from '@themisdb/base';
import type { ReplicaContext } from './context.ts';
import type { SentSnapshots } from './sent-snapshots.ts';

/** The factor by which the cache may exceed its budget while a peer fetches and installs a snapshot. */
const snapshotFactor = 4;

/** Decides which entries stay in memory for lagging peers. */
export class RetainedEntries {
  readonly #context: Pick<ReplicaContext, 'log' | 'machine' | 'group'>;
  readonly #sent: Pick<SentSnapshots, 'lowestIndex'>;
  readonly #budget: MemoryBudget;

  constructor(
    context: Pick<ReplicaContext, 'log' | 'machine' | 'group'>,
    sent: Pick<SentSnapshots, 'lowestIndex'>,
    budget: MemoryBudget,
  ) {
    this.#context = context;
    this.#sent = sent;
    this.#budget = budget;
    budget.join(context.log.cache);
  }

  shrink(): void {
    const { log, machine, group } = this.#context;
    const { cache } = log;
    // Entries stay cached until they are both durable and applied.
    const to = Math.min(machine.applied.index, cache.lastIndex);
    if (group.isAlone) return cache.compact(to);
    const bytesMax = this.#budget.bytesFor(cache);
    if (cache.bytes <= bytesMax) return;
    // A peer that is receiving a snapshot will need the entries that follow it.
    cache.shrink(Math.min(to, this.#sent.lowestIndex), bytesMax);
    cache.shrink(to, snapshotFactor * bytesMax);
  }

  close(): void {
    this.#budget.leave(this.#context.log.cache);
  }
}
