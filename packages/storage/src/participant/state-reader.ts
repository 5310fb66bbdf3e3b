import type { Value } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import { themisError, uuidFromBytes } from '@themisdb/protocol';
import type { CatalogView } from '../catalog/catalog.ts';
import type { EdgeLists, EdgeRequest } from '../contract/adjacency.ts';
import type { CollectionInfo, IndexInfo } from '../contract/catalog.ts';
import type { SearchRequest } from '../contract/in-memory-index.ts';
import type { OwnedRanges, RecordHit, ShardSnapshot } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeCount, encodeCount } from '../format/counters.ts';
import {
  idAtEnd,
  isMeta,
  keyText,
  metaName,
  rangeOf,
  space,
  uuidOffsetInRecordKey,
} from '../format/keys.ts';
import { CommittedRecord } from '../format/record.ts';
import type { EntityChange } from '../index/memory/index-reader.ts';
import { pagedScan, type PagedBatch } from '../mvcc/paged-scan.ts';
import type { TransactionContext } from '../transaction/context.ts';
import { mergeScan } from '../transaction/merge-scan.ts';
import type { ParticipantContext } from './context.ts';
import type { Rewound, StateAt } from './recent-states.ts';

const noKey = '' as Rewound['text'];

/** Reads the state at a moment: its view, with what differs laid over it. */
export class StateReader implements ShardSnapshot {
  readonly catalog: number;
  readonly owned: OwnedRanges | undefined;
  readonly #context: ParticipantContext;
  readonly #state: StateAt;
  readonly #release: (state: StateAt) => void;
  readonly #fragments: FragmentHost | undefined;
  #isReleased = false;

  constructor(
    context: ParticipantContext,
    state: StateAt,
    parts: Pick<ShardSnapshot, 'catalog' | 'owned'> & {
      readonly release: (state: StateAt) => void;
      readonly fragments: FragmentHost | undefined;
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
    if (keys.length === 1 && isMeta(keys[0]!, metaName.collectionVersion))
      return [this.#collectionVersion(idAtEnd(keys[0]!))];
    const { view, writeBuffer, counts } = this.#state;
    const values = await this.#context.engine.multiGet(keys, { snapshot: view.snapshot() });
    if (writeBuffer === undefined) return values;
    return values.map((value, i) => {
      const key = keys[i]!;
      if (isMeta(key, metaName.count))
        return encodeCount(decodeCount(value) + (counts.get(idAtEnd(key)) ?? 0));
      const there = writeBuffer.get(keyText(key));
      return there === undefined ? value : there.value;
    });
  }

  async *scan(
    range: KvRange,
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncIterableIterator<KvEntry[]> {
    const { view, writeBuffer } = this.#state;
    const snapshot = view.snapshot();
    const { gte, lt } = range;
    const over =
      writeBuffer?.slice(gte === undefined ? noKey : keyText(gte), lt && keyText(lt)) ?? [];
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

  #collectionVersion(collectionId: number): Uint8Array | undefined {
    const { collectionVersions, views } = this.#context;
    const collectionVersion = collectionVersions.of(collectionId, {
      index: this.index,
      current: views.current.index,
    });
    return collectionVersion === undefined ? undefined : encodeCount(collectionVersion);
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
    const { view, writeBuffer } = this.#state;
    const { gte, lt } = rangeOf(this.#context.keys.owned(space.record, collectionId));
    const collection = view.catalog.byId(collectionId)!;
    const changed = writeBuffer?.slice(keyText(gte), keyText(lt)) ?? [];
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

/** Runs query fragments on a pinned state of a shard. The caller keeps the state pinned until the end. */
export interface FragmentHost {
  run(shard: number, pinned: PinnedState, fragment: Value): AsyncGenerator<Value, void>;
}

export interface PinnedState {
  readonly state: ShardSnapshot;
  readonly catalog: CatalogView;
  readonly scanCached: NonNullable<TransactionContext['scanCached']>;
}
