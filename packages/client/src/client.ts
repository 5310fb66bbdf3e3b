import type {
  BatchPutItem,
  BatchWriteResponse,
  ChangeBody,
  ChangefeedResponse,
  CollectionBody,
  CollectionSpecBody,
  GraphBody,
  GraphSpecBody,
  SeriesAggregateResponse,
  SeriesAggregateRequest,
  SeriesPutResponse,
  SeriesPutRequest,
  SeriesQueryResponse,
  SeriesQueryRequest,
  HybridSearchResponse,
  HybridSearchRequest,
  ShortestPathResponse,
  ShortestPathRequest,
  TransactionResponse,
  TransactionBeginRequest,
  TraverseResponse,
  TraverseRequest,
  AnalyzerBody,
  FulltextHitBody,
  FulltextSearchResponse,
  FulltextSearchRequest,
  VectorHitBody,
  VectorSearchResponse,
  VectorSearchRequest,
} from '@themisdb/protocol';
import { hasCode, isThemisError } from '@themisdb/base';
import { looksLikeUrn, parseUrn, themisError } from '@themisdb/protocol';
import { isAqlQuery, type AqlQuery, type RowsOf } from './aql-tag.ts';
import type { CallOptions } from './caller.ts';
import { sessionFrom, type ClientOptions } from './client-options.ts';
import { followChanges, readChanges, type ChangesOptions } from './changes.ts';
import { Collection } from './collection.ts';
import { Commit } from './commit.ts';
import { QueryCursor, type QueryOptions } from './cursor.ts';
import { EntityCalls } from './entity-calls.ts';
import { ModelCalls } from './model-calls.ts';
import type { OperatorKey, RequestSigner } from './request-signer.ts';
import { Session } from './session.ts';
import type { Entity, WriteOptions, WriteResult } from './types.ts';

/** The operations that a client and a transaction have in common. */
export class Scope {
  protected readonly session: Session;
  readonly #entities: EntityCalls;
  readonly #byModel: ModelCalls;

  constructor(session: Session) {
    this.session = session;
    this.#entities = new EntityCalls(session);
    this.#byModel = new ModelCalls(this.#entities, session.namespace);
  }

  /**
   * Returns a handle for a collection. Sends no request, so the collection is not checked for
   * existence.
   *
   * @param name - The collection name.
   */
  collection<T extends object = Record<string, unknown>>(name: string): Collection<T> {
    return new Collection<T>(this.session, name);
  }

  /**
   * Reads one entity.
   *
   * @param reference - The entity's URN, or `collection/key`.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The entity, or undefined if it does not exist.
   * @throws COLLECTION_NOT_FOUND if the collection does not exist.
   * @example
   * ```ts
   * const ada = await client.get('users/ada');
   * ```
   */
  get<T = Record<string, unknown>>(
    reference: string,
    options?: CallOptions,
  ): Promise<Entity<T> | undefined>;
  /**
   * Reads one entity by model, collection and UUID, or by model and `collection:key`.
   *
   * @returns The entity, or null if it or its collection does not exist.
   * @throws MODEL_MISMATCH if the collection has another model.
   */
  get<T = Record<string, unknown>>(
    model: string,
    collection: string,
    uuid?: string,
  ): Promise<Entity<T> | null>;
  get<T>(
    first: string,
    second?: CallOptions | string,
    uuid?: string,
  ): Promise<Entity<T> | undefined | null> {
    return typeof second === 'string'
      ? this.#byModel.get<T>(first, second, uuid)
      : this.#entities.get<T>(first, second);
  }

  /**
   * Creates or replaces an entity.
   *
   * @param reference - The entity's URN, or `collection/key`.
   * @param document - The document to store.
   * @param options - Preconditions, idempotency key and timeout.
   * @returns The entity's identifiers and new revision.
   * @throws PRECONDITION_FAILED if a precondition does not hold.
   * @throws UNIQUE_VIOLATION if the write would violate a unique index.
   * @example
   * ```ts
   * const { _rev } = await client.put('users/ada', { name: 'Ada' });
   * await client.put('users/ada', { name: 'Ada', age: 36 }, { ifMatch: _rev });
   * ```
   */
  put(reference: string, document: object, options?: WriteOptions): Promise<WriteResult>;
  /**
   * Creates or replaces an entity by model, collection and UUID. A missing collection is created.
   *
   * @returns True. A failure is thrown.
   */
  put(model: string, collection: string, uuid: string, data: object): Promise<boolean>;
  put(
    first: string,
    second: object | string,
    third?: WriteOptions | string,
    data?: object,
  ): Promise<WriteResult | boolean> {
    return typeof third === 'string'
      ? this.#byModel.put(first, second as string, third, data!)
      : this.#entities.put(first, second as object, third);
  }

  /**
   * Merges attributes into an existing entity.
   *
   * @param reference - The entity's URN, or `collection/key`.
   * @param patch - The attributes to set. Objects are merged and arrays are replaced.
   * @param options - Preconditions, idempotency key and timeout.
   * @returns The entity's identifiers and new revision.
   * @throws ENTITY_NOT_FOUND if the entity does not exist.
   * @throws PRECONDITION_FAILED if the entity does not have the expected revision.
   */
  patch(reference: string, patch: object, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.patch(reference, patch, options);
  }

  /**
   * Deletes an entity.
   *
   * @param reference - The entity's URN, or `collection/key`.
   * @param options - Preconditions, idempotency key and timeout.
   * @throws ENTITY_NOT_FOUND if the entity does not exist.
   * @throws PRECONDITION_FAILED if the entity does not have the expected revision.
   */
  delete(reference: string, options?: WriteOptions): Promise<WriteResult>;
  /**
   * Deletes an entity by model, collection and UUID.
   *
   * @returns Whether the entity existed.
   */
  delete(model: string, collection: string, uuid: string): Promise<boolean>;
  delete(
    first: string,
    second?: WriteOptions | string,
    uuid?: string,
  ): Promise<WriteResult | boolean> {
    return typeof second === 'string'
      ? this.#byModel.delete(first, second, uuid!)
      : this.#entities.delete(first, second);
  }

  /**
   * Reads several entities in one request.
   *
   * @param references - URNs or `collection/key` references.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The entities in request order, with undefined for each missing one.
   * @throws COLLECTION_NOT_FOUND if a collection does not exist.
   */
  batchGet<T = Record<string, unknown>>(
    references: readonly string[],
    options?: CallOptions,
  ): Promise<(Entity<T> | undefined)[]>;
  /**
   * Reads several entities of one collection by their UUIDs.
   *
   * @returns The entities in request order, with null for each missing one.
   */
  batchGet<T = Record<string, unknown>>(
    model: string,
    collection: string,
    uuids: readonly string[],
  ): Promise<(Entity<T> | null)[]>;
  batchGet<T>(
    first: readonly string[] | string,
    second?: CallOptions | string,
    uuids?: readonly string[],
  ): Promise<(Entity<T> | undefined | null)[]> {
    return typeof second === 'string'
      ? this.#byModel.batchGet<T>(first as string, second, uuids!)
      : this.#entities.batchGet<T>(first as readonly string[], second);
  }

  /**
   * Writes several entities in one transaction. An item that fails does not prevent the others.
   *
   * @param items - Each item has `ref` or `collection`, `entity`, and optionally `mode` and
   *   `if_match`.
   * @param options - The idempotency key and timeout.
   * @returns A result or an error for each item, in request order.
   */
  batchPut(items: readonly BatchPutItem[], options?: WriteOptions): Promise<BatchWriteResponse> {
    return this.#entities.batchPut(items, options);
  }

  /**
   * Deletes several entities in one transaction. An item that fails does not prevent the others.
   *
   * @param references - URNs or `collection/key` references.
   * @param options - The idempotency key and timeout.
   * @returns A result or an error for each item, in request order.
   */
  batchDelete(references: readonly string[], options?: WriteOptions): Promise<BatchWriteResponse> {
    return this.#entities.batchDelete(references, options);
  }

  /**
   * Creates an AQL query. Bind parameters are sent separately from the text, which prevents
   * injection.
   *
   * @param query - The AQL query.
   * @param options - Page size, limits and other query options.
   * @returns A handle for reading the rows, which are fetched page by page.
   * @example
   * ```ts
   * for await (const name of client.query(aql`FOR u IN users FILTER u.age > ${25} RETURN u.name`)) {
   *   console.log(name);
   * }
   * ```
   */
  query<T = unknown>(query: RowsOf<T>, options?: QueryOptions): QueryCursor<T>;
  /**
   * Creates an AQL query. Bind parameters are sent separately from the text, which prevents
   * injection.
   *
   * @param text - The AQL text.
   * @param params - The bind parameters. Use the key `"@name"` for the collection parameter
   *   `@@name`.
   * @param options - Page size, limits and other query options.
   * @returns A handle for reading the rows, which are fetched page by page.
   */
  query<T = unknown>(
    text: string,
    params?: Readonly<Record<string, unknown>>,
    options?: QueryOptions,
  ): QueryCursor<T>;
  query<T = unknown>(
    query: AqlQuery | string,
    second?: Readonly<Record<string, unknown>> | QueryOptions,
    third?: QueryOptions,
  ): QueryCursor<T> {
    return isAqlQuery(query)
      ? new QueryCursor<T>(
          this.session,
          { text: query.query, params: query.params },
          (second ?? {}) as QueryOptions,
        )
      : new QueryCursor<T>(
          this.session,
          { text: query, params: (second ?? {}) as Readonly<Record<string, unknown>> },
          third ?? {},
        );
  }

  /**
   * Finds the vertices that are reachable from a start vertex.
   *
   * @param start - The URN or `collection/key` of the start vertex. Outside a transaction, the
   *   traversal runs in the namespace of the URN.
   * @param maxDepth - The maximum number of edges from the start vertex.
   * @param edgeType - An edge collection, or a value of the edges' `type` attribute.
   * @returns The URNs of the vertices, nearest first, excluding the start vertex.
   */
  graphTraverse(start: string, maxDepth?: number, edgeType?: string): Promise<readonly string[]>;
  /**
   * Finds the vertices that are reachable from a start vertex.
   *
   * @param request - The start vertex, the depth and the edges to follow.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The full traversal response.
   */
  graphTraverse(request: TraverseRequest, options?: CallOptions): Promise<TraverseResponse>;
  async graphTraverse(
    start: string | TraverseRequest,
    second?: number | CallOptions,
    edgeType?: string,
  ): Promise<readonly string[] | TraverseResponse> {
    if (typeof start !== 'string')
      return this.#post<TraverseResponse>('/graph/traverse', start, second as CallOptions);
    const maxDepth = (second as number | undefined) ?? 3;
    const type = edgeType === undefined ? {} : { edge_type: edgeType };
    const isFree = looksLikeUrn(start) && this.session.transaction === undefined;
    const scope = isFree
      ? new Scope(this.session.with({ namespace: parseUrn(start).namespace }))
      : this;
    const response = await scope.graphTraverse({
      start,
      max_depth: maxDepth,
      limit: 100_000,
      ...type,
    });
    return response.nodes;
  }

  /**
   * Finds the shortest paths between two vertices.
   *
   * @param request - The two vertices, and optionally a weight attribute and the number of paths.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The paths, shortest first. Empty if the target is unreachable.
   */
  async shortestPath(
    request: ShortestPathRequest,
    options?: CallOptions,
  ): Promise<ShortestPathResponse['paths']> {
    return (await this.#post<ShortestPathResponse>('/graph/shortest-path', request, options)).paths;
  }

  /**
   * Runs a full-text search.
   *
   * @param given - A search string such as `solar "flat roof" panel* -wind`, or a request with
   *   more options.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The hits, most relevant first.
   */
  async search(
    given: string | FulltextSearchRequest,
    options?: CallOptions,
  ): Promise<readonly FulltextHitBody[]> {
    const request = typeof given === 'string' ? { query: given } : given;
    return (await this.#post<FulltextSearchResponse>('/search/fulltext', request, options)).results;
  }

  /**
   * Runs a full-text search, and also counts all matches, for a page of results.
   *
   * @param request - The search, usually with `offset`, `limit` and `facets`.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The hits of the page, the number of all matches, and the counts of each facet.
   * @example
   * ```ts
   * const { results, total, facets } = await client.searchPage({ query: 'boots', facets: ['brand'] });
   * ```
   */
  async searchPage(
    request: Omit<FulltextSearchRequest, 'total'>,
    options?: CallOptions,
  ): Promise<Required<Omit<FulltextSearchResponse, 'warnings'>>> {
    const counted = { ...request, facets: request.facets ?? [] };
    const { results, total, facets } = await this.#post<Required<FulltextSearchResponse>>(
      '/search/fulltext',
      counted,
      options,
    );
    return { results, total, facets };
  }

  /**
   * Runs a nearest-neighbor search on a vector index.
   *
   * @param embedding - The query vector, with the dimension of the index.
   * @param k - The maximum number of results.
   * @param filter - Conditions on attributes, such as `{ lang: 'de', year: { gte: 2020 } }`.
   * @returns The hits, nearest first.
   * @example
   * ```ts
   * const hits = await client.vectorSearch([1, 0], 5);
   * ```
   */
  vectorSearch(
    embedding: Embedding,
    k?: number,
    filter?: VectorSearchRequest['filter'],
  ): Promise<readonly VectorHitBody[]>;
  /**
   * Runs a nearest-neighbor search on a vector index.
   *
   * @param request - The query vector, and optionally the collection, a filter and the target
   *   recall.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The hits, nearest first.
   */
  vectorSearch(
    request: VectorSearchRequest,
    options?: CallOptions,
  ): Promise<readonly VectorHitBody[]>;
  async vectorSearch(
    given: Embedding | VectorSearchRequest,
    second?: number | CallOptions,
    filter?: VectorSearchRequest['filter'],
  ): Promise<readonly VectorHitBody[]> {
    const [k, options] = typeof second === 'number' ? [second, {}] : [10, second];
    const request = isEmbedding(given) ? { embedding: [...given], k, filter } : given;
    return (await this.#post<VectorSearchResponse>('/vector/search', request, options)).results;
  }

  /**
   * Runs a full-text search and a vector search, and merges the two rankings.
   *
   * @param request - The full-text query, the query vector and how to merge the rankings.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The hits, best first.
   */
  async hybridSearch(
    request: HybridSearchRequest,
    options?: CallOptions,
  ): Promise<readonly VectorHitBody[]> {
    return (await this.#post<HybridSearchResponse>('/search/hybrid', request, options)).results;
  }

  /**
   * Writes time series points atomically. A point overwrites an earlier one with the same
   * timestamp, so the call is idempotent.
   *
   * @param request - The collection, and the tags and points of each series.
   * @param options - The timeout, abort signal and read consistency level.
   * @returns The number of points written, and the points rejected as older than the retention
   *   period.
   */
  tsPut(request: SeriesPutRequest, options?: CallOptions): Promise<SeriesPutResponse> {
    return this.#post<SeriesPutResponse>('/ts/put', request, { ...options, isWrite: true });
  }

  /**
   * Reads the points of each matching time series, by default the first 1,000 of each.
   *
   * @param request - The collection, the tags to match and the time range.
   * @param options - The timeout, abort signal and read consistency level.
   */
  async tsQuery(
    request: SeriesQueryRequest,
    options?: CallOptions,
  ): Promise<SeriesQueryResponse['series']> {
    return (await this.#post<SeriesQueryResponse>('/ts/query', request, options)).series;
  }

  /**
   * Aggregates time series into time buckets, with one result column for each function.
   *
   * @param request - The collection, the aggregate functions, the bucket size and the time range.
   * @param options - The timeout, abort signal and read consistency level.
   */
  async tsAggregate(
    request: SeriesAggregateRequest,
    options?: CallOptions,
  ): Promise<SeriesAggregateResponse['series']> {
    return (await this.#post<SeriesAggregateResponse>('/ts/aggregate', request, options)).series;
  }

  async #post<CallResponse>(
    path: string,
    json: object,
    options?: CallOptions & { readonly isWrite?: boolean },
  ): Promise<CallResponse> {
    const call = { ...options, method: 'POST', path, json, isRepeatable: true };
    const response = await this.session.call(call);
    return response.body as CallResponse;
  }

  /**
   * Returns the execution plan of a query without running it.
   *
   * @param query - The AQL query.
   * @param params - The bind parameters. Use the key `"@name"` for the collection parameter
   *   `@@name`.
   */
  async explain(
    query: AqlQuery | string,
    params?: Readonly<Record<string, unknown>>,
  ): Promise<unknown> {
    const text = isAqlQuery(query) ? query.query : query;
    const values = isAqlQuery(query) ? query.params : (params ?? {});
    const response = await this.session.call({
      method: 'POST',
      path: '/query/aql/explain',
      json: { query: text, params: values },
      isRepeatable: true,
    });
    return response.body;
  }
}

type Embedding = readonly number[] | Float32Array | Float64Array;

function isEmbedding(given: Embedding | VectorSearchRequest): given is Embedding {
  return Array.isArray(given) || ArrayBuffer.isView(given);
}

/** An open transaction, with the same read and write operations as a client. */
export class Transaction extends Scope {
  readonly id: string;
  #commit: Commit | undefined;

  constructor(session: Session, id: string) {
    super(session);
    this.id = id;
  }

  /**
   * Commits the transaction. Its writes are durable when this returns. If the response is lost,
   * the commit is resent with the same idempotency key.
   *
   * @throws WRITE_CONFLICT if the transaction conflicts with a concurrent one.
   * @throws TRANSACTION_LOST if the node that held the transaction has lost it.
   * @throws UNKNOWN_OUTCOME if no node reports the outcome before the timeout. Call `commit` again
   *   to find out.
   */
  commit(): Promise<TransactionResponse> {
    return (this.#commit ??= new Commit(this.session)).send();
  }

  /** Rolls back the transaction and discards its writes. */
  async rollback(): Promise<TransactionResponse> {
    const response = await this.session.call({
      method: 'POST',
      path: '/transaction/rollback',
      isWrite: true,
      isRepeatable: false,
    });
    return response.body as TransactionResponse;
  }
}

export interface BeginOptions extends Omit<TransactionBeginRequest, 'shard_key'> {
  /** Runs the transaction on the leader of this shard key value. It never filters rows. */
  readonly shardKey?: string | number | undefined;
}

export interface TransactionOptions extends BeginOptions {
  /** The maximum number of attempts, including the first. Defaults to 10. */
  readonly attemptsMax?: number | undefined;
}

export interface RequestOptions extends CallOptions {
  /** Overrides the client's `operator`. */
  readonly operator?: OperatorKey | RequestSigner | undefined;
  /** Sent as JSON. */
  readonly json?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/**
 * A ThemisDB client. Share one instance across the application, and close it at shutdown.
 *
 * @example
 * ```ts
 * const client = new ThemisClient({ url: 'http://127.0.0.1:8080' });
 * const users = await client.createCollection({ name: 'users' }, { ifNotExists: true });
 * await users.put('ada', { name: 'Ada' });
 * await client.close();
 * ```
 */
export class ThemisClient extends Scope {
  readonly #random: () => number;

  /**
   * Creates a client. Connections are opened on first use.
   *
   * @param given - The client options, or just the address of a node.
   * @throws INVALID_FIELD if an option is unknown or invalid.
   */
  constructor(given: ClientOptions | string | Session = {}) {
    const options = typeof given === 'string' ? { url: given } : given;
    super(options instanceof Session ? options : sessionFrom(options));
    this.#random = Math.random;
  }

  /**
   * Returns a client for another namespace. Both clients share their connections.
   *
   * @param name - The namespace.
   */
  namespace(name: string): ThemisClient {
    return new ThemisClient(this.session.with({ namespace: name }));
  }

  /**
   * Creates a collection and returns a handle for it.
   *
   * @param spec - The collection definition, as in `POST /collections`: `name`, `type`, `schema`
   *   and so on.
   * @throws COLLECTION_EXISTS if the name is taken and the call does not allow an existing
   *   collection.
   */
  async createCollection<T extends object = Record<string, unknown>>(
    spec: CollectionSpecBody,
    { ifNotExists = false }: { readonly ifNotExists?: boolean } = {},
  ): Promise<Collection<T>> {
    await this.session.call({
      method: 'POST',
      path: ifNotExists ? '/collections?if_not_exists=true' : '/collections',
      json: spec,
      isWrite: true,
      isRepeatable: ifNotExists,
    });
    return this.collection<T>(spec.name);
  }

  /** The names of all namespaces that have collections, sorted. */
  async namespaces(): Promise<readonly string[]> {
    return (await this.request<{ namespaces: string[] }>('GET', '/namespaces')).namespaces;
  }

  /**
   * Drops a namespace with all its collections, graphs and analyzers.
   *
   * @param name - The namespace to drop.
   */
  async dropNamespace(name: string): Promise<void> {
    await this.namespace(name).request('DELETE', `/namespaces/${encodeURIComponent(name)}`);
  }

  /**
   * Keeps all data of the namespace on one shard. Call it before you create the first collection.
   *
   * @throws COLLECTION_EXISTS if the namespace has collections and is not co-located yet.
   */
  async colocate(): Promise<void> {
    const path = `/namespaces/${encodeURIComponent(this.session.namespace)}`;
    const json = { colocated: true };
    await this.session.call({ method: 'PUT', path, json, isWrite: true, isRepeatable: true });
  }

  /** Lists the collections in the namespace. */
  async collections(): Promise<readonly CollectionBody[]> {
    const response = await this.session.call({
      method: 'GET',
      path: '/collections',
      isRepeatable: true,
    });
    return (response.body as { collections: CollectionBody[] }).collections;
  }

  /** Registers a named text analyzer for use in queries and full-text indexes. */
  createAnalyzer(analyzer: AnalyzerBody): Promise<AnalyzerBody> {
    return this.request('POST', '/analyzers', { json: analyzer });
  }

  /** Creates a named graph, and any of its collections that do not exist yet. */
  async createGraph(spec: GraphSpecBody): Promise<GraphBody> {
    return this.request('POST', '/graphs', { json: spec });
  }

  /** Lists the named graphs in the namespace. */
  async graphs(): Promise<readonly GraphBody[]> {
    return (await this.request<{ graphs: GraphBody[] }>('GET', '/graphs')).graphs;
  }

  /** Drops the graph but keeps its collections. */
  async dropGraph(name: string): Promise<void> {
    await this.request('DELETE', `/graphs/${encodeURIComponent(name)}`);
  }

  /**
   * Calls any endpoint of the HTTP API. Only GET requests are retried after a connection failure.
   *
   * @param method - The HTTP method.
   * @param path - The path, including the query string.
   * @param options - The JSON body, additional headers and timeout.
   * @returns The parsed response body.
   * @throws INVALID_FIELD if the path does not start with a slash or contains control characters.
   */
  async request<T = unknown>(
    method: string,
    path: string,
    options: RequestOptions = {},
  ): Promise<T> {
    if (!/^\/\P{Cc}*$/u.test(path)) {
      const message = `the path ${JSON.stringify(path)} must begin with a slash and have no control characters`;
      throw themisError('INVALID_FIELD', { message });
    }
    const isRepeatable = method === 'GET';
    const response = await this.session.callSigned(
      { ...options, method, path, isRepeatable },
      options.operator,
    );
    return response.body as T;
  }

  /**
   * Starts a transaction that the caller commits or rolls back. Prefer `transaction`, which also
   * retries after conflicts.
   *
   * @param options - The fields of `POST /transaction/begin`, such as `isolation`.
   */
  async begin(options: BeginOptions = {}): Promise<Transaction> {
    const { shardKey, ...fields } = options;
    const findHome = async (): Promise<string | undefined> =>
      shardKey === undefined ? undefined : this.session.caller.routes.placementOfValue(shardKey);
    const response = await this.session.call({
      method: 'POST',
      path: '/transaction/begin',
      json: { ...fields, shard_key: shardKey },
      placement: await findHome(),
      isWrite: true,
      // Safe to retry: if the response is lost, the orphaned transaction is empty and expires.
      isRepeatable: true,
    });
    const { id } = response.body as TransactionResponse;
    const hasPriority = options.retry_of !== undefined;
    // The response may have been the first to show that there are several shards.
    const home = await findHome();
    return new Transaction(this.session.with({ transaction: id, hasPriority, home }), id);
  }

  /**
   * Runs a function in a transaction and commits it. After a write conflict or the loss of a node,
   * the function is retried from the start, for up to ten attempts by default. Any other error
   * rolls the transaction back and is passed to the caller.
   *
   * @param body - The work to do. It may run several times, so it must have no side effects
   *   outside the database.
   * @param options - The isolation level and the maximum number of attempts.
   * @returns The result of `body`.
   * @throws WRITE_CONFLICT if the last attempt also conflicts.
   * @throws UNKNOWN_OUTCOME if the client cannot determine whether the commit succeeded.
   * @example
   * ```ts
   * await client.transaction(async (tx) => {
   *   await tx.delete('drafts/a');
   *   await tx.put('posts/a', { title: 'Hello' });
   * });
   * ```
   */
  async transaction<R>(
    body: (transaction: Transaction) => PromiseLike<R>,
    options: TransactionOptions = {},
  ): Promise<R> {
    const { attemptsMax = 10, ...begin } = options;
    let conflicted: string | undefined;
    for (let attempt = 1; ; attempt++) {
      const again = conflicted === undefined ? {} : { retry_of: conflicted };
      const transaction = await this.begin({ ...begin, ...again });
      try {
        const result = await body(transaction);
        await transaction.commit();
        return result;
      } catch (error) {
        await this.#rollbackAfterError(transaction, error);
        const hadNoEffect = hasCode(
          error,
          'WRITE_CONFLICT',
          'TRANSACTION_LOST',
          'CONNECTION_FAILED',
          'SHUTTING_DOWN',
        );
        if (!hadNoEffect || attempt >= attemptsMax) throw error;
        // No backoff is needed after a conflict, because the server schedules the retry.
        conflicted = hasCode(error, 'WRITE_CONFLICT') ? transaction.id : undefined;
        if (conflicted !== undefined) continue;
        const ceilingMs = Math.min(1_000, 10 * 2 ** attempt);
        await new Promise((resolve) => setTimeout(resolve, this.#random() * ceilingMs));
      }
    }
  }

  /**
   * Follows the change feed indefinitely, reconnecting after server restarts.
   *
   * @param options - The resume token, the collection to follow and the abort signal.
   * @throws CHANGES_TRIMMED during iteration, if the changes after the resume token are no longer
   *   retained.
   * @example
   * ```ts
   * for await (const change of client.changes({ collection: 'users' })) console.log(change.operation);
   * ```
   */
  changes(options: ChangesOptions = {}): AsyncIterableIterator<ChangeBody> {
    return followChanges(this.session, options);
  }

  /**
   * Reads one page of the change feed.
   *
   * @param options - The resume token, the collection, the page size and `waitMs`, which defaults
   *   to 0.
   * @returns The changes, which may be empty, and the next resume token.
   * @throws CHANGES_TRIMMED if the changes after the resume token are no longer retained.
   */
  readChanges(options: ChangesOptions = {}): Promise<ChangefeedResponse> {
    return readChanges(this.session, options);
  }

  /**
   * Streams a backup of all namespaces as newline-delimited JSON, in the format of `themisdb
   * backup`. With `after`, the backup is incremental and starts at the resume token that ended an
   * earlier one.
   *
   * @throws CHANGES_TRIMMED if the changes since `after` are no longer retained.
   */
  backup({ after }: { readonly after?: string | undefined } = {}): AsyncIterable<Uint8Array> {
    const query = after === undefined ? '' : `?after=${encodeURIComponent(after)}`;
    return this.session.caller.stream({
      method: 'GET',
      path: `/api/admin/backup${query}`,
      isRepeatable: true,
    });
  }

  /** Closes the client's connections. Later calls fail with BAD_REQUEST. */
  close(): Promise<void> {
    return this.session.caller.close();
  }

  /**
   * A failed rollback is ignored, because the server has already aborted the transaction or will
   * expire it.
   */
  async #rollbackAfterError(transaction: Transaction, cause: unknown): Promise<void> {
    try {
      await transaction.rollback();
    } catch (error) {
      if (!isThemisError(error))
        throw new AggregateError([cause, error], 'rollback failed', { cause: error });
    }
  }
}
