import { type Value, resultOf, type Reads } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError, uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import { type IndexInfo, type CollectionInfo } from '@themisdb/catalog';
import type {
  CountedReach,
  EdgeLists,
  EdgeRequest,
  ReachRequest,
} from '../../contract/adjacency.ts';
import {
  scoreOf,
  undecided,
  type IndexSearch,
  type LocalIndex,
  type MeasureScope,
  type SearchHit,
  type SearchRequest,
  type SearchSteps,
} from '../../contract/search-index.ts';
import { ownedPrefixBytes, tokenBytes } from '../../format/keys.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { ReadView } from '../../mvcc/read-views.ts';
import type { ShardState } from '../../mvcc/shard-state.ts';
import { vertexId } from '../memory/edge-values.ts';
import { ColumnSearch } from './column-search.ts';
import { ExactFilter } from './exact-filter.ts';
import { HeldHits, type RankedHit } from './held-hits.ts';
import { hitOrder } from './hit-order.ts';
import type { EntityChange } from './entity-change.ts';
import { segmentsAt, type Layout, type VisibleSegment } from './layout.ts';
import {
  isBatch,
  mergeHits,
  readOwners,
  type SegmentHit,
  type SegmentSearch,
} from './merge-hits.ts';
import { ProjectedRecord } from './projected-record.ts';
import { ScannedSearch } from './scanned-search.ts';
import type { SearchIndexes } from './search-indexes.ts';
import type { Segment } from './segment.ts';
import type { SegmentedIndex } from './segmented-index.ts';
import { narrowed, without } from './slot-sets.ts';

/**
 * The interval at which a search yields while its index is loading, so that the caller can check its
 * deadline.
 */
const waitMs = 20;
const waitMsMax = 10_000;

type Context = Pick<ShardState, 'engine' | 'env' | 'keys'> & {
  readonly searchIndexes: SearchIndexes;
};

/** Reads the search indexes and adjacency lists of one shard. */
export class ShardIndexReader {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  async *search(
    view: ReadView,
    index: IndexInfo,
    request: SearchRequest,
    changes: readonly EntityChange[],
  ): AsyncGenerator<readonly SearchHit[], void> {
    const { searchIndexes } = this.#context;
    if (!this.#isIndexed(view, index) && (await this.#mayScan(view, index)))
      return yield* this.#scanned(view, index, changes).hits(request);
    if (!searchIndexes.find(index).isLoaded) for await (const _ of this.#loading(index)) yield [];
    for (const step of this.#searchLoaded(view, index, request, changes)) {
      if (step instanceof Promise) await step;
      else yield step ?? [];
    }
  }

  async *measure(
    view: ReadView,
    index: IndexInfo,
    query: Value,
    changes: readonly EntityChange[],
    scope: MeasureScope = {},
  ): AsyncGenerator<void, readonly number[], void> {
    const { searchIndexes } = this.#context;
    if (!this.#isIndexed(view, index) && (await this.#mayScan(view, index))) {
      if (scope.filter !== undefined) return undecided;
      const totals: number[] = [];
      const scanned = this.#scanned(view, index, changes);
      yield* scanned.measure(query, scope.among, (numbers) => addTo(totals, numbers));
      return totals;
    }
    if (!searchIndexes.find(index).isLoaded) yield* this.#loading(index);
    const steps = this.#measureLoaded(view, index, { query, changes, ...scope });
    try {
      for (let next = steps.next(); ; next = steps.next()) {
        if (next.done === true) return next.value;
        if (next.value instanceof Promise) await next.value;
        else yield;
      }
    } finally {
      steps.return([]);
    }
  }

  /** Returns undefined unless the index is loaded, and serves the snapshot. */
  tryLocal(view: ReadView, index: IndexInfo): LocalIndex | undefined {
    const { searchIndexes } = this.#context;
    if (!this.#isIndexed(view, index) || !searchIndexes.find(index).isLoaded) return undefined;
    return {
      search: (request) => this.#searchLoaded(view, index, request, []),
      measure: (query, scope) => this.#measureLoaded(view, index, { query, changes: [], ...scope }),
    };
  }

  *#searchLoaded(
    view: ReadView,
    index: IndexInfo,
    request: SearchRequest,
    changes: readonly EntityChange[],
  ): SearchSteps {
    const { searchIndexes } = this.#context;
    const segmented = searchIndexes.find(index);
    const collection = view.catalog.byId(index.collectionId)!;
    const pin = segmented.pin(view.index);
    try {
      const kind = searchIndexes.kindOf(index);
      const columns = new ColumnSearch(segmented.columns, collection, kind, request);
      const asked = { view, collection, segmented, layout: pin.layout, columns };
      yield* this.#search(asked, request, changes);
    } finally {
      pin.release();
    }
  }

  /** Sums the statistics of the segments. Changed entities count as they are now. */
  *#measureLoaded(
    view: ReadView,
    index: IndexInfo,
    { query, changes, among, filter }: Measured,
  ): Reads<readonly number[]> {
    const at = view.index;
    const collection = view.catalog.byId(index.collectionId)!;
    const changed = changes.map(({ uuid }) => this.#ownerOf(collection, uuid));
    const owners = among && Array.from(among, (uuid) => this.#ownerOf(collection, uuid));
    const { searchIndexes } = this.#context;
    const segmented = searchIndexes.find(index);
    const exact =
      filter && new ExactFilter(filter, segmented.columns, collection, searchIndexes.kindOf(index));
    const totals: number[] = [];
    const pin = segmented.pin(at);
    try {
      for (const { segment, visible } of withEntities(yield* segmentsAt(pin.layout, at))) {
        assert(segment.index.measure !== undefined, 'only indexes that can measure are asked to');
        const passing = exact === undefined ? visible : yield* exact.select(segment, visible);
        if (passing === undefined) return undecided;
        const slots = changed.length === 0 ? [] : yield* segment.slotsOf(changed, at);
        const hidden = slots.filter((slot) => slot >= 0);
        const measured = hidden.length === 0 ? passing : without(passing, new Set(hidden));
        const few = owners && (yield* sortedSlotsOf(owners, segment, at));
        addTo(
          totals,
          yield* segment.index.measure(query, few ? narrowed(measured, few) : measured),
        );
      }
    } finally {
      pin.release();
    }
    const { index: any } = pin.layout.memory[0]!;
    for (const { uuid, after } of changes) {
      if (after === undefined || among?.has(uuid) === false) continue;
      const passes = exact === undefined || exact.test(after);
      if (passes === undefined) return undecided;
      if (passes) addTo(totals, any.measureOf!(query, after));
    }
    return totals;
  }

  edges(
    view: ReadView,
    collectionId: number,
    request: EdgeRequest,
    changes: readonly EntityChange[],
  ): EdgeLists {
    const { adjacency } = this.#context.searchIndexes;
    const build = adjacency.find(collectionId, view.index, request);
    if (build === undefined) return [];
    const { lists } = build;
    if (changes.length === 0) return lists.read(request, view.index, []);
    const collection = view.catalog.byId(collectionId)!;
    const replaced = changes.map(({ uuid }) => this.#ownerOf(collection, uuid));
    const link = request.link?.[request.end];
    const path = { steps: [link?.column ?? request.end] };
    const incomplete = new Set(
      changes.map(({ after }) => after && vertexId(link, after.read(path))),
    );
    return lists
      .read(request, view.index, replaced)
      .map((list, i) => (incomplete.has(request.vertices[i]) ? undefined : list));
  }

  /** Returns undefined if the lists are not loaded, or the search gives up. */
  tryReach(view: ReadView, collectionId: number, request: ReachRequest): CountedReach | undefined {
    const { start, ends, link, needsRecords, filter } = request;
    const asked = { end: ends[0]!, vertices: [start], link, needsRecords, filter };
    const build = this.#context.searchIndexes.adjacency.find(collectionId, view.index, asked);
    return build?.lists.reach(request, view.index);
  }

  #isIndexed(view: ReadView, index: IndexInfo): boolean {
    const { searchIndexes } = this.#context;
    return searchIndexes.has(index) && searchIndexes.find(index).reachesBackTo(view.index);
  }

  /**
   * Whether a snapshot that its index does not serve is searched without it. That is so if the index is gone, or if there is
   * nothing to scan, as before the first load into a table. Otherwise, another attempt with a newer snapshot is cheaper.
   */
  async #mayScan(view: ReadView, index: IndexInfo): Promise<boolean> {
    return (
      !this.#context.searchIndexes.has(index) || (await this.#scanned(view, index, []).isEmpty())
    );
  }

  #scanned(view: ReadView, index: IndexInfo, changes: readonly EntityChange[]): ScannedSearch {
    const collection = view.catalog.byId(index.collectionId)!;
    const empty = this.#context.searchIndexes.segmentsOf(index, collection).create(index);
    return new ScannedSearch(this.#context, view.snapshot(), collection, empty, changes);
  }

  *#search(asked: Asked, request: SearchRequest, changes: readonly EntityChange[]): SearchSteps {
    const { among } = request;
    const changed = changes.filter(({ uuid }) => among === undefined || among.has(uuid));
    const wanted = request.wanted && request.wanted + changed.length;
    const searches = yield* this.#prepare(
      asked,
      wanted === request.wanted ? request : { ...request, wanted },
    );
    const { search } = searches.at(-1)!;
    const isChanged = new Set<Uuid>(changed.map(({ uuid }) => uuid));
    const held = new HeldHits(hitOrder(this.#context, asked.collection), {
      read: (owners) => recordsOf(asked, owners),
      countMax: () => asked.segmented.recordsAtOnce,
    });
    for (const [i, { after: record }] of changed.entries()) {
      const score = record && (yield* scoreOf(search, record));
      if (score !== undefined) held.add({ score, record: record! });
      if (i % changesPerStep === changesPerStep - 1) yield;
    }
    const filled = searches.filter(({ segment }) => segment.count > 0);
    // The size of a record is unknown until it has been read, so the portions grow.
    let fetched = 0;
    const stepMax = search.isApproximate === true ? rescoredPerStep : Infinity;
    const sizeMax = (): number =>
      Math.min(firstPortionMax + 3 * fetched, stepMax, asked.segmented.recordsAtOnce);
    for (const step of mergeHits(filled, wanted)) {
      if (!isBatch(step) || step.length === 0) {
        yield isBatch(step) ? undefined : step;
        continue;
      }
      for (const { portion, worst } of portionsOf(step, wanted, sizeMax)) {
        fetched += portion.length;
        const passing = yield* asked.columns.filter(portion);
        yield* readOwners([...passing, worst]);
        const committed =
          isChanged.size === 0 ? passing : passing.filter((hit) => !isChanged.has(uuidOf(hit)));
        const hits = yield* request.projection === undefined
          ? withRecords(asked, search, committed)
          : withProjection(asked, search, committed, request.projection);
        if (held.isEmpty && portion.every((hit) => hasExactScore(hit, search))) yield hits;
        else {
          for (const hit of hits) held.add(hit);
          const bound = { uuid: uuidOf(worst), score: worst.score, owner: worst.owner };
          if (held.hasReady(bound)) yield* held.release(bound);
          else yield;
        }
      }
    }
    yield* held.release();
  }

  /** Prepares the search of each segment, restricted to the slots that can pass the request's filters. */
  *#prepare(
    { view, collection, layout, columns }: Asked,
    request: SearchRequest,
  ): Reads<SegmentSearch[]> {
    const { among } = request;
    const owners = among && Array.from(among, (uuid) => this.#ownerOf(collection, uuid));
    const searches: SegmentSearch[] = [];
    for (const { segment, visible } of withEntities(yield* segmentsAt(layout, view.index))) {
      const few = owners && (yield* sortedSlotsOf(owners, segment, view.index));
      const search = segment.index.search(
        request,
        yield* columns.candidates(segment, visible, few),
      );
      searches.push({ segment, search });
    }
    return searches;
  }

  /** Yields periodically until the index is loaded. */
  async *#loading(index: IndexInfo): AsyncGenerator<void, void, void> {
    const { searchIndexes, env } = this.#context;
    const endMs = env.clock.monotonicMs() + waitMsMax;
    for (
      let found = searchIndexes.find(index);
      !found.isLoaded;
      found = searchIndexes.find(index)
    ) {
      found.store.mustBeCurrent();
      if (env.clock.monotonicMs() >= endMs) {
        const { entities, expected } = searchIndexes.statistics(index)!;
        throw themisError('INDEX_LOADING', {
          message: `index "${index.name}" is being built and has ${entities} of about ${expected} entities; try again shortly`,
          details: { index: index.name, entities, expected },
        });
      }
      const changed = found.changed();
      yield;
      await Promise.race([changed, env.timers.sleep(waitMs)]);
    }
  }

  #ownerOf(collection: CollectionInfo, uuid: Uuid): Uint8Array {
    const key = this.#context.keys.record(collection.id, tokenOf(collection, uuid), uuid);
    return key.subarray(ownedPrefixBytes);
  }
}

/** The writes of a transaction that a search scores between two pauses. */
const changesPerStep = 512;
const firstPortionMax = 32;
/** The records that an approximate search scores between two pauses, in about a millisecond. All of them may be held back. */
const rescoredPerStep = 64;

interface Asked {
  readonly view: ReadView;
  readonly collection: CollectionInfo;
  readonly segmented: SegmentedIndex;
  readonly layout: Layout;
  readonly columns: ColumnSearch;
}

/** Leaves out empty segments. One segment always remains, because it validates the request. */
function withEntities(all: readonly VisibleSegment[]): readonly VisibleSegment[] {
  const filled = all.filter(({ segment }) => segment.count > 0);
  return filled.length > 0 ? filled : all.slice(-1);
}

function* sortedSlotsOf(
  owners: readonly Uint8Array[],
  segment: Segment,
  at: number,
): Reads<Int32Array> {
  const slots = yield* segment.slotsOf(owners, at);
  return Int32Array.from(slots.filter((slot) => slot >= 0)).sort();
}

interface Measured extends MeasureScope {
  readonly query: Value;
  readonly changes: readonly EntityChange[];
}

function addTo(totals: number[], numbers: readonly number[]): void {
  numbers.forEach((each, i) => (totals[i] = (totals[i] ?? 0) + each));
}

function* recordsOf(
  { view, collection, segmented }: Asked,
  owners: readonly Uint8Array[],
): Reads<CommittedRecord[]> {
  const records = yield* resultOf(segmented.readRecords(owners, view.snapshot()));
  return records.map(({ key, value }) => {
    assert(value !== undefined, 'every visible slot has a record');
    return new CommittedRecord(collection, key, value);
  });
}

function hasExactScore({ isSettled }: SegmentHit, { isApproximate }: IndexSearch): boolean {
  return isSettled === true || isApproximate !== true;
}

function* withRecords(
  asked: Asked,
  search: IndexSearch,
  found: readonly SegmentHit[],
): Reads<RankedHit[]> {
  const hits: RankedHit[] = [];
  if (found.length === 0) return hits;
  const owners = found.map(({ owner }) => owner!);
  for (const [i, record] of (yield* recordsOf(asked, owners)).entries()) {
    const hit = found[i]!;
    const { owner, isSettled } = hit;
    asked.columns.noteFetched(hit, record);
    const score = hasExactScore(hit, search) ? hit.score : yield* scoreOf(search, record);
    if (score !== undefined) hits.push({ score, record, owner, isSettled });
  }
  return hits;
}

/** Reads only the records of the hits that have to be tested or rescored, or whose attributes are not all in columns. */
function* withProjection(
  asked: Asked,
  search: IndexSearch,
  found: readonly SegmentHit[],
  paths: NonNullable<SearchRequest['projection']>,
): Reads<RankedHit[]> {
  const projected = yield* asked.columns.project(
    found,
    (hit) => hit.isSettled !== false && hasExactScore(hit, search),
  );
  const others = yield* withRecords(
    asked,
    search,
    found.filter((_, i) => projected[i] === undefined),
  );
  const hits: RankedHit[] = [];
  let next = 0;
  for (let i = 0; i < found.length; i++) {
    const { score, owner, isSettled } = found[i]!;
    const values = projected[i];
    if (values !== undefined)
      hits.push({ score, record: new ProjectedRecord(owner!, paths, values), owner, isSettled });
    // Rescoring may have dropped the hit.
    else if (others[next]?.owner === owner) hits.push(others[next++]!);
  }
  return hits;
}

interface Portion {
  readonly portion: readonly SegmentHit[];
  /** A bound for the remaining hits: no later hit has a better score than this one. */
  readonly worst: SegmentHit;
}

/**
 * Divides hits into batches whose records are read together. If the scores are only estimates, the first batch
 * is limited to the hits that could be among the best `wanted`.
 */
function* portionsOf(
  hits: readonly SegmentHit[],
  wanted: number | undefined,
  sizeMax: () => number,
): Generator<Portion, void> {
  const likely = wanted === undefined ? undefined : hits[wanted - 1]?.likely;
  const cut = likely === undefined ? -1 : hits.findIndex(({ score }) => score < likely);
  for (let start = 0, end; start < hits.length; start = end) {
    end = Math.min(start + sizeMax(), start < cut ? cut : hits.length);
    yield { portion: hits.slice(start, end), worst: hits[end] ?? hits[end - 1]! };
  }
}

function uuidOf({ owner }: SegmentHit): Uuid {
  return uuidFromBytes(owner!, tokenBytes);
}
