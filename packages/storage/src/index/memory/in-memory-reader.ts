import { assert, type Value } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { tokenOf } from '@themisdb/sharding';
import type { EdgeLists, EdgeRequest } from '../../contract/adjacency.ts';
import { type IndexInfo, type CollectionInfo } from '../../contract/catalog.ts';
import type {
  IndexSearch,
  SearchHit,
  SearchRequest,
  SlotHit,
} from '../../contract/in-memory-index.ts';
import type { StoredRecord } from '../../contract/transaction.ts';
import { CommittedRecord } from '../../format/record.ts';
import type { TransactionView } from '../../mvcc/read-views.ts';
import type { ShardState } from '../../mvcc/shard-state.ts';
import type { Generation } from './generation.ts';
import { hitOrder } from './hit-order.ts';
import type { InMemoryIndexes } from './in-memory-indexes.ts';
import type { EntityChange, IndexReader } from './index-reader.ts';

/**
 * The interval at which a search yields while its index is loading, so that the caller can check its
 * deadline.
 */
const waitMs = 20;
const waitMsMax = 10_000;

type Context = Pick<ShardState, 'engine' | 'env' | 'keys'> & {
  readonly inMemoryIndexes: InMemoryIndexes;
};

/** Reads the in-memory indexes of one shard. */
export class InMemoryReader implements IndexReader {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  async *search(
    view: TransactionView,
    index: IndexInfo,
    request: SearchRequest,
    changes: readonly EntityChange[],
  ): AsyncGenerator<readonly SearchHit[], void> {
    const { among } = request;
    const changed = changes.filter(({ uuid }) => among === undefined || among.has(uuid));
    const loading = this.#loaded(index, view);
    let next = await loading.next();
    for (; next.done !== true; next = await loading.next()) yield [];
    const generation = next.value;
    const wanted = request.wanted && request.wanted + changed.length;
    const collection = view.catalog.byId(index.collectionId)!;
    const keys = among && Array.from(among, (uuid) => this.#recordKey(collection, uuid));
    const search = generation.search({ ...request, wanted }, view.index, keys);
    const isChanged = new Set<Uuid>(changed.map(({ uuid }) => uuid));
    const bestFirst = hitOrder(this.#context, collection);
    /** Hits with exact scores, held back until no better hit can follow. */
    let held = changed
      .flatMap(({ after }) => (after === undefined ? [] : hitOf(search, after)))
      .sort(bestFirst);
    for (const { slots, worst } of portionsOf(search, wanted)) {
      const committed = slots.flatMap(({ slot, score }) => {
        const uuid = generation.uuidOf(slot);
        return isChanged.has(uuid) ? [] : [{ uuid, score }];
      });
      const hits = await this.#withRecords(view, index, search, committed);
      if (worst === undefined || (held.length === 0 && search.isApproximate !== true)) yield hits;
      else {
        held = [...held, ...hits].sort(bestFirst);
        const best = { uuid: generation.uuidOf(worst.slot), score: worst.score };
        const waiting = held.filter((hit) => bestFirst(hit, best) > 0);
        const isReady = held.slice(0, held.length - waiting.length);
        held = waiting;
        yield isReady;
      }
    }
    if (held.length > 0) yield held;
  }

  async *measure(
    view: TransactionView,
    index: IndexInfo,
    query: Value,
    changes: readonly EntityChange[],
  ): AsyncGenerator<void, readonly number[], void> {
    const generation = yield* this.#loaded(index, view);
    const isChanged = new Set<Uuid>(changes.map(({ uuid }) => uuid));
    const totals = [...(yield* generation.measure(query, view.index, isChanged))];
    for (const { after } of changes) {
      if (after === undefined) continue;
      const added = generation.index.measureOf!(query, after);
      for (const [i, each] of added.entries()) totals[i]! += each;
    }
    return totals;
  }

  async edges(
    view: TransactionView,
    collectionId: number,
    request: EdgeRequest,
    changes: readonly EntityChange[],
  ): Promise<EdgeLists> {
    const generation = this.#context.inMemoryIndexes.adjacency(
      collectionId,
      view.index,
      request.vertices.length,
    );
    if (generation === undefined) return [];
    const visible = generation.table.visibleAt(view.index);
    if (changes.length === 0) return generation.index.read(request, (slot) => visible.has(slot));
    const collection = view.catalog.byId(collectionId)!;
    const keys = changes.map(({ uuid }) => this.#recordKey(collection, uuid));
    const replaced = new Set(generation.slotsOf(keys, view.index));
    const path = { steps: [request.end] };
    const incomplete = new Set(changes.map(({ after }) => after?.read(path)));
    return generation.index
      .read(request, (slot) => visible.has(slot) && !replaced.has(slot))
      .map((list, i) => (incomplete.has(request.vertices[i]) ? undefined : list));
  }

  /**
   * Returns the build of the index that serves the transaction's snapshot. Yields periodically while that
   * build is still loading.
   */
  async *#loaded(index: IndexInfo, view: TransactionView): AsyncGenerator<void, Generation, void> {
    const { inMemoryIndexes, env } = this.#context;
    const endMs = env.clock.monotonicMs() + waitMsMax;
    for (;;) {
      const generation = inMemoryIndexes.find(index, view.index);
      if (generation.isLoaded) return generation;
      if (env.clock.monotonicMs() >= endMs) throw stillLoading(index, generation);
      yield;
      await Promise.race([generation.loaded, env.timers.sleep(waitMs)]);
    }
  }

  async #withRecords(
    view: TransactionView,
    index: IndexInfo,
    search: IndexSearch,
    found: readonly { readonly uuid: Uuid; readonly score: number }[],
  ): Promise<HitWithUuid[]> {
    if (found.length === 0) return [];
    const collection = view.catalog.byId(index.collectionId)!;
    const keys = found.map(({ uuid }) => this.#recordKey(collection, uuid));
    const records = await this.#context.engine.multiGet(keys, { snapshot: view.snapshot() });
    return records.flatMap((envelope, i) => {
      assert(envelope !== undefined, 'every visible slot has a record');
      const record = new CommittedRecord(collection, keys[i]!, envelope);
      return search.isApproximate === true ? hitOf(search, record) : { ...found[i]!, record };
    });
  }

  #recordKey(collection: CollectionInfo, uuid: Uuid): Uint8Array {
    return this.#context.keys.record(collection.id, tokenOf(collection, uuid), uuid);
  }
}

function stillLoading({ name }: IndexInfo, { table, expected }: Generation): Error {
  return themisError('INDEX_LOADING', {
    message: `index "${name}" is being loaded into memory and has ${table.living} of about ${expected} entities; try again shortly`,
    details: { index: name, entities: table.living, expected },
  });
}

interface Portion {
  readonly slots: readonly SlotHit[];
  /** A bound for the remaining hits: no later hit has a better score than this one. */
  readonly worst: SlotHit | undefined;
}

/**
 * Groups hits into batches whose records are read together. If the scores are only estimates, the first batch
 * is limited to the hits that could be among the best `wanted`.
 */
function* portionsOf(search: IndexSearch, wanted: number | undefined): Generator<Portion, void> {
  for (const slots of search.hits()) {
    const likely = wanted === undefined ? undefined : slots[wanted - 1]?.likely;
    const cut = likely === undefined ? -1 : slots.findIndex(({ score }) => score < likely);
    if (cut > 0) yield { slots: slots.slice(0, cut), worst: slots[cut] };
    yield { slots: cut > 0 ? slots.slice(cut) : slots, worst: slots.at(-1) };
  }
}

interface HitWithUuid extends SearchHit {
  readonly uuid: Uuid;
}

function hitOf(search: IndexSearch, record: StoredRecord): HitWithUuid[] {
  const score = search.score(record);
  return score === undefined ? [] : [{ uuid: record.uuid, record, score }];
}
