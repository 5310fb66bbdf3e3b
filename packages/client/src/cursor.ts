import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  QueryResponse,
  QueryOptionsBody,
  QueryStatsBody,
  QueryWarningBody,
} from '@themisdb/protocol';
import type { CallOptions } from './caller.ts';
import { mustHaveNoRole } from './check-options.ts';
import type { Session } from './session.ts';

export interface QueryOptions extends Omit<QueryOptionsBody, 'consistency'>, CallOptions {}

/**
 * Detects queries that modify data by their keywords. A false positive is harmless, because it only causes a
 * read-only query to be sent to the leader.
 */
const modifyingWords = /\b(insert|update|replace|remove|upsert)\b/i;

/** The first page of a query's rows. */
export interface QueryResult<T = unknown> {
  /** The rows of this page: at most `batchSize`, by default 1,000. Use `all()` to fetch every row. */
  readonly results: readonly T[];
  /** The cursor ID, which is present if there are more rows to fetch. */
  readonly cursor?: string | undefined;
}

/** A cursor whose query has run. */
export type StartedCursor<T = unknown> = Omit<QueryCursor<T>, 'then'> & QueryResult<T>;

/**
 * The rows of one query. They can be read only once. The query is sent when the cursor is awaited or the
 * first row is requested, and pages are fetched as needed. Leaving a `for await` loop early closes the cursor
 * on the server.
 */
export class QueryCursor<T = unknown> implements AsyncIterable<T> {
  readonly #session: Session;
  readonly #text: string;
  readonly #params: Readonly<Record<string, unknown>>;
  readonly #options: QueryOptions;
  #started: Promise<QueryResponse> | undefined;
  #isRead = false;
  #last: QueryResponse | undefined;
  #closing: Promise<void> | undefined;
  readonly #onAbort = (): void => void this.#close().catch(() => undefined);

  constructor(
    session: Session,
    query: { readonly text: string; readonly params: Readonly<Record<string, unknown>> },
    options: QueryOptions,
  ) {
    mustHaveNoRole(options);
    this.#session = session;
    this.#text = query.text;
    this.#params = query.params;
    this.#options = options;
  }

  /** The query statistics as of the last page fetched. They are final after the last row. */
  get stats(): QueryStatsBody | undefined {
    return this.#last?.stats;
  }

  /** The query's warnings, such as a division by zero. */
  get warnings(): readonly QueryWarningBody[] {
    return this.#last?.warnings ?? [];
  }

  /** Measurements for each operator, if the query ran with the `profile` option. */
  get profile(): unknown {
    return this.#last?.profile;
  }

  /**
   * Makes the cursor awaitable, so that `await client.query('REMOVE …')` runs without reading any
   * rows.
   */
  // oxlint-disable-next-line unicorn/no-thenable
  then<A = StartedCursor<T>, B = never>(
    onStarted?: ((cursor: StartedCursor<T>) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#started ??= this.#start();
    // Resolve with an object that has no `then` method. Otherwise the promise would await the cursor again,
    // without end.
    const withoutThen = ({ results, cursor }: QueryResponse): StartedCursor<T> =>
      Object.assign(Object.defineProperty(this, 'then', { value: undefined }), {
        results: results as readonly T[],
        cursor,
      });
    return this.#started.then(withoutThen).then(onStarted, onError);
  }

  /** Yields the rows one page at a time. Throws BAD_REQUEST if the cursor has already been read. */
  async *pages(): AsyncIterableIterator<readonly T[]> {
    yield* this.#pagesFrom(await this.#beginReading());
  }

  #beginReading(): Promise<QueryResponse> {
    if (this.#isRead) {
      const message =
        'the rows of a cursor can only be read once; store them, or run the query again';
      throw themisError('BAD_REQUEST', { message });
    }
    this.#isRead = true;
    return (this.#started ??= this.#start());
  }

  async *#pagesFrom(first: QueryResponse): AsyncIterableIterator<readonly T[]> {
    let response = first;
    try {
      for (;;) {
        if (response.results.length > 0) yield response.results as readonly T[];
        if (!response.has_more) return;
        response = await this.#next(response.cursor!);
      }
    } finally {
      await this.#close();
    }
  }

  async *[Symbol.asyncIterator](): AsyncIterableIterator<T> {
    for await (const page of this.pages()) yield* page;
  }

  /** Fetches all rows. Throws BAD_REQUEST if the cursor has already been read. */
  async all(): Promise<T[]> {
    const first = await this.#beginReading();
    if (!first.has_more) return first.results as T[];
    const rows: T[] = [];
    for await (const page of this.#pagesFrom(first)) rows.push(...page);
    return rows;
  }

  /** Returns the first row, if any, and closes the cursor. */
  async first(): Promise<T | undefined> {
    for await (const page of this.pages()) return page[0];
    return undefined;
  }

  async #start(): Promise<QueryResponse> {
    const { timeoutMs, signal, consistency, ...options } = this.#options;
    const isWrite = modifyingWords.test(this.#text);
    const { shardKey } = options;
    const { caller, namespace, transaction } = this.#session;
    const placing =
      shardKey !== undefined
        ? caller.routes.placementOfValue(shardKey)
        : isWrite || transaction !== undefined
          ? undefined
          : caller.routes.placementOfQuery(namespace, this.#text, this.#params);
    const call = {
      placement: placing instanceof Promise ? await placing : placing,
      method: 'POST',
      path: '/query/aql',
      json: { query: this.#text, params: unlessEmpty(this.#params), options: unlessEmpty(options) },
      isWrite,
      isRepeatable: transaction === undefined,
      // Inside a transaction the response has all rows.
      opens: transaction === undefined ? ('cursor' as const) : undefined,
      consistency,
      timeoutMs,
      signal,
    };
    const response = await (isWrite ? this.#session.write(call) : this.#session.call(call));
    if (transaction === undefined)
      caller.routes.recordRoutingParameter(
        this.#text,
        response.header('x-themis-routing-parameter'),
      );
    const first = this.#keep(response.body);
    if (first.has_more && signal !== undefined) {
      // The application may never ask for another page.
      if (signal.aborted) this.#onAbort();
      else signal.addEventListener('abort', this.#onAbort, { once: true });
    }
    return first;
  }

  async #next(id: string): Promise<QueryResponse> {
    const { timeoutMs, signal } = this.#options;
    const response = await this.#session.call({
      method: 'POST',
      path: `/cursor/${encodeURIComponent(id)}`,
      // Do not retry this call. Fetching a page advances the cursor, so a retry after a lost response would
      // skip a page.
      isRepeatable: false,
      timeoutMs,
      signal,
    });
    return this.#keep(response.body);
  }

  #keep(body: unknown): QueryResponse {
    this.#last = body as QueryResponse;
    return this.#last;
  }

  async #close(): Promise<void> {
    this.#options.signal?.removeEventListener('abort', this.#onAbort);
    if (this.#last!.has_more) await (this.#closing ??= this.#closeCursor(this.#last!.cursor!));
  }

  async #closeCursor(id: string): Promise<void> {
    const path = `/cursor/${encodeURIComponent(id)}`;
    try {
      await this.#session.call({ method: 'DELETE', path, isRepeatable: true });
    } catch (error) {
      // A failure to close the cursor is harmless, because the server expires idle cursors.
      if (!isThemisError(error)) throw error;
    }
  }
}

function unlessEmpty(members: object): object | undefined {
  const isEmpty = members.constructor === Object && Object.keys(members).length === 0;
  return isEmpty ? undefined : members;
}
