import type { ValueObject, Value } from '@themisdb/base';
import {
  type CollectionInfo,
  type IndexInfo,
  hasServerKeys,
  isEncryptedSearchIndex,
  tokensAt,
} from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import {
  DecryptedRecord,
  ProjectedRecord,
  type BatchOptions,
  type ColumnPath,
  type IndexEntry,
  type IndexRange,
  type InsertOptions,
  type LoadOptions,
  type LocalIndex,
  type PlainFilter,
  type PutOptions,
  type RefusedRow,
  type RowLoader,
  type ScanRequest,
  type SearchHit,
  type SearchRequest,
  type SearchSteps,
  type StoredRecord,
  type TableReader,
  type TableWriter,
  type WriteResult,
  type WriteOptions,
} from '@themisdb/storage';
import type { DocumentCipher } from './document-cipher.ts';
import { tokenRanges } from './encrypted-index.ts';
import { tokenKeysOf } from './keyrings.ts';
import { scanUnderKeys } from './mixed-tokens.ts';

/** How one principal sees a collection with encrypted attributes. */
export interface Decryption {
  readonly table: CollectionInfo;
  readonly cipher: DocumentCipher;
  /** Returns the definition in the transaction's snapshot. `table` may predate or follow a key rotation. */
  seen(): CollectionInfo;
  /** A principal without `encrypted:read` gets ciphertext. */
  decrypted(record: StoredRecord | undefined): StoredRecord | undefined;
  /**
   * Requires the permission `encrypted:read`, which index searches and writes on an encrypted collection
   * both need. There are two reasons. By searching for a chosen value, or writing one, a principal could
   * learn which entities have that value. And a principal that reads ciphertext and writes it back would
   * have it encrypted a second time.
   */
  mustDecrypt(): void;
}

/**
 * Decrypts the records of one collection. An index on an encrypted attribute stores search tokens (keyed hashes of the
 * values), so the bounds of an index scan are converted to tokens too.
 */
export class DecryptingReader implements TableReader {
  readonly #inner: TableReader;
  readonly #decryption: Decryption;

  constructor(inner: TableReader, decryption: Decryption) {
    this.#inner = inner;
    this.#decryption = decryption;
  }

  /** The shards cannot test the attributes that only this reader decrypts. */
  filteredBy(filter: PlainFilter): TableReader {
    return hasServerKeys(this.#decryption.table)
      ? this
      : new DecryptingReader(this.#inner.filteredBy(filter), this.#decryption);
  }

  async get(uuid: Uuid): Promise<StoredRecord | undefined> {
    return this.#decryption.decrypted(await this.#inner.get(uuid));
  }

  async getMany(
    names: readonly (Uuid | IndexEntry)[],
    mayStop?: boolean,
  ): Promise<(StoredRecord | undefined)[]> {
    return (await this.#inner.getMany(names, mayStop)).map((record) =>
      this.#decryption.decrypted(record),
    );
  }

  fetch(entry: IndexEntry): Promise<StoredRecord | undefined> {
    return this.get(entry.uuid);
  }

  async findUnique(index: IndexInfo, equal: readonly Value[]): Promise<IndexEntry | undefined> {
    for await (const [entry] of this.scanIndex(index, { equal }))
      if (entry !== undefined) return entry;
    return undefined;
  }

  tryEdges(): ReturnType<TableReader['tryEdges']> {
    return [];
  }

  tryReach(): undefined {
    return undefined;
  }

  tryVisitIndex(): boolean {
    return false;
  }

  tryVisitRecords(): boolean {
    return false;
  }

  tryLocalIndex(index: IndexInfo): LocalIndex | undefined {
    this.#mustSearch(index);
    const local = this.#inner.tryLocalIndex(index);
    return local && { ...local, search: (request) => this.#decryptedSteps(local.search(request)) };
  }

  *#decryptedSteps(steps: SearchSteps): SearchSteps {
    for (const step of steps)
      yield step === undefined || step instanceof Promise ? step : this.#decryptedHits(step);
  }

  async *scan(request?: ScanRequest): AsyncIterableIterator<StoredRecord[]> {
    for await (const batch of this.#inner.scan(request))
      yield batch.map((record) => this.#decryption.decrypted(record)!);
  }

  /** Decrypted columns are never cached. */
  scanColumns(
    paths: readonly ColumnPath[],
    readsRecords?: boolean,
  ): ReturnType<TableReader['scanColumns']> {
    return hasServerKeys(this.#decryption.table)
      ? Promise.resolve(undefined)
      : this.#inner.scanColumns(paths, readsRecords);
  }

  async *scanIndex(
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    const { table, cipher } = this.#decryption;
    if (!index.paths.some((path) => tokensAt(table, path)))
      return yield* this.#inner.scanIndex(index, range, request);
    this.#decryption.mustDecrypt();
    const seen = this.#decryption.seen();
    yield* scanUnderKeys(
      tokenKeysOf(seen).map((key) => tokenRanges(cipher, seen, index, { range, key })),
      (tokenRange) => this.#inner.scanIndex(index, tokenRange, request),
      { ...request, equalCount: range.equal.length },
    );
  }

  async *search(
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    this.#mustSearch(index);
    for await (const hits of this.#inner.search(index, request)) yield this.#decryptedHits(hits);
  }

  /** A projection has no encrypted attribute. */
  #decryptedHits(hits: readonly SearchHit[]): SearchHit[] {
    return hits.map(({ record, score, isSettled }) => ({
      record: record instanceof ProjectedRecord ? record : this.#decryption.decrypted(record)!,
      score,
      isSettled,
    }));
  }

  readonly measure: TableReader['measure'] = (index, ...given) => {
    this.#mustSearch(index);
    return this.#inner.measure(index, ...given);
  };

  readonly readPoints: TableReader['readPoints'] = (...given) => {
    mustHavePlaintext(this.#decryption);
    return this.#inner.readPoints(...given);
  };

  readonly readTotals: TableReader['readTotals'] = (...given) => {
    mustHavePlaintext(this.#decryption);
    return this.#inner.readTotals(...given);
  };

  #mustSearch(index: IndexInfo): void {
    if (isEncryptedSearchIndex(this.#decryption.table, index)) mustHavePlaintext(this.#decryption);
  }

  /** Without a version, no result is cached. Cached plaintext would outlive its key. */
  collectionVersion(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  // The remaining reads return no plaintext.

  readonly uuidOf: TableReader['uuidOf'] = (key) => this.#inner.uuidOf(key);
  readonly edges: TableReader['edges'] = (...given) => this.#inner.edges(...given);
  readonly runOnShards: TableReader['runOnShards'] = (...given) =>
    this.#inner.runOnShards(...given);
  readonly count: TableReader['count'] = () => this.#inner.count();
  readonly scanRuns: TableReader['scanRuns'] = (...given) => this.#inner.scanRuns(...given);
  readonly scanPoints: TableReader['scanPoints'] = (...given) => this.#inner.scanPoints(...given);
}

/** For what the store decrypts internally. It may have cached the plaintext, or may not have seen a destruction yet. */
function mustHavePlaintext(decryption: Decryption): void {
  decryption.mustDecrypt();
  decryption.cipher.keyrings.cipherOf(decryption.table);
}

/** Decrypts the records that the writes to one collection return. The store encrypts by the collection's rules. */
export class DecryptingWriter implements TableWriter {
  readonly #inner: TableWriter;
  readonly #decryption: Decryption;

  constructor(inner: TableWriter, decryption: Decryption) {
    this.#inner = inner;
    this.#decryption = decryption;
  }

  async insert(document: ValueObject, options?: InsertOptions): Promise<WriteResult> {
    this.#decryption.mustDecrypt();
    return this.#decrypted(await this.#inner.insert(document, options));
  }

  async insertMany(
    documents: readonly ValueObject[],
    options?: BatchOptions,
  ): Promise<(WriteResult | RefusedRow)[]> {
    this.#decryption.mustDecrypt();
    const results = await this.#inner.insertMany(documents, options);
    return results.map((each) => ('error' in each ? each : this.#decrypted(each)));
  }

  beginLoad(options?: LoadOptions): RowLoader {
    this.#decryption.mustDecrypt();
    return this.#inner.beginLoad(options);
  }

  /** The set writer does not encrypt the rows that it changes. */
  tryBeginChange(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  tryBeginUpsert(): Promise<undefined> {
    return Promise.resolve(undefined);
  }

  async put(document: ValueObject, options?: PutOptions): Promise<WriteResult> {
    this.#decryption.mustDecrypt();
    return this.#decrypted(await this.#inner.put(document, asStored(options)));
  }

  async replace(uuid: Uuid, document: ValueObject, options?: WriteOptions): Promise<WriteResult> {
    this.#decryption.mustDecrypt();
    return this.#decrypted(await this.#inner.replace(uuid, document, asStored(options)));
  }

  async update(uuid: Uuid, patch: ValueObject, options?: WriteOptions): Promise<WriteResult> {
    this.#decryption.mustDecrypt();
    return this.#decrypted(await this.#inner.update(uuid, patch, asStored(options)));
  }

  async remove(uuid: Uuid, options?: WriteOptions): Promise<WriteResult> {
    return this.#decrypted(await this.#inner.remove(uuid, asStored(options)));
  }

  readonly putPoints: TableWriter['putPoints'] = async (series) => {
    this.#decryption.mustDecrypt();
    return await this.#inner.putPoints(series);
  };

  readonly removePoints: TableWriter['removePoints'] = async (points) => {
    this.#decryption.mustDecrypt();
    return await this.#inner.removePoints(points);
  };

  #decrypted(result: WriteResult): WriteResult {
    const before = this.#decryption.decrypted(result.before);
    return { ...result, before, after: this.#decryption.decrypted(result.after) };
  }

  // The remaining methods neither take nor return plaintext.

  readonly uuidOf: TableWriter['uuidOf'] = (...given) => this.#inner.uuidOf(...given);
  readonly prefetch: TableWriter['prefetch'] = (...given) => this.#inner.prefetch(...given);
  readonly canLoad: TableWriter['canLoad'] = (...given) => this.#inner.canLoad(...given);
  readonly makeRoom: TableWriter['makeRoom'] = (...given) => this.#inner.makeRoom(...given);
  readonly lockRow: TableWriter['lockRow'] = (...given) => this.#inner.lockRow(...given);
  readonly isSkipped: TableWriter['isSkipped'] = (...given) => this.#inner.isSkipped(...given);
  readonly lockAndFetch: TableWriter['lockAndFetch'] = (...given) =>
    this.#inner.lockAndFetch(...given);
  readonly chooseRow: TableWriter['chooseRow'] = (...given) => this.#inner.chooseRow(...given);
  readonly noteConflictingRow: TableWriter['noteConflictingRow'] = (...given) =>
    this.#inner.noteConflictingRow(...given);
}

/** Unwraps `options.current`, because the store accepts only its own records. */
function asStored<Options extends WriteOptions>(options: Options | undefined): Options | undefined {
  const current = options?.current;
  return current instanceof DecryptedRecord ? { ...options!, current: current.stored } : options;
}
