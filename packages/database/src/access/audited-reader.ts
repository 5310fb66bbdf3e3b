/**
 * Reports the rows that a caller reads from a table with the parameter `audit`. It lies between the store and the query, after
 * policies and decryption, so it sees every row that can reach a result, and none that is hidden.
 *
 * A scan reports only the rows that pass its conditions. The reads that would pass by single rows, such as those of cached
 * columns and adjacency lists, are declined, and their callers take another way.
 */
import { andThen, type Awaitable, type Value } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import { compileExactFilter } from '@themisdb/query';
import type {
  IndexEntry,
  IndexRange,
  PlainFilter,
  ScanRequest,
  SearchHit,
  SearchRequest,
  StoredRecord,
  TableReader,
} from '@themisdb/storage';
import type { Principal } from './principal.ts';

export interface ReadTrail {
  add(row: Uuid): void;
  /** For a copy of the whole table. */
  addAll(): void;
}

/** The audit log of a server, as transactions see it. */
export interface ReadAudit {
  /** Returns undefined unless the table is audited. @throws The error that keeps the log from being written. */
  open(principal: Principal, table: CollectionInfo): ReadTrail | undefined;
}

export class AuditedReader implements TableReader {
  readonly wantsFilter = true;
  readonly #inner: TableReader;
  readonly #trail: ReadTrail;
  readonly #filter: PlainFilter | undefined;

  constructor(inner: TableReader, trail: ReadTrail, filter?: PlainFilter) {
    this.#inner = inner;
    this.#trail = trail;
    this.#filter = filter;
  }

  filteredBy(filter: PlainFilter): TableReader {
    return new AuditedReader(this.#inner.filteredBy(filter), this.#trail, filter);
  }

  #reported<Row extends { readonly uuid: Uuid } | undefined>(row: Row): Row {
    if (row !== undefined) this.#trail.add(row.uuid);
    return row;
  }

  get(uuid: Uuid): Awaitable<StoredRecord | undefined> {
    return andThen(this.#inner.get(uuid), (record) => this.#reported(record));
  }

  getMany(...given: Parameters<TableReader['getMany']>): Awaitable<(StoredRecord | undefined)[]> {
    return andThen(this.#inner.getMany(...given), (all) => all.map((each) => this.#reported(each)));
  }

  fetch(entry: IndexEntry): Awaitable<StoredRecord | undefined> {
    return andThen(this.#inner.fetch(entry), (record) => this.#reported(record));
  }

  findUnique(index: IndexInfo, values: readonly Value[]): Awaitable<IndexEntry | undefined> {
    return andThen(this.#inner.findUnique(index, values), (entry) => this.#reported(entry));
  }

  tryVisitIndex(
    index: IndexInfo,
    range: IndexRange,
    reverse: boolean,
    visit: (entry: IndexEntry) => boolean,
  ): boolean {
    return this.#inner.tryVisitIndex(index, range, reverse, (entry) =>
      visit(this.#reported(entry)),
    );
  }

  async *scan(request?: ScanRequest): AsyncIterableIterator<StoredRecord[]> {
    const filter = this.#filter;
    const test = filter && compileExactFilter(filter).test;
    const paths = filter?.paths.map((steps) => ({ steps })) ?? [];
    for await (const records of this.#inner.scan(request)) {
      // A row for which the test fails counts as read.
      for (const record of records)
        if (test?.(paths.map((path) => record.read(path))) !== false) this.#trail.add(record.uuid);
      yield records;
    }
  }

  async *scanIndex(
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    for await (const entries of this.#inner.scanIndex(index, range, request))
      yield entries.map((entry) => this.#reported(entry));
  }

  async *search(
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    for await (const hits of this.#inner.search(index, request)) {
      for (const { record } of hits) this.#trail.add(record.uuid);
      yield hits;
    }
  }

  readPoints(
    ...given: Parameters<TableReader['readPoints']>
  ): ReturnType<TableReader['readPoints']> {
    this.#trail.add(given[0]);
    return this.#inner.readPoints(...given);
  }

  readTotals(
    ...given: Parameters<TableReader['readTotals']>
  ): ReturnType<TableReader['readTotals']> {
    this.#trail.add(given[0]);
    return this.#inner.readTotals(...given);
  }

  // These reads are declined.

  tryVisitRecords(): boolean {
    return false;
  }

  scanColumns(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  edges(): ReturnType<TableReader['edges']> {
    return Promise.resolve([]);
  }

  tryEdges(): ReturnType<TableReader['tryEdges']> {
    return [];
  }

  tryReach(): undefined {
    return undefined;
  }

  tryLocalIndex(): undefined {
    return undefined;
  }

  runOnShards(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  /** Without a version, no result is cached. */
  collectionVersion(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  // These give no row to a client.

  uuidOf(key: string): Uuid {
    return this.#inner.uuidOf(key);
  }

  count(): Promise<number> {
    return this.#inner.count();
  }

  measure(...given: Parameters<TableReader['measure']>): ReturnType<TableReader['measure']> {
    return this.#inner.measure(...given);
  }

  scanPoints(
    ...given: Parameters<TableReader['scanPoints']>
  ): ReturnType<TableReader['scanPoints']> {
    return this.#inner.scanPoints(...given);
  }

  scanRuns(...given: Parameters<TableReader['scanRuns']>): ReturnType<TableReader['scanRuns']> {
    return this.#inner.scanRuns(...given);
  }
}
