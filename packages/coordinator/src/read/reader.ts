import { type Value, mergeSorted } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  type EdgeLists,
  type EdgeRequest,
  type SearchHit,
  type MeasureScope,
  type SearchRequest,
  undecided,
  type ShardSnapshot,
  ProjectedRecord,
  type RecordHit,
  type StoreCipher,
} from '@themisdb/storage';
import { determinesPrefix, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { CommittedRecord, onShard, virtualShard, type KeySpace } from '@themisdb/storage/format';
import { hitOrder, mergeEdges, noSlots, segmentsOf } from '@themisdb/storage/indexes';
import { readsDifferently, type IndexKinds } from '@themisdb/storage/catalog';
import { ringTokenOf, tokenOf, prefixOfId, ringRangesOfPrefixes } from '@themisdb/sharding';

import type { DistributedView } from './distributed-view.ts';
import {
  ownHits,
  ownMeasures,
  type OwnWrites,
  type RankedHit,
  type SearchedIndex,
} from './own-records.ts';
import { coverCollection } from './scans.ts';
import type { ShardStates } from './shard-states.ts';

export interface DistributedReaderDeps {
  readonly indexKinds: IndexKinds;
  readonly keys: KeySpace;
  readonly cipher: StoreCipher;
}

/**
 * Reads search indexes, of which each shard has its own part. Hits are merged into one order and
 * statistics are summed, so scores do not depend on the number of shards.
 */
export class DistributedReader {
  readonly #deps: DistributedReaderDeps;
  readonly #searched = new WeakMap<IndexInfo, SearchedIndex>();

  constructor(parts: DistributedReaderDeps) {
    this.#deps = parts;
  }

  async *search(
    view: DistributedView,
    index: IndexInfo,
    given: SearchRequest,
    own: OwnWrites | undefined,
  ): AsyncGenerator<readonly SearchHit[], void> {
    const { query, among, ringRanges = view.ringOf(index.collectionId) } = given;
    const snapshot = await coverCollection(view, index.collectionId, ringRanges);
    const collection = view.catalog.byId(index.collectionId)!;
    const { where, filters, projection } = given;
    const wanted =
      given.wanted &&
      given.wanted + Math.min(own?.replaced.slots.end ?? 0, among?.size ?? Infinity);
    const request = {
      query,
      among,
      wanted,
      ...(!isAltered(view, collection) && { where, filters, projection }),
    };
    // Prepare the search even if there are no changes, because doing so validates the request.
    const searched = this.#searchedOf(index, collection);
    const search = searched.empty.search(request, noSlots);
    const bestFirst: (a: RankedHit, b: RankedHit) => number =
      search.isScattered === true ? () => 0 : hitOrder(this.#deps, collection);
    const holders = view.holdersOf(snapshot.map, collection.id, ringRanges);
    const found = this.#requests(snapshot, collection, holders, request).map(([state, part]) =>
      state.search(index.id, part),
    );
    const ranked = (hits: readonly RecordHit[]): RankedHit[] =>
      rankedHits(hits, collection, given).filter(({ uuid }) => own?.includes(uuid) !== true);
    try {
      if (found.length === 1 && own === undefined)
        for await (const hits of found[0]!) yield ranked(hits);
      else {
        const written = own
          ? [ownHits(searched, own.written, { query, wanted }, search, bestFirst)]
          : [];
        yield* mergeSorted([...written, ...found.map((each) => mapped(each, ranked))], bestFirst);
      }
    } catch (error) {
      await view.recover(error);
      throw error;
    }
  }

  async *measure(
    view: DistributedView,
    index: IndexInfo,
    query: Value,
    own: OwnWrites | undefined,
    { among, filter }: MeasureScope = {},
  ): AsyncGenerator<unknown, readonly number[], void> {
    const snapshot = await coverCollection(view, index.collectionId);
    const totals: number[] = [];
    const add = (numbers: readonly number[], sign: number): void =>
      numbers.forEach((each, i) => (totals[i] = (totals[i] ?? 0) + sign * each));
    const collection = view.catalog.byId(index.collectionId)!;
    if (filter !== undefined && (own !== undefined || isAltered(view, collection)))
      return undecided;
    const holders = view.holdersOf(snapshot.map, collection.id);
    let open = this.#requests(snapshot, collection, holders, { query, among }).map(
      ([state, part]) => state.measure(index.id, query, { among: part.among, filter }),
    );
    try {
      while (open.length > 0) {
        const steps = await Promise.all(open.map((each) => each.next()));
        for (const step of steps) if (step.done === true) add(step.value, 1);
        open = open.filter((_, i) => steps[i]!.done !== true);
        if (open.length > 0) yield;
      }
    } finally {
      if (open.length > 0) await Promise.all(open.map((each) => each.return([])));
    }
    if (own === undefined) return totals;
    const searched = this.#searchedOf(index, collection);
    for (const part of yield* ownMeasures(searched, own.replaced, query)) add(part, -1);
    for (const part of yield* ownMeasures(searched, own.written, query)) add(part, 1);
    return totals;
  }

  async edges(
    view: DistributedView,
    collectionId: number,
    request: EdgeRequest,
  ): Promise<EdgeLists> {
    const collection = view.catalog.byId(collectionId)!;
    if (isAltered(view, collection)) return [];
    const ringRanges = determinesPrefix(collection, request.end)
      ? ringRangesOfPrefixes(request.vertices.map(prefixOfId))
      : view.ringOf(collectionId);
    const snapshot = await coverCollection(view, collectionId, ringRanges);
    const responses = await Promise.all(
      view
        .holdersOf(snapshot.map, collectionId, ringRanges)
        .map(async (shard) => snapshot.at(shard).edges(collectionId, request)),
    );
    return request.vertices.map((_, i) => {
      const parts = responses.map((lists) => lists[i]);
      return parts.every((part) => part !== undefined) ? mergeEdges(parts, request) : undefined;
    });
  }

  /** Returns the request for each shard that can have hits. */
  #requests(
    snapshot: ShardStates,
    collection: CollectionInfo,
    holders: readonly number[],
    request: SearchRequest,
  ): readonly (readonly [ShardSnapshot, SearchRequest])[] {
    if (request.among === undefined) return holders.map((shard) => [snapshot.at(shard), request]);
    const byShard = new Map<number, Set<Uuid>>();
    for (const uuid of request.among) {
      const shard = snapshot.map.shardOf(ringTokenOf(collection.home, tokenOf(collection, uuid)));
      const part = byShard.get(shard);
      if (part === undefined) byShard.set(shard, new Set([uuid]));
      else part.add(uuid);
    }
    return [...byShard].map(([shard, among]) => [snapshot.at(shard), { ...request, among }]);
  }

  #searchedOf(index: IndexInfo, collection: CollectionInfo): SearchedIndex {
    let searched = this.#searched.get(index);
    if (searched === undefined) {
      const { indexKinds, cipher } = this.#deps;
      const segments = segmentsOf(indexKinds.of(index).segments!, index, cipher, () => collection);
      searched = { index, empty: segments.create(index), create: () => segments.create(index) };
      this.#searched.set(index, searched);
    }
    return searched;
  }
}

/** Whether this transaction has changed columns, which the shards then cannot filter by or return. */
function isAltered(view: DistributedView, { id, layout }: CollectionInfo): boolean {
  return readsDifferently(view.committedCatalog.byId(id)?.layout, layout);
}

async function* mapped<From, To>(
  items: AsyncIterable<From>,
  change: (item: From) => To,
): AsyncGenerator<To, void> {
  for await (const item of items) yield change(item);
}

function rankedHits(
  hits: readonly RecordHit[],
  collection: CollectionInfo,
  { projection }: SearchRequest,
): RankedHit[] {
  return hits.map((hit) => {
    if ('values' in hit) {
      const { uuid, score, isSettled, values } = hit;
      return { uuid, score, isSettled, record: new ProjectedRecord(uuid, projection!, values) };
    }
    const { key, value, score, isSettled, local } = hit;
    const virtual = onShard(key, virtualShard);
    const record = new CommittedRecord(collection, virtual, value);
    return { uuid: local?.uuid ?? record.uuid, score, isSettled, record };
  });
}
