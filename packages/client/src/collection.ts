import type {
  BatchPutItem,
  BatchWriteAnswer,
  CollectionBody,
  ImportAnswer,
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
  /** The most errors to return; all failed lines are counted. */
  readonly errorsMax?: number | undefined;
  /**
   * Lines sent repeatedly with the same key are stored only once: a repetition continues after the last
   * committed line. Keys are kept for a day. Default: a new key.
   */
  readonly idempotencyKey?: string | undefined;
}

/** One collection. As a value in the `aql` tag it is replaced by its name. */
export class Collection<T extends object = Record<string, unknown>> extends CollectionName {
  readonly #session: Session;
  readonly #entities: EntityCalls;

  constructor(session: Session, name: string) {
    super(name);
    this.#session = session;
    this.#entities = new EntityCalls(session);
  }

  /** The document, or undefined if it does not exist. */
  get(key: string, options?: CallOptions): Promise<Entity<T> | undefined> {
    return this.#entities.get<T>(this.#reference(key), options);
  }

  /** Creates a document; a missing `_key` is generated. KEY_EXISTS. */
  async insert(document: DocumentInput<T>, options?: WriteOptions): Promise<WriteResult> {
    const [result] = await this.#writeBatch(
      [{ collection: this.name, entity: document as never, mode: 'insert' }],
      options,
    );
    return result!;
  }

  /** Creates the document, or replaces it if it exists. */
  put(key: string, document: DocumentInput<T>, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.put(this.#reference(key), document, options);
  }

  /** Merges into the existing document. */
  patch(key: string, patch: PatchInput<T>, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.patch(this.#reference(key), patch, options);
  }

  delete(key: string, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.delete(this.#reference(key), options);
  }

  /** Reads many documents in one request; undefined for each that does not exist. */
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
   * Creates or replaces many documents in one transaction. The results are in the same order, with an
   * error for each document that failed.
   */
  async batchPut(
    documents: readonly DocumentInput<T>[],
    options?: WriteOptions,
  ): Promise<BatchWriteAnswer> {
    return this.#entities.batchPut(
      documents.map((entity): BatchPutItem => ({ collection: this.name, entity: entity as never })),
      options,
    );
  }

  async batchDelete(keys: readonly string[], options?: WriteOptions): Promise<BatchWriteAnswer> {
    return this.#entities.batchDelete(
      keys.map((key) => this.#reference(key)),
      options,
    );
  }

  /**
   * Imports newline-delimited JSON in several transactions. When the connection or the node is lost,
   * text and bytes are sent again and still stored only once. A stream cannot be sent again; if it
   * fails, `details.committed` of the error says what was committed.
   */
  async import(
    lines: string | Uint8Array | AsyncIterable<Uint8Array>,
    options: ImportOptions = {},
  ): Promise<ImportAnswer> {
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
    const answer = await this.#session.write(call, idempotencyKey);
    return answer.body as ImportAnswer;
  }

  async info(options?: CallOptions & { readonly exactCount?: boolean }): Promise<CollectionBody> {
    const query = options?.exactCount ? '?count=exact' : '';
    return (await this.#read(`${this.#path}${query}`, options)) as CollectionBody;
  }

  async createIndex(spec: IndexSpecBody, options?: CallOptions): Promise<IndexBody> {
    const answer = await this.#session.call({
      method: 'POST',
      path: `${this.#path}/indexes`,
      json: spec,
      isWrite: true,
      isRepeatable: true,
      timeoutMs: 600_000,
      ...options,
    });
    return answer.body as IndexBody;
  }

  async indexes(options?: CallOptions): Promise<readonly IndexBody[]> {
    return ((await this.#read(`${this.#path}/indexes`, options)) as { indexes: IndexBody[] })
      .indexes;
  }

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

  async truncate(options?: CallOptions): Promise<void> {
    await this.#session.call({
      method: 'PUT',
      path: `${this.#path}/truncate`,
      isWrite: true,
      isRepeatable: true,
      ...options,
    });
  }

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
      const message = `the key of a document of "${this.name}" is ${key}; insert() makes a new one`;
      throw themisError('INVALID_FIELD', { message });
    }
    return `${this.name}/${key}`;
  }

  async #read(path: string, options: CallOptions | undefined): Promise<unknown> {
    const answer = await this.#session.call({
      method: 'GET',
      path,
      isRepeatable: true,
      timeoutMs: options?.timeoutMs,
      signal: options?.signal,
      consistency: options?.consistency,
    });
    return answer.body;
  }

  async #writeBatch(
    items: readonly BatchPutItem[],
    options?: WriteOptions,
  ): Promise<WriteResult[]> {
    const answer = await this.#entities.batchPut(items, options);
    return EntityCalls.mustSucceed(answer);
  }
}
