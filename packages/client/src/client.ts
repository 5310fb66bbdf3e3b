import {
  type AnalyzerBody,
  type BackupJob,
  type ChangeBody,
  type ChangefeedResponse,
  type CollectionBody,
  type CollectionSpecBody,
  type GraphBody,
  type GraphSpecBody,
  type TransactionBeginRequest,
  type TransactionResponse,
} from '@themisdb/protocol';
import { hasCode, isThemisError } from '@themisdb/base';
import {
  isOrmQuery,
  optionsOfOrm,
  resultOfOrm,
  statementOfOrm,
  requestToken,
  themisError,
  type TokenOptions,
  type OrmQuery,
} from '@themisdb/protocol';
import type { CallOptions } from './caller.ts';
import { mustHaveNoRole } from './check-options.ts';
import { sessionFrom, type ClientOptions } from './client-options.ts';
import { followChanges, readChanges, type ChangesOptions } from './changes.ts';
import { Collection } from './collection.ts';
import { Commit } from './commit.ts';
import { mustSuitClient } from './orm-drivers.ts';
import type { OperatorKey, RequestSigner } from './request-signer.ts';
import { isConflict } from './retry.ts';
import { Scope } from './scope.ts';
import { Session } from './session.ts';
import { TransactionHandle } from './transaction-handle.ts';
import type { RowsOf } from './aql-tag.ts';
import { LiveConnection } from './live-connection.ts';
import { mapResults, type LiveOptions, type LiveQuery, type LiveResults } from './live-query.ts';
import type { AnySchema, SchemaTypes } from './types.ts';

/** An open transaction, with the same read and write operations as a client. */
export class Transaction<Schema extends SchemaTypes = AnySchema> extends Scope<Schema> {
  #commit: Commit | undefined;

  /** Inside `ThemisClient.transaction`, the id is empty until the first operation has returned. */
  get id(): string {
    return this.session.transaction!.id ?? '';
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
  async commit(): Promise<TransactionResponse> {
    await this.#begin();
    return (this.#commit ??= new Commit(this.session)).send();
  }

  /** Rolls back the transaction and discards its writes. */
  async rollback(): Promise<TransactionResponse> {
    await this.#begin();
    const response = await this.session.call({
      method: 'POST',
      path: '/transaction/rollback',
      isWrite: true,
      isRepeatable: false,
    });
    return response.body as TransactionResponse;
  }

  /** Begins the transaction if no operation has done so. */
  async #begin(): Promise<void> {
    const handle = this.session.transaction!;
    if (await handle.hasBegun()) return;
    const id = await sendBegin(this.session.with({ transaction: undefined }), {});
    handle.id ??= id;
  }
}

export interface BeginOptions extends Omit<TransactionBeginRequest, 'shard_key'> {
  /**
   * Runs the transaction on the leader of the shard that owns this shard key value. This only affects
   * routing and never filters rows.
   */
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
 * A ThemisDB client. Share one instance across the application, and close it at shutdown. Give it the `Schema` of
 * `themisdb types` to have the names, rows and inserts of collections checked.
 *
 * @example
 * ```ts
 * const client = new ThemisClient({ url: 'http://127.0.0.1:8080' });
 * const users = await client.createCollection({ name: 'users' }, { ifNotExists: true });
 * await users.put('ada', { name: 'Ada' });
 * await client.close();
 * ```
 */
export class ThemisClient<Schema extends SchemaTypes = AnySchema> extends Scope<Schema> {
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
  namespace(name: string): ThemisClient<Schema> {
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
    return new Collection<T>(this.session, spec.name);
  }

  /**
   * Returns a short-lived token with which a browser acts as one of your users in this namespace. Nothing is stored for it.
   *
   * @throws PERMISSION_DENIED without the permission `token:issue` and the right to take on the role.
   * @example
   * ```ts
   * const token = await client.tokenFor({ role: 'member', claims: { sub: user.id } });
   * ```
   */
  tokenFor(options: TokenOptions): Promise<string> {
    return requestToken(options, (text, params) => this.sql(text, params));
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
   * Keeps all data of the namespace on one shard. Existing collections move there.
   *
   * @throws MOVE_REFUSED if a collection has a shard key.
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
   * Calls any endpoint of the HTTP API. Only GET requests and logins are retried after a connection failure.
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
    // If an interrupted login has succeeded, its token merely expires unused.
    const isRepeatable = method === 'GET' || path === '/auth/login';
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
  async begin(options: BeginOptions = {}): Promise<Transaction<Schema>> {
    mustHaveNoRole(options);
    const { shardKey, ...fields } = options;
    const findHome = async (): Promise<string | undefined> =>
      shardKey === undefined ? undefined : this.session.caller.routes.placementOfValue(shardKey);
    const id = await sendBegin(this.session, { ...fields, shard_key: shardKey }, await findHome());
    const hasPriority = options.retry_of !== undefined;
    // Look up the shard again. If this was the client's first request, it has only now learned that the
    // database is sharded.
    const home = await findHome();
    return new Transaction(
      this.session.with({ transaction: new TransactionHandle(id), hasPriority, home }),
    );
  }

  /**
   * Runs a function in a transaction and commits it. After a write conflict, a deadlock or the loss of a node,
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
    body: (transaction: Transaction<Schema>) => PromiseLike<R>,
    options: TransactionOptions = {},
  ): Promise<R> {
    const { attemptsMax = 10, ...begin } = options;
    let conflicted: string | undefined;
    for (let attempt = 1; ; attempt++) {
      const again = conflicted === undefined ? {} : { retry_of: conflicted };
      const handle =
        attempt === 1 && Object.keys(begin).length === 0 ? new TransactionHandle() : undefined;
      const transaction =
        handle === undefined
          ? await this.begin({ ...begin, ...again })
          : new Transaction<Schema>(this.session.with({ transaction: handle }));
      try {
        const result = await body(transaction);
        await transaction.commit();
        return result;
      } catch (error) {
        if ((await handle?.hasBegun()) !== false)
          await this.#rollbackAfterError(transaction, error);
        const hadNoEffect =
          isConflict(error) ||
          hasCode(error, 'TRANSACTION_LOST', 'CONNECTION_FAILED', 'SHUTTING_DOWN');
        if (!hadNoEffect || attempt >= attemptsMax) throw error;
        // No backoff is needed after a conflict, because the server makes the retry wait for its turn.
        conflicted = isConflict(error) ? transaction.id || undefined : undefined;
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
   * Subscribes to a read-only AQL or SQL query. It yields the result, and a new one whenever a commit changes it. A slow
   * loop skips to the newest result. Unchanged rows are the same objects as before, so do not modify them.
   *
   * @param query - The text of the query, or the result of the `aql` tag.
   * @param params - An object for AQL, and an array for SQL.
   * @throws INVALID_LIVE_QUERY, or any error of the query, during iteration.
   * @example
   * ```ts
   * for await (const users of client.live('FOR u IN users RETURN u.name')) console.log(users);
   * ```
   */
  live<Row = unknown>(
    query: string | RowsOf<Row>,
    params?: Readonly<Record<string, unknown>> | readonly unknown[],
    options?: LiveOptions,
  ): LiveQuery<Row>;
  /**
   * Yields what awaiting a query of Drizzle or Kysely yields, and again whenever a commit changes it. The query runs with
   * the credential of this client, and fails if the ORM's connection has another database, role or settings.
   */
  live<Result>(query: OrmQuery<Result>, options?: LiveOptions): LiveResults<Result>;
  live(
    query: string | RowsOf<unknown> | OrmQuery<unknown>,
    params?: unknown,
    given?: LiveOptions,
  ): LiveResults<unknown> {
    const options = isOrmQuery(query) ? optionsOfOrm<LiveOptions>(params, given) : (given ?? {});
    mustHaveNoRole(options);
    const { live, caller, namespace } = this.session;
    const connection = live.get(namespace) ?? new LiveConnection(caller, namespace);
    live.set(namespace, connection);
    if (isOrmQuery(query)) {
      const { text, params: values } = statementOfOrm(query);
      const results = connection.subscribe(text, values, { ...options, language: 'sql' }, 'text');
      let checked: Promise<void> | undefined;
      return mapResults(results, async (rows) => {
        await (checked ??= mustSuitClient(query, this));
        return await resultOfOrm(query, rows);
      });
    }
    return typeof query === 'object'
      ? connection.subscribe(query.query, Object.assign({}, query.params, params), options)
      : connection.subscribe(query, params, options);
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
   * Starts a backup of all namespaces to the cluster's `backup.target`, and returns its job. The backup is
   * incremental if that is possible, unless `full` is set.
   *
   * @throws CONFIG_INVALID if the cluster has no target.
   */
  backup({ full = false }: { readonly full?: boolean } = {}): Promise<BackupJob> {
    return this.request('POST', '/api/admin/backups', { json: { full } });
  }

  /** Returns a backup job, whose `state` is `running` until it has ended. */
  backupJob(id: number): Promise<BackupJob> {
    return this.request('GET', `/api/admin/backups/jobs/${id}`);
  }

  /**
   * Streams a backup of all namespaces as newline-delimited JSON, in the format of `themisdb
   * backup`. With `after`, the backup is incremental and starts at the resume token that ended an
   * earlier one.
   *
   * @throws CHANGES_TRIMMED if the changes since `after` are no longer retained.
   */
  streamBackup({ after }: { readonly after?: string | undefined } = {}): AsyncIterable<Uint8Array> {
    const query = after === undefined ? '' : `?after=${encodeURIComponent(after)}`;
    return this.session.caller.stream({
      method: 'GET',
      path: `/api/admin/backup${query}`,
      isRepeatable: true,
    });
  }

  /**
   * Says that the user has logged out. Subscriptions end with UNAUTHENTICATED, and so do later calls. In a browser, that
   * also happens to this user's clients in the other tabs of the site. The token itself stays valid until it expires.
   *
   * @throws BAD_REQUEST if the client has no credentials.
   */
  logOut(): void {
    const { authorization } = this.session.caller;
    if (authorization === undefined)
      throw themisError('BAD_REQUEST', { message: 'logOut() needs a client with the option auth' });
    authorization.logOut();
  }

  /** Closes the client's connections. Later calls fail with BAD_REQUEST. */
  close(): Promise<void> {
    for (const connection of this.session.live.values()) connection.close();
    return this.session.caller.close();
  }

  /**
   * Rolls back after an error. A failure of the rollback is ignored, because the server has already
   * aborted the transaction or will expire it.
   */
  async #rollbackAfterError(transaction: Transaction<Schema>, cause: unknown): Promise<void> {
    try {
      await transaction.rollback();
    } catch (error) {
      if (!isThemisError(error))
        throw new AggregateError([cause, error], 'rollback failed', { cause: error });
    }
  }
}

/** Opens a transaction, and returns its id. */
async function sendBegin(session: Session, json: object, placement?: string): Promise<string> {
  const response = await session.call({
    method: 'POST',
    path: '/transaction/begin',
    json,
    placement,
    isWrite: true,
    // This request is safe to retry. If its response is lost, the transaction that it began is never used and expires.
    isRepeatable: true,
    opens: 'transaction',
  });
  return (response.body as TransactionResponse).id;
}
