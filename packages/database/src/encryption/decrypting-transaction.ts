import type { ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  hasServerKeys,
  tokensAt,
  type Catalog,
  type CollectionInfo,
  type EncodedRows,
  type IndexEntry,
  type IndexInfo,
  type IndexRange,
  type InsertOptions,
  type PutOptions,
  type RefusedRow,
  type ScanRequest,
  type SearchHit,
  type SearchRequest,
  type StoredRecord,
  type Transaction,
  type WriteOptions,
  type WriteResult,
} from '@themisdb/storage';
import { GatedTransaction } from '../access/gated-transaction.ts';
import { mustBeAllowed, type Decide } from '../access/permission.ts';
import type { Owner } from '../access/principal.ts';
import { DecryptedRecord } from './decrypted-record.ts';
import type { DocumentCipher } from './document-cipher.ts';
import { tokenRanges } from './encrypted-index.ts';
import { tokenKeysOf } from './keyrings.ts';
import { scanUnderKeys } from './mixed-tokens.ts';

/**
 * A gated transaction that also decrypts what it reads. Values to be found in an index of an encrypted attribute
 * become tokens. The store encrypts what is written, by the rules of the collection.
 */
export class DecryptingTransaction extends GatedTransaction {
  readonly #cipher: DocumentCipher;
  readonly #owner: Owner;
  readonly #decide: Decide;

  constructor(
    inner: Transaction,
    { owner, decide, cipher }: { owner: Owner; decide: Decide; cipher: DocumentCipher },
  ) {
    super(inner, owner, decide);
    this.#cipher = cipher;
    this.#owner = owner;
    this.#decide = decide;
  }

  override async get(collection: CollectionInfo, uuid: Uuid): Promise<StoredRecord | undefined> {
    return this.#decrypted(collection, await super.get(collection, uuid));
  }

  override async getMany(
    collection: CollectionInfo,
    uuids: readonly Uuid[],
  ): Promise<(StoredRecord | undefined)[]> {
    const found = await super.getMany(collection, uuids);
    return found.map((record) => this.#decrypted(collection, record));
  }

  override async *scan(
    collection: CollectionInfo,
    request?: ScanRequest,
  ): AsyncIterableIterator<StoredRecord[]> {
    for await (const batch of super.scan(collection, request)) {
      yield batch.map((record) => this.#decrypted(collection, record)!);
    }
  }

  override async *scanIndex(
    collection: CollectionInfo,
    index: IndexInfo,
    range: IndexRange,
    request?: ScanRequest,
  ): AsyncIterableIterator<IndexEntry[]> {
    if (!index.paths.some((path) => tokensAt(collection, path)))
      return yield* super.scanIndex(collection, index, range, request);
    this.#mustDecrypt(collection);
    // The caller's description may be from before or after a rotation that this snapshot sees.
    const seen = this.catalog.byId(collection.id) ?? collection;
    yield* scanUnderKeys(
      tokenKeysOf(seen).map((key) => tokenRanges(this.#cipher, seen, index, { range, key })),
      (stretch) => super.scanIndex(collection, index, stretch, request),
      { ...request, equalCount: range.equal.length },
    );
  }

  override async *search(
    collection: CollectionInfo,
    index: IndexInfo,
    request: SearchRequest,
  ): AsyncIterableIterator<readonly SearchHit[]> {
    for await (const hits of super.search(collection, index, request))
      yield hits.map(({ record, score }) => ({
        record: this.#decrypted(collection, record)!,
        score,
      }));
  }

  /** What was decrypted must not be kept: it would outlive its key. */
  override async edition(collection: CollectionInfo): Promise<string | undefined> {
    return collection.encryption === undefined ? super.edition(collection) : undefined;
  }

  override async insert(
    collection: CollectionInfo,
    document: ValueObject,
    options?: InsertOptions,
  ): Promise<WriteResult> {
    this.#mustDecrypt(collection);
    return this.#result(collection, await super.insert(collection, document, options));
  }

  override async insertMany(
    collection: CollectionInfo,
    documents: readonly ValueObject[],
  ): Promise<(WriteResult | { readonly error: unknown })[]> {
    this.#mustDecrypt(collection);
    const results = await super.insertMany(collection, documents);
    return results.map((one) => ('error' in one ? one : this.#result(collection, one)));
  }

  override async insertRows(rows: EncodedRows): Promise<(RefusedRow | undefined)[]> {
    this.#mustDecrypt(rows.collection);
    return super.insertRows(rows);
  }

  override async put(
    collection: CollectionInfo,
    document: ValueObject,
    options?: PutOptions,
  ): Promise<WriteResult> {
    this.#mustDecrypt(collection);
    return this.#result(collection, await super.put(collection, document, asStored(options)));
  }

  override async replace(
    collection: CollectionInfo,
    uuid: Uuid,
    document: ValueObject,
    options?: WriteOptions,
  ): Promise<WriteResult> {
    this.#mustDecrypt(collection);
    const result = await super.replace(collection, uuid, document, asStored(options));
    return this.#result(collection, result);
  }

  override async update(
    collection: CollectionInfo,
    uuid: Uuid,
    patch: ValueObject,
    options?: WriteOptions,
  ): Promise<WriteResult> {
    this.#mustDecrypt(collection);
    const result = await super.update(collection, uuid, patch, asStored(options));
    return this.#result(collection, result);
  }

  override async remove(
    collection: CollectionInfo,
    uuid: Uuid,
    options?: WriteOptions,
  ): Promise<WriteResult> {
    return this.#result(collection, await super.remove(collection, uuid, asStored(options)));
  }

  #decrypted(
    collection: CollectionInfo,
    record: StoredRecord | undefined,
  ): StoredRecord | undefined {
    if (record === undefined || !this.#decrypts(collection)) return record;
    return new DecryptedRecord(record, collection, this.#cipher);
  }

  #result(collection: CollectionInfo, result: WriteResult): WriteResult {
    if (collection.encryption === undefined) return result;
    const before = this.#decrypted(collection, result.before);
    return { ...result, before, after: this.#decrypted(collection, result.after) };
  }

  /** Without the permission, attributes are handed out as they are stored. */
  #decrypts(collection: CollectionInfo): boolean {
    if (!hasServerKeys(collection)) return false;
    const { namespace, name } = collection;
    return this.#decide(this.#owner.principal, {
      permission: 'encrypted:read',
      namespace,
      collection: name,
    });
  }

  /**
   * Whoever searches or writes a value of their choice learns which entities have its tokens. And a document that
   * was read encrypted would be written back encrypted twice.
   */
  #mustDecrypt(collection: CollectionInfo): void {
    if (!hasServerKeys(collection)) return;
    const { principal } = this.#owner;
    const { namespace, name } = collection;
    mustBeAllowed({ principal, namespace }, 'encrypted:read', this.#decide, name);
  }
}

/** The store knows only records that it made. */
function asStored<Options extends WriteOptions>(options: Options | undefined): Options | undefined {
  const current = options?.current;
  return current instanceof DecryptedRecord ? { ...options!, current: current.stored } : options;
}

const encrypting = new WeakMap<Catalog, ReadonlySet<string>>();

/** The namespaces in which the server encrypts attributes. */
export function encryptedNamespaces(catalog: Catalog): ReadonlySet<string> {
  let known = encrypting.get(catalog);
  if (known === undefined) {
    known = new Set(
      catalog.namespaces().filter((name) => catalog.collections(name).some(hasServerKeys)),
    );
    encrypting.set(catalog, known);
  }
  return known;
}
