import type {
  BatchPutItem,
  BatchWriteResponse,
  CollectionBody,
  CollectionChangeBody,
  ImportResponse,
  IndexBody,
  IndexSpecBody,
} from '@themisdb/protocol';
import { themisError } from '@themisdb/protocol';
import { CollectionName } from './aql-tag.ts';
import type { CallOptions } from './caller.ts';
import { EntityCalls } from './entity-calls.ts';
import type { Session } from './session.ts';
import type { DocumentInput, Entity, PatchInput, WriteOptions, WriteResult } from './types.ts';

export interface ImportOptions extends CallOptions {
  readonly onDuplicate?: 'error' | 'ignore' | 'replace' | 'update' | undefined;
  /**
   * The attribute whose string or number becomes the `_key`. Default: `_id`, for lines without a
   * `_key`.
   */
  readonly key?: string | undefined;
  /** The maximum number of errors to return. All failed lines are counted regardless. */
  readonly errorsMax?: number | undefined;
  /**
   * Makes the import resumable: if the same lines are sent again with the same key, the import continues
   * after the last committed line. The server keeps each key for a day. By default, a new key is
   * generated.
   */
  readonly idempotencyKey?: string | undefined;
}

/**
 * A handle for one collection. It can be interpolated into the `aql` tag in place of the collection
 * name.
 */
export class Collection<
  T extends object = Record<string, unknown>,
  Insert extends object = T,
> extends CollectionName {
  readonly #session: Session;
  readonly #entities: EntityCalls;

  constructor(session: Session, name: string) {
    super(name);
    this.#session = session;
    this.#entities = new EntityCalls(session);
  }

  /**
   * Reads one document.
   *
   * @param key - The document's `_key`.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The document, or undefined if it does not exist.
   * @throws COLLECTION_NOT_FOUND if the collection does not exist.
   */
  get(key: string, options?: CallOptions): Promise<Entity<T> | undefined> {
    return this.#entities.get<T>(this.#reference(key), options);
  }

  /**
   * Inserts a new document. Generates a `_key` if the document has none.
   *
   * @param document - The document to store.
   * @param options - The idempotency key and timeout.
   * @returns The document's identifiers and revision.
   * @throws KEY_EXISTS if a document with the same key exists.
   * @example
   * ```ts
   * const { _key } = await client.collection('users').insert({ name: 'Ada' });
   * ```
   */
  async insert(document: DocumentInput<Insert>, options?: WriteOptions): Promise<WriteResult> {
    const [result] = await this.#writeBatch(
      [{ collection: this.name, entity: document as never, mode: 'insert' }],
      options,
    );
    return result!;
  }

  /**
   * Creates or replaces a document.
   *
   * @param key - The document's `_key`.
   * @param document - The document to store.
   * @param options - Preconditions, idempotency key and timeout.
   * @returns The document's identifiers and new revision.
   * @throws PRECONDITION_FAILED if a precondition does not hold.
   * @throws UNIQUE_VIOLATION if the write would violate a unique index.
   */
  put(key: string, document: DocumentInput<Insert>, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.put(this.#reference(key), document, options);
  }

  /**
   * Merges attributes into an existing document.
   *
   * @param key - The document's `_key`.
   * @param patch - The attributes to set. Objects are merged and arrays are replaced.
   * @param options - Preconditions, idempotency key and timeout.
   * @returns The document's identifiers and new revision.
   * @throws ENTITY_NOT_FOUND if the document does not exist.
   * @throws PRECONDITION_FAILED if the document does not have the expected revision.
   */
  patch(key: string, patch: PatchInput<T>, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.patch(this.#reference(key), patch, options);
  }

  /**
   * Deletes a document.
   *
   * @param key - The document's `_key`.
   * @param options - Preconditions, idempotency key and timeout.
   * @throws ENTITY_NOT_FOUND if the document does not exist.
   * @throws PRECONDITION_FAILED if the document does not have the expected revision.
   */
  delete(key: string, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.delete(this.#reference(key), options);
  }

  /**
   * Reads several documents in one request.
   *
   * @param keys - The `_key` of each document.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The documents in request order, with undefined for each missing one.
   */
  async batchGet(
    keys: readonly string[],
    options?: CallOptions,
  ): Promise<(Entity<T> | undefined)[]> {
    return this.#entities.batchGet<T>(
      keys.map((key) => this.#reference(key)),
      options,
    );
  }

  /**
   * Creates or replaces several documents in one transaction. A document that fails does not
   * prevent the others.
   *
   * @param documents - The documents to store.
   * @param options - The idempotency key and timeout.
   * @returns A result or an error for each document, in request order.
   */
  async batchPut(
    documents: readonly DocumentInput<Insert>[],
    options?: WriteOptions,
  ): Promise<BatchWriteResponse> {
    return this.#entities.batchPut(
      documents.map((entity): BatchPutItem => ({ collection: this.name, entity: entity as never })),
      options,
    );
  }

  /**
   * Deletes several documents in one transaction. A document that fails does not prevent the
   * others.
   *
   * @param keys - The `_key` of each document.
   * @param options - The idempotency key and timeout.
   * @returns A result or an error for each key, in request order.
   */
  async batchDelete(keys: readonly string[], options?: WriteOptions): Promise<BatchWriteResponse> {
    return this.#entities.batchDelete(
      keys.map((key) => this.#reference(key)),
      options,
    );
  }

  /**
   * Bulk-loads documents in several transactions, so the import is not atomic. After a connection
   * or node failure the data is resent, and each document is still stored only once.
   *
   * @param lines - Newline-delimited JSON. A stream cannot be resent: if it fails, the error's
   *   `details.committed` reports the progress.
   * @param options - Duplicate handling, the key attribute and the timeout, which defaults to one
   *   hour.
   * @returns The counts of created, updated, ignored and failed lines, and the first errors.
   */
  async import(
    lines: string | Uint8Array | AsyncIterable<Uint8Array>,
    options: ImportOptions = {},
  ): Promise<ImportResponse> {
    if (Array.isArray(lines))
      throw themisError('INVALID_FIELD', {
        message:
          'import takes newline-delimited JSON as a string, bytes or a stream, not an array; pass documents.map((d) => JSON.stringify(d)).join("\\n")',
      });
    const { onDuplicate = 'error', key, errorsMax, idempotencyKey } = options;

    const query = new URLSearchParams({ on_duplicate: onDuplicate });
    if (key !== undefined) query.set('key', key);
    if (errorsMax !== undefined) query.set('errors_max', String(errorsMax));
    const call = {
      method: 'POST',
      path: `${this.#path}/import?${query.toString()}`,
      headers: { 'content-type': 'application/x-ndjson' },
      body: lines,
      timeoutMs: options.timeoutMs ?? 3_600_000,
      signal: options.signal,
    };
    const response = await this.#session.write(call, idempotencyKey);
    return response.body as ImportResponse;
  }

  /**
   * Returns the collection's definition, indexes and size.
   *
   * @param options - With `exactCount`, counts the documents exactly, which scans the collection.
   */
  async info(options?: CallOptions & { readonly exactCount?: boolean }): Promise<CollectionBody> {
    const query = options?.exactCount ? '?count=exact' : '';
    return (await this.#read(`${this.#path}${query}`, options)) as CollectionBody;
  }

  /**
   * Creates and builds an index. The call times out after ten minutes.
   *
   * @param spec - The index definition: `fields`, `type`, `unique` and so on.
   * @param options - The timeout, abort signal and read consistency level.
   */
  async createIndex(spec: IndexSpecBody, options?: CallOptions): Promise<IndexBody> {
    const response = await this.#session.call({
      method: 'POST',
      path: `${this.#path}/indexes`,
      json: spec,
      isWrite: true,
      isRepeatable: true,
      timeoutMs: 600_000,
      ...options,
    });
    return response.body as IndexBody;
  }

  /**
   * Lists the collection's index definitions.
   *
   * @param options - The timeout, abort signal and read consistency level.
   */
  async indexes(options?: CallOptions): Promise<readonly IndexBody[]> {
    return ((await this.#read(`${this.#path}/indexes`, options)) as { indexes: IndexBody[] })
      .indexes;
  }

  /**
   * Drops an index.
   *
   * @param idOrName - The ID or name of the index.
   * @param options - The timeout, abort signal and read consistency level.
   */
  async dropIndex(idOrName: number | string, options?: CallOptions): Promise<void> {
    const id = encodeURIComponent(String(idOrName));
    await this.#session.call({
      method: 'DELETE',
      path: `${this.#path}/indexes/${id}`,
      isWrite: true,
      isRepeatable: false,
      ...options,
    });
  }

  /**
   * Changes the name, columns or constraints atomically. Existing documents are converted and validated
   * while writers wait. The call times out after ten minutes.
   *
   * @param change - What to change: `addColumns`, `renameColumns`, `name` and so on.
   * @param options - The timeout, abort signal and read consistency level.
   * @example
   * await people.alter({ renameColumns: { mail: 'email' }, dropColumns: ['fax'] });
   */
  async alter(change: CollectionChangeBody, options?: CallOptions): Promise<CollectionBody> {
    const response = await this.#session.call({
      method: 'PATCH',
      path: this.#path,
      json: change,
      isWrite: true,
      isRepeatable: false,
      timeoutMs: 600_000,
      ...options,
    });
    return response.body as CollectionBody;
  }

  /**
   * Deletes all documents and keeps the index definitions.
   *
   * @param options - The timeout, abort signal and read consistency level.
   */
  async truncate(options?: CallOptions): Promise<void> {
    await this.#session.call({
      method: 'PUT',
      path: `${this.#path}/truncate`,
      isWrite: true,
      isRepeatable: true,
      ...options,
    });
  }

  /**
   * Drops the collection with its documents and indexes.
   *
   * @param options - The timeout, abort signal and read consistency level.
   */
  async drop(options?: CallOptions): Promise<void> {
    await this.#session.call({
      method: 'DELETE',
      path: this.#path,
      isWrite: true,
      isRepeatable: false,
      ...options,
    });
  }

  get #path(): string {
    return `/collections/${encodeURIComponent(this.name)}`;
  }

  #reference(key: string | null | undefined): string {
    if (key === undefined || key === null) {
      const message = `the key of a document of "${this.name}" is ${key}; use insert() to generate a key`;
      throw themisError('INVALID_FIELD', { message });
    }
    return `${this.name}/${key}`;
  }

  async #read(path: string, options: CallOptions | undefined): Promise<unknown> {
    const response = await this.#session.call({
      method: 'GET',
      path,
      isRepeatable: true,
      timeoutMs: options?.timeoutMs,
      signal: options?.signal,
      consistency: options?.consistency,
    });
    return response.body;
  }

  async #writeBatch(
    items: readonly BatchPutItem[],
    options?: WriteOptions,
  ): Promise<WriteResult[]> {
    const response = await this.#entities.batchPut(items, options);
    return EntityCalls.mustSucceed(response);
  }
}
