import { orAfter, isThemisError, type Env, type Value } from '@themisdb/base';
import { keyTokensIn, transitHome, sizeOf, tokensEnd } from '@themisdb/sharding';
import type {
  CollectionInfo,
  IndexInfo,
  IndexStatistics,
  InMemoryStatistics,
  IndexBuildProgress,
} from '@themisdb/catalog';
import {
  sizeOfCollection,
  type OwnedRanges,
  type Shard,
  type ShardSample,
  type StoredRecord,
  type StoreStatistics,
  type ShardStore,
} from '@themisdb/storage';
import { CommittedRecord } from '@themisdb/storage/format';
import { IndexStatisticsCache } from '@themisdb/storage/indexes';
import { sampleRecords } from '@themisdb/storage/participant';
import { BuildPositions } from '@themisdb/storage/log';
import type { SnapshotProvider } from './snapshot-provider.ts';

const sampleWaitMsMax = 1000;
const sampleShareMin = 2 ** -20;
const sampleBytesMax = 4 * 1024 * 1024;
const shardSampleBytesMin = 64 * 1024;

type CountedSample = Awaited<ReturnType<StoreStatistics['sampleAllShards']>>;

interface StatisticsDeps {
  readonly env: Env;
  readonly shards: ReadonlyMap<number, Shard>;
  readonly replicas: ReadonlyMap<number, ShardStore>;
  /** This node's replica of the catalog shard. */
  readonly first: ShardStore;
  readonly snapshots: SnapshotProvider;
}

/**
 * Estimates the statistics of the whole database from this node's replicas. That is possible because hashing
 * spreads entities evenly.
 */
export class Statistics implements StoreStatistics {
  readonly #deps: StatisticsDeps;
  readonly #replicas: ReadonlyMap<number, ShardStore>;

  constructor(deps: StatisticsDeps) {
    this.#deps = deps;
    this.#replicas = deps.replicas;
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
    return this.#estimate(here, collectionId);
  }

  approximateCount({ id }: CollectionInfo): number {
    return this.countOf(id);
  }

  approximateWrites({ id }: CollectionInfo): number {
    let here = 0;
    for (const { context } of this.#replicas.values()) here += context.statistics.replaced(id);
    return this.#estimate(here, id);
  }

  /** Estimates the size of a collection on all shards, with its indexes. It is 0 if this node has no part of it. */
  async bytesOf(collection: CollectionInfo): Promise<number> {
    let here = 0;
    for (const store of this.held) {
      if (store.context.counters.get(collection.id) === 0) continue;
      const { data_bytes, indexes } = await sizeOfCollection(store, collection);
      here += indexes.reduce((sum, { bytes }) => sum + bytes, data_bytes);
    }
    return this.#estimate(here, collection.id);
  }

  /** Each replica contributes in proportion to its size. */
  async *sample(collection: CollectionInfo, rows: number): AsyncGenerator<StoredRecord[], void> {
    const { held } = this;
    const sampled = { id: collection.id, hasShardKey: collection.shardKey !== undefined };
    const counts = held.map(({ context }) => context.counters.get(collection.id));
    const total = counts.reduce((sum, count) => sum + count, 0);
    for (const [i, { context }] of held.entries())
      if (counts[i]! > 0)
        for await (const batch of sampleRecords(
          context,
          sampled,
          Math.ceil((rows * counts[i]!) / total),
        ))
          yield batch.map(({ key, value }) => new CommittedRecord(collection, key, value));
  }

  lacksShardsOf({ shardKey, colocatedIn }: CollectionInfo): boolean {
    const { shards } = this.#deps.snapshots.map;
    return shardKey !== undefined && colocatedIn === undefined && this.held.length < shards.length;
  }

  sampleAllShards(collection: CollectionInfo, rows: number): Promise<CountedSample> {
    const { env, shards, snapshots } = this.#deps;
    const owners = snapshots.map.shards.flatMap((id) => shards.get(id) ?? []);
    return sampleShards(env, owners, collection, rows);
  }

  async indexBuildProgress(index: IndexInfo): Promise<IndexBuildProgress> {
    const done = (await new BuildPositions(this.#deps.first.context).get(index))?.done ?? 0;
    return { done, total: Math.max(done, this.countOf(index.collectionId)) };
  }

  indexStatistics(index: IndexInfo): IndexStatistics {
    const contexts = this.held.map(({ context }) => context);
    const inMemoryParts = contexts.flatMap((each) => each.searchIndexes.statistics(index) ?? []);
    if (inMemoryParts.length > 0) {
      const inMemory = inMemoryOver(inMemoryParts, (here) =>
        this.#estimate(here, index.collectionId),
      );
      return { entries: inMemory.entities, selectivity: 1, inMemory };
    }
    const caches = contexts.map(({ statistics }) => statistics);
    const { entries, selectivity } = IndexStatisticsCache.combined(caches, index);
    const isSpread = index.routingField === undefined && index.colocatedIn === undefined;
    return {
      entries: this.#estimate(entries, index.collectionId),
      selectivity: isSpread
        ? selectivityOfWhole(selectivity, this.#shareOf(index.collectionId))
        : selectivity,
    };
  }

  /** Returns the expected number of hits of a search, or undefined if a replica cannot tell. */
  estimateSearch(index: IndexInfo, query: Value): number | undefined {
    const parts = this.held.map((store) => store.context.searchIndexes.estimate(index, query));
    const known = parts.filter((part) => part !== undefined);
    if (known.length < parts.length || known.length === 0) return undefined;
    return this.#estimate(
      known.reduce((sum, part) => sum + part),
      index.collectionId,
    );
  }

  /** Extrapolates a total over the local replicas to all shards. */
  #estimate(here: number, collectionId: number): number {
    return here === 0 ? 0 : Math.round(here / this.#shareOf(collectionId));
  }

  /** The fraction of a collection's tokens that the local replicas cover. */
  #shareOf(collectionId: number): number {
    let share = 0;
    for (const store of this.#replicas.values())
      if (holdsData(store)) share += ringShareOf(store.participant.owned);
    const info =
      share < 1
        ? this.#deps.first.context.views.current.catalog.entry(collectionId)?.info
        : undefined;
    if (info?.home === transitHome) {
      const owned = this.held.flatMap(({ participant }) => participant.owned);
      share = Number(sizeOf(keyTokensIn(transitHome, owned))) / Number(tokensEnd);
    } else if ((info?.home ?? info?.colocatedIn) !== undefined) return 1;
    // Shards that hold only a few placed tenants are no random sample.
    return share < sampleShareMin ? 1 : share;
  }
}

/** The first round of calls counts, so that each shard can contribute its share in the second. */
async function sampleShards(
  { timers }: Env,
  shards: readonly Shard[],
  collection: CollectionInfo,
  rowsMax: number,
): Promise<CountedSample> {
  const nothing: ShardSample = { count: 0, entries: [] };
  const ask = (shard: Shard, rows: number, bytesMax: number): Promise<ShardSample> =>
    orAfter(
      shard.sample({ collection: collection.id, rows, bytesMax }),
      timers,
      sampleWaitMsMax,
      nothing,
    ).catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      return nothing;
    });
  const available = shards.filter(({ outage }) => outage === undefined);
  const counted = await Promise.all(available.map((shard) => ask(shard, 0, 0)));
  const count = counted.reduce((sum, each) => sum + each.count, 0);
  for (let rows = Math.min(rowsMax, count); rows > 0; rows >>= 2) {
    const parts = await Promise.all(
      available.map(async (shard, i) => {
        const share = counted[i]!.count / count;
        const bytesMax = shardSampleBytesMin + Math.ceil(share * sampleBytesMax);
        return share === 0 ? [] : (await ask(shard, Math.ceil(share * rows), bytesMax)).entries;
      }),
    );
    if (parts.every((part) => part !== undefined))
      return {
        count,
        records: parts.flat().map(({ key, value }) => new CommittedRecord(collection, key, value)),
      };
  }
  return { count, records: [] };
}

/**
 * Extrapolates the selectivity of a random sample with a `share` of all entries. If every key has k entries, the sample
 * has k × share / (1 - (1 - share)^k) entries for each of its distinct keys. This equation is solved by iteration.
 */
export function selectivityOfWhole(selectivity: number, share: number): number {
  if (selectivity === 1 || share >= 1) return selectivity;
  let k = 1 / selectivity / share;
  for (let i = 0; i < 100; i++) k = (1 - (1 - share) ** k) / selectivity / share;
  return 1 / k;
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
