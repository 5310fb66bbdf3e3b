import type { Awaitable, Value, ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  hasServerKeys,
  type Catalog,
  type CollectionInfo,
  type ColumnPath,
  type EdgeLists,
  type EdgeRequest,
  type EncodedRows,
  type FragmentReads,
  type IdempotencyRecord,
  type IndexEntry,
  type IndexInfo,
  type IndexRange,
  type InsertOptions,
  type LoadOptions,
  type LockMode,
  type NodeRows,
  type PointRange,
  type Points,
  type PointsOrTotals,
  type PointTotals,
  type PutOptions,
  type RefusedRow,
  type RowLoader,
  type RunContent,
  type Savepoint,
  type ScanRequest,
  type SearchHit,
  type SearchRequest,
  type SeriesWrite,
  type SeriesWritten,
  type StatementClock,
  type StoredRecord,
  type Timestamp,
  type Transaction,
  type WaitPolicy,
  type WriteIntent,
  type WriteOptions,
  type WriteResult,
  type WriteStatement,
} from '@themisdb/storage';
import { withoutHiddenNames } from './hidden-names.ts';
import { mustBeAllowed, type Authorizer } from './permission.ts';
import type { Owner } from './principal.ts';
import { visibleCatalog } from './visible-catalog.ts';

/**
 * Wraps a transaction and checks the principal's permission on every collection that it reads or writes.
 * AQL is authorized here rather than at planning time, because a query can name collections at run time,
 * as in `DOCUMENT(@id)`.
 * Collection rules, such as cascading foreign keys, run below this wrapper and are not checked.
 *
 * Methods that take a collection throw PERMISSION_DENIED (UNAUTHENTICATED for an anonymous principal)
 * before they reach the store.
 */
export class AuthorizedTransaction implements Transaction {
  /** The wrapped transaction, which performs no permission checks. */
  readonly inner: Transaction;
  readonly #owner: Owner;
  readonly #authorizer: Authorizer;

  constructor(inner: Transaction, owner: Owner, authorizer: Authorizer) {
    this.inner = inner;
    this.#owner = owner;
    this.#authorizer = authorizer;
  }

  #checkRead({ namespace, name }: CollectionInfo): void {
    const { principal } = this.#owner;
    mustBeAllowed({ principal, namespace }, 'entity:read', this.#authorizer, name);
  }

  #checkWrite({ namespace, name }: CollectionInfo): void {
    const { principal } = this.#owner;
    mustBeAllowed({ principal, namespace }, 'entity:write', this.#authorizer, name);
  }

  #redacted<Write>(collection: CollectionInfo, write: Write): Write {
    if (!(write instanceof Promise)) return write;
    const { catalog } = this;
    if (catalog.isPartial !== true) return write;
    this.constraints.redact = (error, written) => withoutHiddenNames(error, written, catalog);
    return write.catch((error: unknown) => {
      throw withoutHiddenNames(error, collection, catalog);
    }) as Write;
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
    return visibleCatalog(this.inner.catalog, this.#owner, this.#authorizer);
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

  get constraints(): Transaction['constraints'] {
    return this.inner.constraints;
  }

  get writes(): number {
    return this.inner.writes;
  }

  get(collection: CollectionInfo, uuid: Uuid): Awaitable<StoredRecord | undefined> {
    this.#checkRead(collection);
    return this.inner.get(collection, uuid);
  }

  getMany(
    collection: CollectionInfo,
    uuids: readonly Uuid[],
  ): Awaitable<(StoredRecord | undefined)[]> {
    this.#checkRead(collection);
    return this.inner.getMany(collection, uuids);
  }

  prefetch(collection: CollectionInfo, uuids: readonly Uuid[]): Promise<number> {
    this.#checkWrite(collection);
    return this.inner.prefetch(collection, uuids);
  }

  scan(collection: CollectionInfo, request?: ScanRequest): AsyncIterableIterator<StoredRecord[]> {
    this.#checkRead(collection);
    return this.inner.scan(collection, request);
  }

  scanColumns(
    collection: CollectionInfo,
    paths: readonly ColumnPath[],
  ): ReturnType<Transaction['scanColumns']> {
    this.#checkRead(collection);
    // Decrypted values are never cached.
    return hasServerKeys(collection)
      ? Promise.resolve(undefined)
      : this.inner.scanColumns(collection, paths);
  }

  scanIndex(
    collection: CollectionInfo,
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    this.#checkRead(collection);
    return this.inner.scanIndex(collection, index, range, request);
  }

  edges(collection: CollectionInfo, request: EdgeRequest): Promise<EdgeLists> {
    this.#checkRead(collection);
    return this.inner.edges(collection, request);
  }

  search(
    collection: CollectionInfo,
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    this.#checkRead(collection);
    return this.inner.search(collection, index, request);
  }

  measure(
    collection: CollectionInfo,
    index: IndexInfo,
    query: Value,
  ): AsyncGenerator<void, readonly number[], void> {
    this.#checkRead(collection);
    return this.inner.measure(collection, index, query);
  }

  runOnShards(
    collection: CollectionInfo,
    fragment: Value,
    reads?: FragmentReads,
  ): Promise<readonly NodeRows[] | undefined> {
    for (const each of [collection, ...(reads?.joined ?? [])]) this.#checkRead(each);
    return this.inner.runOnShards(collection, fragment, reads);
  }

  count(collection: CollectionInfo): Promise<number> {
    this.#checkRead(collection);
    return this.inner.count(collection);
  }

  collectionVersion(collection: CollectionInfo): Promise<string | undefined> {
    this.#checkRead(collection);
    return this.inner.collectionVersion(collection);
  }

  insert(
    collection: CollectionInfo,
    document: ValueObject,
    options?: InsertOptions,
  ): Awaitable<WriteResult> {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.insert(collection, document, options));
  }

  insertMany(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    this.#checkWrite(collection);
    return this.#eachRedacted(collection, this.inner.insertMany(collection, documents));
  }

  beginStatement(collection: CollectionInfo, clock?: StatementClock): WriteStatement {
    this.#checkWrite(collection);
    const { finish, close } = this.inner.beginStatement(collection, clock);
    return { finish: () => this.#redacted(collection, finish()), close };
  }

  insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    this.#checkWrite(rows.collection);
    return this.#eachRedacted(rows.collection, this.inner.insertRows(rows));
  }

  beginLoad(collection: CollectionInfo, options?: LoadOptions): RowLoader {
    this.#checkWrite(collection);
    const loader = this.inner.beginLoad(collection, options);
    const finish = loader.finish.bind(loader);
    loader.finish = () => this.#redacted(collection, finish());
    return loader;
  }

  spill(collection: CollectionInfo): Promise<void> | undefined {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.spill(collection));
  }

  scanRuns(collection: CollectionInfo, content: RunContent): AsyncIterable<Uint8Array> {
    this.#checkRead(collection);
    return this.inner.scanRuns(collection, content);
  }

  put(
    collection: CollectionInfo,
    document: ValueObject,
    options?: PutOptions,
  ): Awaitable<WriteResult> {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.put(collection, document, options));
  }

  replace(
    collection: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.replace(collection, uuid, document, options));
  }

  update(
    collection: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options?: WriteOptions,
  ): Awaitable<WriteResult> {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.update(collection, uuid, patch, options));
  }

  remove(collection: CollectionInfo, uuid: Uuid, options?: WriteOptions): Awaitable<WriteResult> {
    this.#checkWrite(collection);
    return this.#redacted(collection, this.inner.remove(collection, uuid, options));
  }

  putPoints(collection: CollectionInfo, series: readonly SeriesWrite[]): Promise<SeriesWritten> {
    this.#checkWrite(collection);
    return this.inner.putPoints(collection, series);
  }

  readPoints(
    collection: CollectionInfo,
    series: Uuid,
    range?: PointRange,
  ): AsyncIterableIterator<Points> {
    this.#checkRead(collection);
    return this.inner.readPoints(collection, series, range);
  }

  readTotals(
    collection: CollectionInfo,
    series: Uuid,
    range: Omit<PointRange, 'reverse'>,
    suffices: (totals: PointTotals) => boolean,
  ): AsyncIterableIterator<PointsOrTotals> {
    this.#checkRead(collection);
    return this.inner.readTotals(collection, series, range, suffices);
  }

  removePoints(
    collection: CollectionInfo,
    points: readonly Value[],
  ): ReturnType<Transaction['removePoints']> {
    this.#checkWrite(collection);
    return this.inner.removePoints(collection, points);
  }

  findIdempotencyRecord(key: string): Awaitable<IdempotencyRecord | undefined> {
    return this.inner.findIdempotencyRecord(key);
  }

  putIdempotencyRecord(key: string, record: IdempotencyRecord): void {
    this.inner.putIdempotencyRecord(key, record);
  }

  validate(): Promise<void> | undefined {
    return this.inner.validate();
  }

  pin(ringRanges?: Parameters<Transaction['pin']>[0]): Promise<void> | undefined {
    return this.inner.pin(ringRanges);
  }

  get isDistributed(): boolean {
    return this.inner.isDistributed;
  }

  /** As in PostgreSQL, locking a row requires the permission to write it. */
  lockRow(collection: CollectionInfo, uuid: Uuid, mode: LockMode, policy: WaitPolicy): void {
    this.#checkWrite(collection);
    this.inner.lockRow(collection, uuid, mode, policy);
  }

  noteObstacle(collection: CollectionInfo, uuid: Uuid, document?: ValueObject): void {
    this.#checkWrite(collection);
    this.inner.noteObstacle(collection, uuid, document);
  }

  lockForWrite(collection: CollectionInfo, uuid: Uuid, intent: WriteIntent): Awaitable<void> {
    this.#checkWrite(collection);
    return this.inner.lockForWrite(collection, uuid, intent);
  }

  mustSeeCommitted(): void {
    this.inner.mustSeeCommitted();
  }

  isSkipped(collection: CollectionInfo, uuid: Uuid): boolean {
    return this.inner.isSkipped(collection, uuid);
  }

  savepoint(): Savepoint {
    return this.inner.savepoint();
  }

  useDefinitions(collections: readonly CollectionInfo[], mustCheck: boolean): void {
    this.inner.useDefinitions(collections, mustCheck);
  }

  refreshCatalog(): void {
    this.inner.refreshCatalog();
  }

  commit(): Promise<Timestamp> {
    return this.inner.commit();
  }

  rollback(): void {
    this.inner.rollback();
  }
}

/** Returns the underlying storage transaction, without permission checks or decryption. */
export function withoutAuthorization(transaction: Transaction): Transaction {
  return transaction instanceof AuthorizedTransaction ? transaction.inner : transaction;
}
