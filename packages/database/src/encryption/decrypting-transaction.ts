import type { ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import {
  hasServerKeys,
  tokensAt,
  type Catalog,
  type CollectionInfo,
  type IndexInfo,
  withServerKeys,
} from '@themisdb/catalog';
import type {
  EncodedRows,
  IndexEntry,
  IndexRange,
  InsertOptions,
  LoadOptions,
  PutOptions,
  RefusedRow,
  RowLoader,
  ScanRequest,
  SearchHit,
  SearchRequest,
  StoredRecord,
  Transaction,
  WriteOptions,
  WriteResult,
} from '@themisdb/storage';
import {
  type Authority,
  AuthorizedTransaction,
  type PolicyFrame,
} from '../access/authorized-transaction.ts';
import { mustBeAllowed, type Authorizer } from '../access/permission.ts';
import { DecryptedRecord } from './decrypted-record.ts';
import type { DocumentCipher } from './document-cipher.ts';
import { tokenRanges } from './encrypted-index.ts';
import { tokenKeysOf } from './keyrings.ts';
import { scanUnderKeys } from './mixed-tokens.ts';

/**
 * An authorized transaction that also decrypts the records it reads. An index on an encrypted attribute
 * stores search tokens (keyed hashes of the values), so the bounds of an index scan are converted to
 * tokens too. Writes are not encrypted here: the store encrypts them through the collection's rules.
 */
export class DecryptingTransaction extends AuthorizedTransaction {
  readonly #cipher: DocumentCipher;
  readonly #authorizer: Authorizer;

  constructor(
    inner: Transaction,
    authority: Authority,
    cipher: DocumentCipher,
    frame?: PolicyFrame,
  ) {
    super(inner, authority, frame);
    this.#cipher = cipher;
    this.#authorizer =
      this.principal.type === 'unrestricted' ? () => true : authority.privileges.isAllowed;
  }

  protected override wrap(
    inner: Transaction,
    authority: Authority,
    frame: PolicyFrame,
  ): Transaction {
    return new DecryptingTransaction(inner, authority, this.#cipher, frame);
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
    // Use this snapshot's keyring: the caller's `collection` may predate or follow a key rotation.
    const seen = this.catalog.byId(collection.id) ?? collection;
    yield* scanUnderKeys(
      tokenKeysOf(seen).map((key) => tokenRanges(this.#cipher, seen, index, { range, key })),
      (tokenRange) => super.scanIndex(collection, index, tokenRange, request),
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

  /**
   * Encrypted collections report no version, which disables result caching: cached plaintext would
   * outlive its key.
   */
  override async collectionVersion(collection: CollectionInfo): Promise<string | undefined> {
    return collection.encryption === undefined ? super.collectionVersion(collection) : undefined;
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

  override beginLoad(collection: CollectionInfo, options?: LoadOptions): RowLoader {
    this.#mustDecrypt(collection);
    return super.beginLoad(collection, options);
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

  /**
   * Whether records of this collection are decrypted. A principal without `encrypted:read` gets
   * ciphertext.
   */
  #decrypts(collection: CollectionInfo): boolean {
    if (!hasServerKeys(collection)) return false;
    const { namespace, name } = collection;
    return this.#authorizer(this.principal, {
      permission: 'encrypted:read',
      namespace,
      collection: name,
    });
  }

  /**
   * Requires the permission `encrypted:read`, which index searches and writes on an encrypted collection
   * both need. There are two reasons. By searching for a chosen value, or writing one, a principal could
   * learn which entities have that value. And a principal that reads ciphertext and writes it back would
   * have it encrypted a second time.
   */
  #mustDecrypt(collection: CollectionInfo): void {
    if (!hasServerKeys(collection)) return;
    const { principal } = this;
    const { namespace, name } = collection;
    mustBeAllowed({ principal, namespace }, 'encrypted:read', this.#authorizer, name);
  }
}

/** Unwraps `options.current`, because the store accepts only its own records. */
function asStored<Options extends WriteOptions>(options: Options | undefined): Options | undefined {
  const current = options?.current;
  return current instanceof DecryptedRecord ? { ...options!, current: current.stored } : options;
}

const encrypting = new WeakMap<Catalog, ReadonlySet<string>>();

/** The namespaces in which the server encrypts attributes. */
export function encryptedNamespaces(catalog: Catalog): ReadonlySet<string> {
  let known = encrypting.get(catalog);
  if (known === undefined) {
    known = new Set(catalog.lookupEverywhere(withServerKeys).map(({ namespace }) => namespace));
    encrypting.set(catalog, known);
  }
  return known;
}
