import type {
  BatchPutItem,
  BatchWriteAnswer,
  ChangeBody,
  ChangefeedAnswer,
  CollectionBody,
  CollectionSpecBody,
  GraphBody,
  GraphSpecBody,
  SeriesAggregateAnswer,
  SeriesAggregateRequest,
  SeriesPutAnswer,
  SeriesPutRequest,
  SeriesQueryAnswer,
  SeriesQueryRequest,
  HybridSearchAnswer,
  HybridSearchRequest,
  ShortestPathAnswer,
  ShortestPathRequest,
  TransactionAnswer,
  TransactionBeginRequest,
  TraverseAnswer,
  TraverseRequest,
  AnalyzerBody,
  FulltextHitBody,
  FulltextSearchAnswer,
  FulltextSearchRequest,
  VectorHitBody,
  VectorSearchAnswer,
  VectorSearchRequest,
} from '@themisdb/protocol';
import { hasCode, isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { isAqlQuery, type AqlQuery, type RowsOf } from './aql-tag.ts';
import type { CallOptions } from './caller.ts';
import { sessionFrom, type ClientOptions } from './client-options.ts';
import { followChanges, readChanges, type ChangesOptions } from './changes.ts';
import { Collection } from './collection.ts';
import { Commit } from './commit.ts';
import { QueryCursor, type QueryOptions } from './cursor.ts';
import { EntityCalls } from './entity-calls.ts';
import type { OperatorKey, OrderSigner } from './order-signer.ts';
import { Session } from './session.ts';
import type { Entity, WriteOptions, WriteResult } from './types.ts';

/** The operations that a client and a transaction have in common. */
export class Scope {
  protected readonly session: Session;
  readonly #entities: EntityCalls;

  constructor(session: Session) {
    this.session = session;
    this.#entities = new EntityCalls(session);
  }

  collection<T extends object = Record<string, unknown>>(name: string): Collection<T> {
    return new Collection<T>(this.session, name);
  }

  /** Reads an entity by URN or `collection/key`; undefined if it does not exist. */
  get<T = Record<string, unknown>>(
    reference: string,
    options?: CallOptions,
  ): Promise<Entity<T> | undefined> {
    return this.#entities.get<T>(reference, options);
  }

  put(reference: string, document: object, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.put(reference, document, options);
  }

  patch(reference: string, patch: object, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.patch(reference, patch, options);
  }

  delete(reference: string, options?: WriteOptions): Promise<WriteResult> {
    return this.#entities.delete(reference, options);
  }

  batchGet<T = Record<string, unknown>>(
    references: readonly string[],
    options?: CallOptions,
  ): Promise<(Entity<T> | undefined)[]> {
    return this.#entities.batchGet<T>(references, options);
  }

  batchPut(items: readonly BatchPutItem[], options?: WriteOptions): Promise<BatchWriteAnswer> {
    return this.#entities.batchPut(items, options);
  }

  batchDelete(references: readonly string[], options?: WriteOptions): Promise<BatchWriteAnswer> {
    return this.#entities.batchDelete(references, options);
  }

  /** Runs an AQL query. The `aql` tag includes the parameters; with a string pass them in `params`. */
  query<T = unknown>(query: RowsOf<T>, options?: QueryOptions): QueryCursor<T>;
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
   * Returns the URNs of all nodes within `maxDepth` edges of `start`, nearest first, without `start`
   * itself. `edgeType` is an edge collection or a value of the attribute `type`. Pass a
   * `TraverseRequest` for more options and the full answer.
   */
  graphTraverse(start: string, maxDepth?: number, edgeType?: string): Promise<readonly string[]>;
  graphTraverse(request: TraverseRequest, options?: CallOptions): Promise<TraverseAnswer>;
  async graphTraverse(
    start: string | TraverseRequest,
    second?: number | CallOptions,
    edgeType?: string,
  ): Promise<readonly string[] | TraverseAnswer> {
    if (typeof start !== 'string')
      return this.#ask<TraverseAnswer>('/graph/traverse', start, second as CallOptions);
    const maxDepth = (second as number | undefined) ?? 3;
    const type = edgeType === undefined ? {} : { edge_type: edgeType };
    const answer = await this.graphTraverse({ start, max_depth: maxDepth, ...type });
    return answer.nodes;
  }

  /** The shortest paths between two nodes, by edges or by weight; empty if there is none. */
  async shortestPath(
    request: ShortestPathRequest,
    options?: CallOptions,
  ): Promise<ShortestPathAnswer['paths']> {
    return (await this.#ask<ShortestPathAnswer>('/graph/shortest-path', request, options)).paths;
  }

  /**
   * The entities whose texts fit some words best, best first: `solar "flat roof" panel* -wind`. Pass a
   * `FulltextSearchRequest` for a collection, attributes, a filter and more.
   */
  async search(
    given: string | FulltextSearchRequest,
    options?: CallOptions,
  ): Promise<readonly FulltextHitBody[]> {
    const request = typeof given === 'string' ? { query: given } : given;
    return (await this.#ask<FulltextSearchAnswer>('/search/fulltext', request, options)).results;
  }

  /**
   * The entities whose vectors are nearest to `embedding`, nearest first, by a vector index. Pass a `VectorSearchRequest`
   * for a collection, a filter and more.
   */
  vectorSearch(embedding: Embedding, k?: number): Promise<readonly VectorHitBody[]>;
  vectorSearch(
    request: VectorSearchRequest,
    options?: CallOptions,
  ): Promise<readonly VectorHitBody[]>;
  async vectorSearch(
    given: Embedding | VectorSearchRequest,
    second?: number | CallOptions,
  ): Promise<readonly VectorHitBody[]> {
    const [k, options] = typeof second === 'number' ? [second, {}] : [10, second];
    const request = isEmbedding(given) ? { embedding: [...given], k } : given;
    return (await this.#ask<VectorSearchAnswer>('/vector/search', request, options)).results;
  }

  /** The entities that fit some words and a vector best together, best first. */
  async hybridSearch(
    request: HybridSearchRequest,
    options?: CallOptions,
  ): Promise<readonly VectorHitBody[]> {
    return (await this.#ask<HybridSearchAnswer>('/search/hybrid', request, options)).results;
  }

  /** Writes points of time series; all or none. Sending it again has the same effect. */
  tsPut(request: SeriesPutRequest, options?: CallOptions): Promise<SeriesPutAnswer> {
    return this.#ask<SeriesPutAnswer>('/ts/put', request, { ...options, isWrite: true });
  }

  /** The points of each series that has the given tags. */
  async tsQuery(
    request: SeriesQueryRequest,
    options?: CallOptions,
  ): Promise<SeriesQueryAnswer['series']> {
    return (await this.#ask<SeriesQueryAnswer>('/ts/query', request, options)).series;
  }

  /** Aggregates by buckets of time: a column of numbers for each function. */
  async tsAggregate(
    request: SeriesAggregateRequest,
    options?: CallOptions,
  ): Promise<SeriesAggregateAnswer['series']> {
    return (await this.#ask<SeriesAggregateAnswer>('/ts/aggregate', request, options)).series;
  }

  async #ask<Answer>(
    path: string,
    json: object,
    options?: CallOptions & { readonly isWrite?: boolean },
  ): Promise<Answer> {
    const call = { ...options, method: 'POST', path, json, isRepeatable: true };
    const answer = await this.session.call(call);
    return answer.body as Answer;
  }

  /** The plan of a query, without running it. */
  async explain(
    query: AqlQuery | string,
    params?: Readonly<Record<string, unknown>>,
  ): Promise<unknown> {
    const text = isAqlQuery(query) ? query.query : query;
    const values = isAqlQuery(query) ? query.params : (params ?? {});
    const answer = await this.session.call({
      method: 'POST',
      path: '/query/aql/explain',
      json: { query: text, params: values },
      isRepeatable: true,
    });
    return answer.body;
  }
}

type Embedding = readonly number[] | Float32Array | Float64Array;

function isEmbedding(given: Embedding | VectorSearchRequest): given is Embedding {
  return Array.isArray(given) || ArrayBuffer.isView(given);
}

/** Reads and writes of one open transaction. */
export class Transaction extends Scope {
  readonly id: string;
  #commit: Commit | undefined;

  constructor(session: Session, id: string) {
    super(session);
    this.id = id;
  }

  /**
   * If the answer is lost, the client asks again. UNKNOWN_OUTCOME if no node can tell in time; a later call
   * asks once more.
   */
  commit(): Promise<TransactionAnswer> {
    return (this.#commit ??= new Commit(this.session)).send();
  }

  async rollback(): Promise<TransactionAnswer> {
    const answer = await this.session.call({
      method: 'POST',
      path: '/transaction/rollback',
      isWrite: true,
      isRepeatable: false,
    });
    return answer.body as TransactionAnswer;
  }
}

export interface TransactionOptions extends TransactionBeginRequest {
  /** How often the transaction is attempted in total. Default 10. */
  readonly attemptsMax?: number | undefined;
}

export interface RequestOptions extends CallOptions {
  /** Overrides the client's `operator`. */
  readonly operator?: OperatorKey | OrderSigner | undefined;
  /** Sent as JSON. */
  readonly json?: unknown;
  readonly headers?: Readonly<Record<string, string>> | undefined;
}

/** A client for one database. Share one instance, and close it at the end. */
export class ThemisClient extends Scope {
  readonly #random: () => number;

  /** Takes options, or only the address of a node. */
  constructor(given: ClientOptions | string | Session = {}) {
    const options = typeof given === 'string' ? { url: given } : given;
    super(options instanceof Session ? options : sessionFrom(options));
    this.#random = Math.random;
  }

  /** A client for another namespace that shares the connections of this one. */
  namespace(name: string): ThemisClient {
    return new ThemisClient(this.session.with({ namespace: name }));
  }

  /**
   * Creates a collection. If it exists this fails with COLLECTION_EXISTS, or with `ifNotExists` leaves
   * the existing collection unchanged.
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

  async collections(): Promise<readonly CollectionBody[]> {
    const answer = await this.session.call({
      method: 'GET',
      path: '/collections',
      isRepeatable: true,
    });
    return (answer.body as { collections: CollectionBody[] }).collections;
  }

  /** Gives an analyzer of texts a name, under which queries and text indexes know it. */
  createAnalyzer(analyzer: AnalyzerBody): Promise<AnalyzerBody> {
    return this.request('POST', '/analyzers', { json: analyzer });
  }

  /** Creates a named graph, and any collection it names that does not exist. */
  async createGraph(spec: GraphSpecBody): Promise<GraphBody> {
    return this.request('POST', '/graphs', { json: spec });
  }

  async graphs(): Promise<readonly GraphBody[]> {
    return (await this.request<{ graphs: GraphBody[] }>('GET', '/graphs')).graphs;
  }

  /** Drops the graph but keeps its collections. */
  async dropGraph(name: string): Promise<void> {
    await this.request('DELETE', `/graphs/${encodeURIComponent(name)}`);
  }

  /**
   * Calls any route of the HTTP API with this client's deadline, namespace and typed errors. `path`
   * includes the query string. Only GET requests are retried.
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
    const answer = await this.session.order(
      { ...options, method, path, isRepeatable },
      options.operator,
    );
    return answer.body as T;
  }

  async begin(options: TransactionBeginRequest = {}): Promise<Transaction> {
    const answer = await this.session.call({
      method: 'POST',
      path: '/transaction/begin',
      json: options,
      isWrite: true,
      // A transaction whose id never arrived stays empty, and expires.
      isRepeatable: true,
    });
    const { id } = answer.body as TransactionAnswer;
    const othersWait = options.retry_of !== undefined;
    return new Transaction(this.session.with({ transaction: id, othersWait }), id);
  }

  /**
   * Runs `body` in a transaction and commits it. After a conflict, or when the leader is lost, it runs
   * `body` again from the start, so `body` must have no effects outside the database. Any other error
   * rolls the transaction back and is rethrown.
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
        await this.#giveUp(transaction, error);
        const hadNoEffect = hasCode(
          error,
          'WRITE_CONFLICT',
          'TRANSACTION_LOST',
          'CONNECTION_FAILED',
          'SHUTTING_DOWN',
        );
        if (!hadNoEffect || attempt >= attemptsMax) throw error;
        // After a conflict the server schedules the next attempt, so there is no need to wait here.
        conflicted = hasCode(error, 'WRITE_CONFLICT') ? transaction.id : undefined;
        if (conflicted !== undefined) continue;
        const ceilingMs = Math.min(1_000, 10 * 2 ** attempt);
        await new Promise((resolve) => setTimeout(resolve, this.#random() * ceilingMs));
      }
    }
  }

  changes(options: ChangesOptions = {}): AsyncIterableIterator<ChangeBody> {
    return followChanges(this.session, options);
  }

  readChanges(options: ChangesOptions = {}): Promise<ChangefeedAnswer> {
    return readChanges(this.session, options);
  }

  /**
   * A snapshot of all namespaces as newline-delimited JSON, in the format of `themisdb backup`. With
   * `after`, only the changes since the backup that ended at that token. CHANGES_TRIMMED.
   */
  backup({ after }: { readonly after?: string | undefined } = {}): AsyncIterable<Uint8Array> {
    const query = after === undefined ? '' : `?after=${encodeURIComponent(after)}`;
    return this.session.caller.stream({
      method: 'GET',
      path: `/api/admin/backup${query}`,
      isRepeatable: true,
    });
  }

  close(): Promise<void> {
    return this.session.caller.close();
  }

  /**
   * Rolls back after an error. A failed rollback is ignored: the server has ended the transaction or
   * will do so.
   */
  async #giveUp(transaction: Transaction, cause: unknown): Promise<void> {
    try {
      await transaction.rollback();
    } catch (error) {
      if (!isThemisError(error))
        throw new AggregateError([cause, error], 'rollback failed', { cause: error });
    }
  }
}
