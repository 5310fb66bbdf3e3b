import type { Value } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import { themisError, uuidFromBytes } from '@themisdb/protocol';
import type { EdgeLists, EdgeRequest } from '../contract/adjacency.ts';
import { pagedScan, type PagedBatch } from '../cache/paged-scan.ts';
import type { StoreContext } from '../context.ts';
import type { CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { SearchRequest } from '../contract/resident-index.ts';
import type { OpenState, RecordHit } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import {
  idAtEnd,
  isMeta,
  keyText,
  metaName,
  rangeOf,
  space,
  uuidOffsetInRecordKey,
} from '../keys.ts';
import { decodeCount, encodeCount } from '../log/counters.ts';
import { CommittedRecord } from '../record.ts';
import type { EntityChange } from '../resident/index-reader.ts';
import { mergeScan } from '../transaction/merge-scan.ts';
import type { Fragments } from '../spanning/fragments.ts';
import type { OwnedRanges } from '../transfer/owned.ts';
import type { Rewound, StateAt } from './recent-states.ts';

const noKey = '' as Rewound['text'];

/** Reads the state at a moment: its view, with what differs laid over it. */
export class StateReader implements OpenState {
  readonly catalog: number;
  readonly owned: OwnedRanges | undefined;
  readonly #context: StoreContext;
  readonly #state: StateAt;
  readonly #release: (state: StateAt) => void;
  readonly #fragments: Fragments | undefined;
  #isReleased = false;

  constructor(
    context: StoreContext,
    state: StateAt,
    parts: Pick<OpenState, 'catalog' | 'owned'> & {
      readonly release: (state: StateAt) => void;
      readonly fragments: Fragments | undefined;
    },
  ) {
    this.catalog = parts.catalog;
    this.owned = parts.owned;
    this.#context = context;
    this.#state = state;
    this.#release = parts.release;
    this.#fragments = parts.fragments;
    // Taken now: the engine may be written to before anybody reads.
    state.view.snapshot();
  }

  get index(): number {
    return this.#state.index;
  }

  get timestamp(): Timestamp {
    return this.#state.timestamp;
  }

  async get(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    if (keys.length === 1 && isMeta(keys[0]!, metaName.edition))
      return [this.#edition(idAtEnd(keys[0]!))];
    const { view, overlay, counts } = this.#state;
    const values = await this.#context.engine.multiGet(keys, { snapshot: view.snapshot() });
    if (overlay === undefined) return values;
    return values.map((value, i) => {
      const key = keys[i]!;
      if (isMeta(key, metaName.count))
        return encodeCount(decodeCount(value) + (counts.get(idAtEnd(key)) ?? 0));
      const there = overlay.get(keyText(key));
      return there === undefined ? value : there.value;
    });
  }

  async *scan(
    range: KvRange,
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncIterableIterator<KvEntry[]> {
    const { view, overlay } = this.#state;
    const snapshot = view.snapshot();
    const { gte, lt } = range;
    const over = overlay?.slice(gte === undefined ? noKey : keyText(gte), lt && keyText(lt)) ?? [];
    if (over.length === 0) {
      yield* this.#context.engine.scan(range, { ...options, snapshot });
      return;
    }
    const { limit, ...rest } = options;
    let left = limit ?? Infinity;
    const parts = {
      own: over,
      fromEngine: (entry: KvEntry): KvEntry => entry,
      fromOwn: ({ key, value }: Rewound): KvEntry | undefined => value && { key, value },
    };
    const batches = this.#context.engine.scan(range, { ...rest, snapshot });
    for await (const { rows } of mergeScan(batches, parts, options.reverse ?? false)) {
      yield rows.length > left ? rows.slice(0, left) : rows;
      left -= rows.length;
      if (left <= 0) return;
    }
  }

  async *search(id: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void> {
    const index = this.#mustHave(id);
    const { indexReader } = this.#context;
    const changes = this.#changesOf(index);
    for await (const hits of indexReader.search(this.#state.view, index, request, changes))
      yield hits.map(({ record, score }) => {
        const { recordKey: key, envelope: value } = record as CommittedRecord;
        return { key, value, score };
      });
  }

  edges(collectionId: number, request: EdgeRequest): Promise<EdgeLists> {
    const changes = this.#changesOf({ collectionId });
    return this.#context.indexReader.edges(this.#state.view, collectionId, request, changes);
  }

  measure(id: number, query: Value): AsyncGenerator<void, readonly number[], void> {
    const index = this.#mustHave(id);
    const { indexReader } = this.#context;
    return indexReader.measure(this.#state.view, index, query, this.#changesOf(index));
  }

  async *run(fragment: Value): AsyncGenerator<Value, void> {
    const { views, keys } = this.#context;
    const { view } = this.#state;
    // Whoever asked may release the state while this is still at work.
    views.holdAgain(view);
    try {
      const held = { state: this, catalog: view.catalog, scanCached: this.#scanCached.bind(this) };
      yield* this.#fragments!.run(keys.shard, held, fragment);
    } finally {
      views.release(view);
    }
  }

  /** Pages show the view, so they serve only where nothing is laid over it. */
  #scanCached(collection: CollectionInfo): AsyncIterable<PagedBatch> | undefined {
    if (this.#changesOf({ collectionId: collection.id }).length > 0) return undefined;
    const { view } = this.#state;
    return pagedScan({ view, snapshot: () => view.snapshot() }, this.#context, collection);
  }

  #edition(collectionId: number): Uint8Array | undefined {
    const { editions, views } = this.#context;
    const edition = editions.of(collectionId, { index: this.index, current: views.current.index });
    return edition === undefined ? undefined : encodeCount(edition);
  }

  #mustHave(index: number): IndexInfo {
    const found = this.#state.view.catalog.indexById(index);
    if (found !== undefined) return found;
    throw themisError('WRITE_CONFLICT', {
      message: 'an index is not ready on all shards yet; run the query again',
    });
  }

  /** Entities of a collection as they were at the moment, where the view differs. */
  #changesOf({ collectionId }: Pick<IndexInfo, 'collectionId'>): readonly EntityChange[] {
    const { view, overlay } = this.#state;
    const { gte, lt } = rangeOf(this.#context.keys.owned(space.record, collectionId));
    const collection = view.catalog.byId(collectionId)!;
    const changed = overlay?.slice(keyText(gte), keyText(lt)) ?? [];
    return changed.map(({ key, value }) => ({
      uuid: uuidFromBytes(key, uuidOffsetInRecordKey()),
      after: value && new CommittedRecord(collection, key, value),
    }));
  }

  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#release(this.#state);
  }
}
