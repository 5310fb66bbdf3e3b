import { readBounded } from './bounded-read.ts';
import {
  andThen,
  emptyBytes,
  thresholds,
  type Awaitable,
  type Value,
  TimeSlice,
} from '@themisdb/base';
import {
  blockOf,
  liveBlocks,
  scanBlocks,
  scanFiles,
  type PackedRun,
  type KvBlock,
  type KvEntry,
  type KvRange,
  type ScanOptions,
  type KvCursor,
  type KvSpan,
  stalledCursor,
} from '@themisdb/kv';
import { uuidFromBytes } from '@themisdb/protocol';
import type { IndexInfo } from '@themisdb/catalog';
import type { CatalogView } from '../catalog/catalog.ts';
import type {
  CountedReach,
  EdgeList,
  EdgeLists,
  EdgeRequest,
  ReachRequest,
} from '../contract/adjacency.ts';
import type { LocalIndex, MeasureScope, SearchRequest } from '../contract/search-index.ts';
import type { FragmentOutput, OwnedRanges } from '../contract/shard.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeCount, encodeCount } from '../format/counters.ts';
import {
  idAtEnd,
  isMeta,
  keyText,
  metaName,
  ownerOf,
  rangeOf,
  space,
  uuidOffsetInRecordKey,
} from '../format/keys.ts';
import { ProjectedRecord } from '../index/segments/projected-record.ts';
import { CommittedRecord } from '../format/record.ts';
import type { EntityChange } from '../index/segments/entity-change.ts';
import { mergeScan } from '../commit/merge-scan.ts';
import type { ParticipantContext } from './context.ts';
import type { PinnedState } from './in-doubt.ts';
import { ownedIn, mustMatchSchema } from './preconditions.ts';
import type { Patch } from './recent-states.ts';
import type { FragmentRequest, RecordHit, SchemaVersions, ShardSnapshot } from './shard.ts';
import { overlaidRows, type ColumnRows } from '../mvcc/columns/column-rows.ts';
import type { ColumnSource } from '../mvcc/columns/decode-columns.ts';
import type { KeyRange } from '../index/range.ts';
import { scanSegments } from '../mvcc/segment-scan.ts';
import { envelopeBytes } from '../format/envelope.ts';

/** Runs query fragments. The caller keeps the snapshots on this node open until the fragment ends. */
export interface FragmentHost {
  /** @param catalog The catalog of one scanned shard, which lacks the collections that are empty there. */
  run(request: FragmentRequest, catalog: CatalogView): AsyncGenerator<FragmentOutput, void>;
}

type Values = (Uint8Array | undefined)[];

/** Reads a snapshot of this node's replica. See `ShardSnapshot`. */
export class StateReader implements ShardSnapshot {
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly historyStart: Timestamp;
  readonly owned: OwnedRanges;
  readonly #context: ParticipantContext;
  readonly #pinned: PinnedState;
  readonly #schema: SchemaVersions;
  readonly #fragments: FragmentHost | undefined;
  #checkedDefinitions = 0;

  constructor(
    context: ParticipantContext,
    pinned: PinnedState,
    schema: SchemaVersions,
    fragments: FragmentHost | undefined,
  ) {
    this.index = pinned.state.index;
    this.timestamp = pinned.state.timestamp;
    this.historyStart = context.retained.current.historyStart;
    this.owned = ownedIn(context, pinned.state.view.catalog);
    this.#context = context;
    this.#pinned = pinned;
    this.#schema = schema;
    this.#fragments = fragments;
  }

  get isLogPrefix(): boolean {
    return this.#pinned.isLogPrefix;
  }

  get catalog(): CatalogView {
    return this.#pinned.state.view.catalog;
  }

  withSchema(schema: SchemaVersions): ShardSnapshot {
    return new StateReader(this.#context, this.#pinned, schema, this.#fragments);
  }

  get(keys: readonly Uint8Array[], areExpected = false, bytesMax?: number): Awaitable<Values> {
    const settling = this.#pinned.settle({ keys }, this.#schema);
    if (settling !== undefined) return settling.then(() => this.get(keys, areExpected, bytesMax));
    if (asksCollectionVersion(keys)) return [this.#collectionVersion(idAtEnd(keys[0]!))];
    const stored = this.#stored(keys, areExpected, bytesMax);
    return this.#pinned.state.patches === undefined
      ? stored
      : andThen(stored, (values) => this.#patched(keys, values));
  }

  getOne(key: Uint8Array, isExpected: boolean): Awaitable<Uint8Array | undefined> {
    if (!this.#isPlain()) return andThen(this.get([key], isExpected), ([value]) => value);
    const { engine, keyFilters } = this.#context;
    if (!isExpected && keyFilters.isSurelyAbsent(key)) return undefined;
    return engine.get(key, { snapshot: this.#pinned.state.view.snapshot() });
  }

  /** Whether the engine's snapshot has all that this state has. @throws WRITE_CONFLICT if a definition is outdated. */
  #isPlain(): boolean {
    const pinned = this.#pinned;
    pinned.mustBeOpen();
    if (!pinned.isLogPrefix) return false;
    // A transaction only adds to the definitions that it uses.
    if (this.#checkedDefinitions !== this.#schema.size)
      mustMatchSchema(pinned.state.view.catalog, this.#schema);
    this.#checkedDefinitions = this.#schema.size;
    return true;
  }

  #patched(keys: readonly Uint8Array[], values: Values): Values {
    const { patches, counts } = this.#pinned.state;
    return values.map((value, i) => {
      const key = keys[i]!;
      if (isMeta(key, metaName.count))
        return encodeCount(decodeCount(value) + (counts!.get(idAtEnd(key)) ?? 0));
      const patch = patches!.get(keyText(key));
      return patch === undefined ? value : patch.value;
    });
  }

  async *scan(
    range: KvRange,
    { reverse, limit, batchEntries, keysOnly }: Omit<ScanOptions, 'snapshot'>,
  ): AsyncGenerator<KvEntry[], void> {
    const settling = this.#pinned.settle({ range }, this.#schema);
    if (settling !== undefined) await settling;
    const { view, patches } = this.#pinned.state;
    const { engine, splits } = this.#context;
    const snapshot = view.snapshot();
    const { gte = emptyBytes, lt } = range;
    const own = patches?.slice(keyText(gte), lt && keyText(lt)) ?? [];
    const isOwned = splits.disowned.filterFor(view, range.gte);
    if (own.length === 0 && isOwned === undefined)
      return void (yield* engine.scan(range, { snapshot, reverse, limit, batchEntries, keysOnly }));
    let left = limit ?? Infinity;
    const sources = {
      own,
      fromEngine: (entry: KvEntry): KvEntry => entry,
      fromOwn: ({ key, value }: Patch): KvEntry | undefined => value && { key, value },
    };
    const batches = engine.scan(range, { snapshot, reverse, batchEntries, keysOnly });
    for await (const merged of mergeScan(batches, sources, reverse ?? false)) {
      const rows = isOwned === undefined ? merged.rows : merged.rows.filter(isOwned);
      if (rows.length === 0) continue;
      yield rows.length > left ? rows.slice(0, left) : rows;
      left -= rows.length;
      if (left <= 0) return;
    }
  }

  cursor(range: KvSpan, reverse: boolean): KvCursor {
    const { view } = this.#pinned.state;
    const { engine, splits } = this.#context;
    if (!this.#isPlain()) return stalledCursor;
    if (splits.disowned.filterFor(view, range.gte) !== undefined) return stalledCursor;
    return engine.cursor?.(range, { snapshot: view.snapshot(), reverse }) ?? stalledCursor;
  }

  async *scanFiles(range: KvRange): AsyncIterable<KvBlock | PackedRun> {
    await this.#pinned.settle({ range }, this.#schema);
    const { view, patches } = this.#pinned.state;
    const { engine, env, splits } = this.#context;
    const own = patches?.slice(keyText(range.gte!), keyText(range.lt!)) ?? [];
    const options = { snapshot: view.snapshot() };
    if (splits.disowned.filterFor(view, range.gte) !== undefined)
      for await (const batch of this.scan(range, {})) yield blockOf(batch);
    else if (own.length > 0)
      yield* liveBlocks([[blockOf(own)].values(), scanBlocks(engine, range, options)]);
    else yield* scanFiles(engine, range, options, () => TimeSlice.urgent(env).pause());
  }

  async scanColumns(
    range: KeyRange,
    sources: readonly ColumnSource[],
  ): Promise<AsyncIterable<ColumnRows> | undefined> {
    await this.#pinned.settle({ collection: ownerOf(range.gte) }, this.#schema);
    const { view, patches } = this.#pinned.state;
    const later = patches?.slice(keyText(range.gte), keyText(range.lt)) ?? [];
    if (later.length > thresholds.overlaidRowsMax) return undefined;
    const changes = later.map(({ key, value }) => ({
      key,
      body: value && { bytes: value, bodyStart: envelopeBytes },
    }));
    const scan = scanSegments(this.#context, view, range, sources);
    return changes.length === 0 ? scan : overlaidRows(scan, sources, changes);
  }

  async *search(id: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void> {
    const index = await this.#index(id);
    if (index === undefined) return;
    const changes = this.#changesOf(index.collectionId);
    const found = this.#context.indexReader.search(
      this.#pinned.state.view,
      index,
      request,
      changes,
    );
    for await (const hits of found)
      yield hits.map(({ record, score, isSettled }) => {
        if (record instanceof ProjectedRecord)
          return { uuid: record.uuid, score, isSettled, values: record.values };
        const { recordKey: key, envelope: value } = record as CommittedRecord;
        return { key, value, score, isSettled, local: record };
      });
  }

  async *measure(
    id: number,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void> {
    const index = await this.#index(id);
    if (index === undefined) return [];
    const changes = this.#changesOf(index.collectionId);
    return yield* this.#context.indexReader.measure(
      this.#pinned.state.view,
      index,
      query,
      changes,
      scope,
    );
  }

  tryLocalIndex(id: number): LocalIndex | undefined {
    if (!this.#isPlain()) return undefined;
    const { view } = this.#pinned.state;
    const index = view.catalog.indexById(id);
    return index && this.#context.indexReader.tryLocal(view, index);
  }

  async edges(collection: number, request: EdgeRequest): Promise<EdgeLists> {
    await this.#pinned.settle({ collection }, this.#schema);
    const { view } = this.#pinned.state;
    if (view.catalog.byId(collection) === undefined) return request.vertices.map(() => noEdges);
    return this.#context.indexReader.edges(view, collection, request, this.#changesOf(collection));
  }

  tryReach(collection: number, request: ReachRequest): CountedReach | undefined {
    if (!this.#isPlain()) return undefined;
    return this.#context.indexReader.tryReach(this.#pinned.state.view, collection, request);
  }

  tryEdges(collection: number, request: EdgeRequest): EdgeLists {
    if (!this.#isPlain()) return [];
    return this.#context.indexReader.edges(this.#pinned.state.view, collection, request, []);
  }

  async *run(request: FragmentRequest): AsyncGenerator<FragmentOutput, void> {
    const { collections, schema, states } = request;
    const collection = collections[0]!;
    const pinnedOf = (shard: number): PinnedState => (states.get(shard) as StateReader).#pinned;
    const catalogOf = (shard: number): CatalogView => pinnedOf(shard).state.view.catalog;
    for (const { shard } of request.scanned) await pinnedOf(shard).settle({ collection }, schema);
    const scanned = request.scanned.filter(({ shard }) => catalogOf(shard).byId(collection));
    if (scanned.length === 0) return;
    // The caller may release the snapshots while the fragment is still running.
    const local = [...states.values()].filter((state) => state instanceof StateReader);
    for (const state of local) state.#pinned.mustBeOpen();
    for (const state of local) state.#context.views.holdAgain(state.#pinned.state.view);
    try {
      yield* this.#fragments!.run({ ...request, scanned }, catalogOf(scanned[0]!.shard));
    } finally {
      for (const state of local) state.#context.views.release(state.#pinned.state.view);
    }
  }

  confirm(): Awaitable<void> {
    return this.#pinned.confirm();
  }

  release(): void {
    this.#pinned.release();
  }

  /** Reads keys from the base snapshot, skipping those that a Bloom filter shows to be absent. */
  #stored(keys: readonly Uint8Array[], areExpected: boolean, bytesMax?: number): Awaitable<Values> {
    const { engine, keyFilters } = this.#context;
    if (keys.length !== 1) return this.#storedMany(keys, areExpected, bytesMax);
    if (!areExpected && keyFilters.isSurelyAbsent(keys[0]!)) return [undefined];
    return andThen(
      engine.get(keys[0]!, { snapshot: this.#pinned.state.view.snapshot() }),
      asValues,
    );
  }

  #storedMany(
    keys: readonly Uint8Array[],
    areExpected: boolean,
    bytesMax?: number,
  ): Awaitable<Values> {
    const { engine, keyFilters, env } = this.#context;
    const isWanted = (key: Uint8Array): boolean => areExpected || !keyFilters.isSurelyAbsent(key);
    const wanted = keys.every(isWanted) ? keys : keys.filter(isWanted);
    if (wanted.length === 0) return keys.map(() => undefined);
    const options = { snapshot: this.#pinned.state.view.snapshot() };
    const read = (part: readonly Uint8Array[]): Awaitable<Values> =>
      part.length === 1
        ? andThen(engine.get(part[0]!, options), asValues)
        : engine.multiGet(part, options);
    const reading =
      bytesMax === undefined ? read(wanted) : readBounded(wanted, bytesMax, env.random, read);
    if (wanted === keys) return reading;
    let next = 0;
    return andThen(reading, (values) =>
      keys.map((key) => (key === wanted[next] ? values[next++] : undefined)),
    );
  }

  /** Returns undefined if the shard has no definition of the collection, which is then empty here. */
  async #index(id: number): Promise<IndexInfo | undefined> {
    const index = this.#pinned.state.view.catalog.indexById(id);
    const target = index === undefined ? { keys: [] } : { collection: index.collectionId };
    await this.#pinned.settle(target, this.#schema);
    return index;
  }

  #collectionVersion(collectionId: number): Uint8Array | undefined {
    const { collectionVersions, views } = this.#context;
    const at = { index: this.index, current: views.current.index };
    const version = collectionVersions.of(collectionId, at);
    return version === undefined ? undefined : encodeCount(version);
  }

  /**
   * Returns the entities of a collection that were written between the base snapshot and the read timestamp.
   */
  #changesOf(collectionId: number): readonly EntityChange[] {
    const { view, patches } = this.#pinned.state;
    if (patches === undefined) return [];
    const { gte, lt } = rangeOf(this.#context.keys.owned(space.record, collectionId));
    const collection = view.catalog.byId(collectionId)!;
    return patches.slice(keyText(gte), keyText(lt)).map(({ key, value }) => ({
      uuid: uuidFromBytes(key, uuidOffsetInRecordKey()),
      after: value && new CommittedRecord(collection, key, value),
    }));
  }
}

/** Whether `ShardSnapshot.get` returns the version of a collection for these keys, instead of stored data. */
export function asksCollectionVersion(keys: readonly Uint8Array[]): boolean {
  return keys.length === 1 && isMeta(keys[0]!, metaName.collectionVersion);
}

const noEdges: EdgeList = { targets: [], ownerAt: () => emptyBytes };

const asValues = (value: Uint8Array | undefined): Values => [value];
