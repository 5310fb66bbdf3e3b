import type { Value } from '@themisdb/base';
import { sizeOf, tokensEnd } from '@themisdb/sharding';
import type {
  IndexInfo,
  IndexStatistics,
  InMemoryStatistics,
  OwnedRanges,
} from '@themisdb/storage';
import type { ShardStore } from '@themisdb/storage/internal';

/**
 * Estimates the statistics of the whole database from this node's replicas. That is possible because hashing
 * spreads entities evenly.
 */
export class Statistics {
  readonly #replicas: ReadonlyMap<number, ShardStore>;

  constructor(replicas: ReadonlyMap<number, ShardStore>) {
    this.#replicas = replicas;
  }

  /** This node's replicas that hold data. */
  get held(): readonly ShardStore[] {
    return [...this.#replicas.values()].filter(holdsData);
  }

  /** Every query calls this to validate its cached plan, so it allocates nothing. */
  countOf(collectionId: number): number {
    let here = 0;
    for (const store of this.#replicas.values())
      if (holdsData(store)) here += store.context.counters.get(collectionId);
    return this.#estimate(here);
  }

  ofIndex(index: IndexInfo): IndexStatistics {
    const parts = this.held.map((store) => store.indexStatistics(index));
    const inMemoryParts = parts.flatMap(({ inMemory }) => inMemory ?? []);
    const estimate = (here: number): number => this.#estimate(here);
    return {
      entries: estimate(parts.reduce((sum, { entries }) => sum + entries, 0)),
      // Each shard contains nearly all frequent values, so its selectivity is close to the overall selectivity.
      selectivity: Math.min(...parts.map(({ selectivity }) => selectivity)),
      ...(inMemoryParts.length === 0 ? {} : { inMemory: inMemoryOver(inMemoryParts, estimate) }),
    };
  }

  /** Returns the expected number of hits of a search, or undefined if a replica cannot tell. */
  hitsOf(index: IndexInfo, query: Value): number | undefined {
    const parts = this.held.map((store) => store.estimateSearch(index, query));
    const known = parts.filter((part) => part !== undefined);
    if (known.length < parts.length || known.length === 0) return undefined;
    return this.#estimate(known.reduce((sum, part) => sum + part));
  }

  /** Extrapolates a total over the local replicas to all shards. */
  #estimate(here: number): number {
    let share = 0;
    for (const store of this.#replicas.values())
      if (holdsData(store)) share += ringShareOf(store.participant.owned);
    return here === 0 ? 0 : Math.round(here / share);
  }
}

function holdsData({ context, participant }: ShardStore): boolean {
  return context.pipeline.applied.index > 0 && participant.owned.length > 0;
}

const ringShares = new WeakMap<OwnedRanges, number>();

/** Returns the fraction of the ring that the ranges cover. It is cached, because arithmetic on bigints is slow. */
function ringShareOf(owned: OwnedRanges): number {
  let share = ringShares.get(owned);
  if (share === undefined)
    ringShares.set(owned, (share = Number(sizeOf(owned)) / Number(tokensEnd)));
  return share;
}

function inMemoryOver(
  parts: readonly InMemoryStatistics[],
  estimate: (here: number) => number,
): InMemoryStatistics {
  const sumOf = (name: Exclude<keyof InMemoryStatistics, 'state'>): number =>
    estimate(parts.reduce((sum, part) => sum + part[name], 0));
  return {
    state: parts.every(({ state }) => state === 'ready') ? 'ready' : 'loading',
    entities: sumOf('entities'),
    expected: sumOf('expected'),
    waiting: sumOf('waiting'),
    bytes: sumOf('bytes'),
  };
}
