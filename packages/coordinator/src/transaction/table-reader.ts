import {
  type Awaitable,
  type Value,
  rejecting,
  noItems,
  PartSize,
  thresholds,
} from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { packRuns } from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import {
  indexOfFormerUrn,
  regions,
  type ColumnPath,
  type CountedReach,
  type EdgeLists,
  type EdgeRequest,
  type FragmentReads,
  type IndexEntry,
  type IndexRange,
  type LinkValueOf,
  type LocalIndex,
  type MeasureScope,
  type NodeRows,
  type PlainFilter,
  type PointRange,
  type Points,
  type PointsOrTotals,
  type PointTotals,
  type ReachRequest,
  type RunContent,
  type ScanRequest,
  type SearchHit,
  type SearchRequest,
  type StoredRecord,
  type TableReader,
} from '@themisdb/storage';
import type { ReadSet } from '@themisdb/storage/commit';
import { sentFileBytes } from '@themisdb/storage/format';
import { StoredEntry } from '@themisdb/storage/indexes';
import * as asOf from './as-of.ts';
import { partOf } from './bulk/loader.ts';
import type { VisibleWrites } from './command-snapshot.ts';
import { readEdges, shardWithLists } from './edges.ts';
import { presentUuid } from './former-urns.ts';
import { runOnShards } from './fragments.ts';
import { scanColumns } from './read-columns.ts';
import { readPoints, readTotals, scanPoints } from './read-points.ts';
import * as reader from './reader.ts';
import { readCollectionVersion } from './reader.ts';
import { measureIndex, searchIndex, tryLocalIndex } from './search.ts';
import type { TransactionState } from './state.ts';
import { scanRegion } from '../read/scans.ts';

const firstSingleReads = 16;

/** Implements `TableReader` by choosing between the present and an earlier time. */
export class StoreTableReader implements TableReader {
  readonly #state: TransactionState;
  readonly #table: CollectionInfo;
  /** The writes of the transaction that the reads see. Default: all. */
  readonly #snapshot: VisibleWrites | undefined;
  /** Records the scans and fetched rows instead of the transaction's read set. See `filteredBy`. */
  readonly #readSet: ReadSet | undefined;

  constructor(
    state: TransactionState,
    table: CollectionInfo,
    snapshot: VisibleWrites | undefined,
    readSet?: ReadSet,
  ) {
    this.#state = state;
    this.#table = table;
    this.#snapshot = snapshot;
    this.#readSet = readSet;
  }

  filteredBy(filter: PlainFilter): TableReader {
    const readSet = this.#state.reads.filtered?.of(filter);
    return readSet ? new StoreTableReader(this.#state, this.#table, this.#snapshot, readSet) : this;
  }

  #recorded(request: ScanRequest): reader.RecordedScan {
    return this.#readSet === undefined ? request : { ...request, readSet: this.#readSet };
  }

  uuidOf(key: string): Uuid {
    return this.#state.uuidOf(this.#table, key);
  }

  get(uuid: Uuid): Awaitable<StoredRecord | undefined> {
    const index = indexOfFormerUrn(this.#table, uuid);
    if (index === undefined) return this.#get(uuid);
    return presentUuid(this.#state, this.#table, index, uuid).then((present) => this.#get(present));
  }

  #get(uuid: Uuid): Awaitable<StoredRecord | undefined> {
    try {
      this.#state.mustBeOpen();
      return this.#state.reads.asOf === undefined
        ? reader.readRecord(this.#state, this.#table, uuid, this.#snapshot, this.#readSet)
        : asOf.readRecord(this.#state, this.#table, uuid);
    } catch (error) {
      return Promise.reject(error as Error);
    }
  }

  getMany(
    names: readonly (Uuid | IndexEntry)[],
    mayStop = false,
  ): Awaitable<(StoredRecord | undefined)[]> {
    return rejecting(() => {
      const state = this.#state;
      state.mustBeOpen();
      const hasFormer =
        this.#table.shardKey !== undefined && names.some((name) => this.#isFormer(name));
      return hasFormer || state.reads.asOf !== undefined
        ? this.#getEach(names, mayStop)
        : reader.readRecords(state, this.#table, names, this.#snapshot, this.#readSet, mayStop);
    });
  }

  async #getEach(
    names: readonly (Uuid | IndexEntry)[],
    mayStop: boolean,
  ): Promise<(StoredRecord | undefined)[]> {
    const records: (StoredRecord | undefined)[] = [];
    const size = new PartSize(firstSingleReads, thresholds.batchRows, thresholds.fetchedBytes);
    for (let bytes = 0; records.length < names.length; size.note(records.length, bytes)) {
      if (mayStop && bytes >= thresholds.fetchedBytes) break;
      const part = names.slice(records.length, records.length + size.count);
      const reads = part.map(async (name) => this.get(typeof name === 'string' ? name : name.uuid));
      for (const record of await Promise.all(reads)) {
        records.push(record);
        bytes += record?.byteLength ?? 0;
      }
    }
    return records;
  }

  #isFormer(name: Uuid | IndexEntry): boolean {
    return typeof name === 'string' && indexOfFormerUrn(this.#table, name) !== undefined;
  }

  fetch(entry: IndexEntry): Awaitable<StoredRecord | undefined> {
    const state = this.#state;
    if (!(entry instanceof StoredEntry)) return this.get(entry.uuid);
    // Only these transactions look a key up by its text.
    if (state.reads.validated !== undefined || state.hasWrites)
      return this.get(state.deps.places.ofOwner(this.#table, entry.key).uuid);
    return reader.readOwner(state, this.#table, entry);
  }

  findUnique(index: IndexInfo, values: readonly Value[]): Awaitable<IndexEntry | undefined> {
    return reader.findUnique(this.#state, index, values, this.#snapshot);
  }

  tryVisitIndex(
    index: IndexInfo,
    range: IndexRange,
    reverse: boolean,
    visit: (entry: IndexEntry) => boolean,
  ): boolean {
    return reader.tryVisitEntries(
      this.#state,
      index,
      range,
      { reverse, visible: this.#snapshot },
      visit,
    );
  }

  tryVisitRecords(visit: (record: StoredRecord) => boolean): boolean {
    return (
      this.#state.reads.asOf === undefined &&
      reader.tryVisitRecords(this.#state, this.#table, this.#snapshot, visit)
    );
  }

  scan(request: ScanRequest = {}): AsyncIterableIterator<StoredRecord[]> {
    this.#state.mustBeOpen();
    return this.#state.reads.asOf === undefined
      ? reader.scanRecords(this.#state, this.#table, this.#recorded(request), this.#snapshot)
      : asOf.scanRecords(this.#state, this.#table, request);
  }

  scanColumns(paths: readonly ColumnPath[]): ReturnType<TableReader['scanColumns']> {
    return scanColumns(this.#state, this.#table, paths, this.#snapshot, this.#readSet);
  }

  scanIndex(
    index: IndexInfo,
    range: IndexRange,
    request: ScanRequest = {},
  ): AsyncIterableIterator<IndexEntry[]> {
    this.#state.mustBeOpen();
    return reader.scanEntries(this.#state, index, range, this.#recorded(request), this.#snapshot);
  }

  async edges(request: EdgeRequest, valueOf?: LinkValueOf): Promise<EdgeLists> {
    this.#state.mustBeOpen();
    return this.#state.reads.asOf === undefined
      ? readEdges(this.#state, this.#table, request, valueOf, this.#snapshot)
      : [];
  }

  tryReach(request: ReachRequest): CountedReach | undefined {
    return shardWithLists(this.#state, this.#table)?.tryReach?.(this.#table.id, request);
  }

  tryEdges(request: EdgeRequest): EdgeLists {
    return shardWithLists(this.#state, this.#table)?.tryEdges?.(this.#table.id, request) ?? [];
  }

  search(index: IndexInfo, request: SearchRequest): AsyncIterableIterator<readonly SearchHit[]> {
    this.#state.mustBeOpen();
    return searchIndex(this.#state, this.#table, index, request, this.#snapshot);
  }

  measure(
    index: IndexInfo,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void> {
    this.#state.mustBeOpen();
    return measureIndex(this.#state, this.#table, index, query, this.#snapshot, scope);
  }

  tryLocalIndex(index: IndexInfo): LocalIndex | undefined {
    return tryLocalIndex(this.#state, this.#table, index, this.#snapshot);
  }

  runOnShards(
    fragment: Value,
    reads: FragmentReads = {},
  ): Promise<readonly NodeRows[] | undefined> {
    const { joined = noItems } = reads;
    // The shards would pass by a wrapper that filters or decrypts.
    if (!joined.every((each) => each instanceof StoreTableReader))
      return Promise.resolve(undefined);
    const tables = joined.map((each) => each.#table);
    return runOnShards(
      this.#state,
      this.#table,
      fragment,
      { ...reads, joined: tables },
      this.#snapshot,
      this.#readSet,
    );
  }

  async count(): Promise<number> {
    this.#state.mustBeOpen();
    return this.#state.reads.asOf === undefined
      ? reader.countRecords(this.#state, this.#table, this.#snapshot)
      : asOf.countRecords(this.#state, this.#table);
  }

  async collectionVersion(): Promise<string | undefined> {
    this.#state.mustBeOpen();
    return readCollectionVersion(this.#state, this.#table);
  }

  async *scanRuns(
    content: RunContent,
    ringRanges?: ScanRequest['ringRanges'],
  ): AsyncIterable<Uint8Array> {
    const { deps } = this.#state;
    const { view } = this.#state.reads;
    this.#state.mustBeOpen();
    const { space, owner } = partOf(this.#table, content);
    for (const blocks of await scanRegion(
      view,
      this.#table.id,
      deps.keys.owned(space, owner),
      ringRanges,
    ))
      for await (const { file } of packRuns(blocks, regions, sentFileBytes(deps.limits))) {
        yield file;
        this.#state.mustBeOpen();
      }
  }

  scanPoints(series: Uuid): ReturnType<TableReader['scanPoints']> {
    return scanPoints(this.#state, this.#table, series);
  }

  readPoints(series: Uuid, range: PointRange = {}): AsyncIterableIterator<Points> {
    return readPoints(this.#state, this.#table, series, range, this.#snapshot);
  }

  readTotals(
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals> {
    return readTotals(this.#state, this.#table, series, range, suffices, this.#snapshot);
  }
}
