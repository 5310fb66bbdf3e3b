import type { Value, ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type {
  Catalog,
  CollectionInfo,
  EdgeLists,
  EdgeRequest,
  EncodedRows,
  IndexEntry,
  IndexInfo,
  IndexRange,
  InsertOptions,
  PointRange,
  Points,
  PointsOrTotals,
  PointTotals,
  PutOptions,
  RefusedRow,
  RememberedAnswer,
  ScanRequest,
  SearchHit,
  SearchRequest,
  SeriesWrite,
  SeriesWritten,
  ShardRows,
  StoredRecord,
  Timestamp,
  Transaction,
  WriteOptions,
  WriteResult,
} from '@themisdb/storage';
import { withoutHiddenNames } from './hidden-names.ts';
import { mustBeAllowed, type Decide } from './permission.ts';
import type { Owner } from './principal.ts';
import { visibleCatalog } from './visible-catalog.ts';

/**
 * A transaction of one principal, who must be allowed to read or write each collection it touches. This is
 * where AQL is checked: a query may name collections only while it runs, as in `DOCUMENT(@id)`. Rules of
 * collections, such as cascading foreign keys, act below it.
 */
export class GatedTransaction implements Transaction {
  /** The transaction without the checks. */
  readonly inner: Transaction;
  readonly #owner: Owner;
  readonly #decide: Decide;

  constructor(inner: Transaction, owner: Owner, decide: Decide) {
    this.inner = inner;
    this.#owner = owner;
    this.#decide = decide;
  }

  #mayRead({ namespace, name }: CollectionInfo): void {
    const { principal } = this.#owner;
    mustBeAllowed({ principal, namespace }, 'entity:read', this.#decide, name);
  }

  #mayWrite({ namespace, name }: CollectionInfo): void {
    const { principal } = this.#owner;
    mustBeAllowed({ principal, namespace }, 'entity:write', this.#decide, name);
  }

  #redacted<Result>(collection: CollectionInfo, write: Promise<Result>): Promise<Result> {
    const { catalog } = this;
    if (catalog.isPartial !== true) return write;
    return write.catch((error: unknown) => {
      throw withoutHiddenNames(error, collection, catalog);
    });
  }

  #eachRedacted<Row extends object | undefined>(
    collection: CollectionInfo,
    write: Promise<Row[]>,
  ): Promise<(Row | RefusedRow)[]> {
    const { catalog } = this;
    if (catalog.isPartial !== true) return write;
    return this.#redacted(collection, write).then((rows) =>
      rows.map((row) =>
        row !== undefined && 'error' in row
          ? { error: withoutHiddenNames(row.error, collection, catalog) }
          : row,
      ),
    );
  }

  get readTimestamp(): Timestamp {
    return this.inner.readTimestamp;
  }

  get provisionalVersion(): Timestamp {
    return this.inner.provisionalVersion;
  }

  get catalog(): Catalog {
    return visibleCatalog(this.inner.catalog, this.#owner, this.#decide);
  }

  get readOnly(): boolean {
    return this.inner.readOnly;
  }

  get indexesReadable(): boolean {
    return this.inner.indexesReadable;
  }

  get state(): Transaction['state'] {
    return this.inner.state;
  }

  get writes(): number {
    return this.inner.writes;
  }

  get(collection: CollectionInfo, uuid: Uuid): Promise<StoredRecord | undefined> {
    this.#mayRead(collection);
    return this.inner.get(collection, uuid);
  }

  getMany(
    collection: CollectionInfo,
    uuids: readonly Uuid[],
  ): Promise<(StoredRecord | undefined)[]> {
    this.#mayRead(collection);
    return this.inner.getMany(collection, uuids);
  }

  scan(collection: CollectionInfo, request?: ScanRequest): AsyncIterableIterator<StoredRecord[]> {
    this.#mayRead(collection);
    return this.inner.scan(collection, request);
  }

  scanIndex(
    collection: CollectionInfo,
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    this.#mayRead(collection);
    return this.inner.scanIndex(collection, index, range, request);
  }

  edges(collection: CollectionInfo, request: EdgeRequest): Promise<EdgeLists> {
    this.#mayRead(collection);
    return this.inner.edges(collection, request);
  }

  search(
    collection: CollectionInfo,
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    this.#mayRead(collection);
    return this.inner.search(collection, index, request);
  }

  measure(
    collection: CollectionInfo,
    index: IndexInfo,
    query: Value,
  ): AsyncGenerator<void, readonly number[], void> {
    this.#mayRead(collection);
    return this.inner.measure(collection, index, query);
  }

  runOnShards(collection: CollectionInfo, fragment: Value): readonly ShardRows[] {
    this.#mayRead(collection);
    return this.inner.runOnShards(collection, fragment);
  }

  count(collection: CollectionInfo): Promise<number> {
    this.#mayRead(collection);
    return this.inner.count(collection);
  }

  edition(collection: CollectionInfo): Promise<string | undefined> {
    this.#mayRead(collection);
    return this.inner.edition(collection);
  }

  insert(
    collection: CollectionInfo,
    document: ValueObject,
    options?: InsertOptions,
  ): Promise<WriteResult> {
    this.#mayWrite(collection);
    return this.#redacted(collection, this.inner.insert(collection, document, options));
  }

  insertMany(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    this.#mayWrite(collection);
    return this.#eachRedacted(collection, this.inner.insertMany(collection, documents));
  }

  insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    this.#mayWrite(rows.collection);
    return this.#eachRedacted(rows.collection, this.inner.insertRows(rows));
  }

  put(
    collection: CollectionInfo,
    document: ValueObject,
    options?: PutOptions,
  ): Promise<WriteResult> {
    this.#mayWrite(collection);
    return this.#redacted(collection, this.inner.put(collection, document, options));
  }

  replace(
    collection: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options?: WriteOptions,
  ): Promise<WriteResult> {
    this.#mayWrite(collection);
    return this.#redacted(collection, this.inner.replace(collection, uuid, document, options));
  }

  update(
    collection: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options?: WriteOptions,
  ): Promise<WriteResult> {
    this.#mayWrite(collection);
    return this.#redacted(collection, this.inner.update(collection, uuid, patch, options));
  }

  remove(collection: CollectionInfo, uuid: Uuid, options?: WriteOptions): Promise<WriteResult> {
    this.#mayWrite(collection);
    return this.#redacted(collection, this.inner.remove(collection, uuid, options));
  }

  putPoints(collection: CollectionInfo, series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    this.#mayWrite(collection);
    return this.inner.putPoints(collection, series);
  }

  readPoints(
    collection: CollectionInfo,
    series: Uuid,
    range?: PointRange,
  ): AsyncIterableIterator<Points> {
    this.#mayRead(collection);
    return this.inner.readPoints(collection, series, range);
  }

  readTotals(
    collection: CollectionInfo,
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals> {
    this.#mayRead(collection);
    return this.inner.readTotals(collection, series, range, suffices);
  }

  removePoints(
    collection: CollectionInfo,
    points: readonly Value[],
  ): ReturnType<Transaction['removePoints']> {
    this.#mayWrite(collection);
    return this.inner.removePoints(collection, points);
  }

  findAnswer(key: string): Promise<RememberedAnswer | undefined> {
    return this.inner.findAnswer(key);
  }

  rememberAnswer(key: string, answer: RememberedAnswer): void {
    this.inner.rememberAnswer(key, answer);
  }

  commit(): Promise<Timestamp> {
    return this.inner.commit();
  }

  rollback(): void {
    this.inner.rollback();
  }
}

/** The transaction that the store knows. */
export function ungated(transaction: Transaction): Transaction {
  return transaction instanceof GatedTransaction ? transaction.inner : transaction;
}
