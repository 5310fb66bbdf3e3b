import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  QueryAnswer,
  QueryOptionsBody,
  QueryStatsBody,
  QueryWarningBody,
} from '@themisdb/protocol';
import type { CallOptions } from './caller.ts';
import type { Session } from './session.ts';

export interface QueryOptions extends Omit<QueryOptionsBody, 'consistency'>, CallOptions {}

/** A false match is harmless: the read then goes to the leader, with an idempotency key. */
const modifyingWords = /\b(insert|update|replace|remove|upsert)\b/i;

/** A cursor whose query has run. */
export type StartedCursor<T = unknown> = Omit<QueryCursor<T>, 'then'>;

/**
 * The rows of one query, which can be read once. The query is sent when the cursor is awaited or the first row is
 * requested, and pages are fetched as needed. Leaving a `for await` loop early closes the cursor on the server.
 */
export class QueryCursor<T = unknown> implements AsyncIterable<T> {
  readonly #session: Session;
  readonly #text: string;
  readonly #params: Readonly<Record<string, unknown>>;
  readonly #options: QueryOptions;
  #started: Promise<QueryAnswer> | undefined;
  #isRead = false;
  #last: QueryAnswer | undefined;

  constructor(
    session: Session,
    query: { readonly text: string; readonly params: Readonly<Record<string, unknown>> },
    options: QueryOptions,
  ) {
    this.#session = session;
    this.#text = query.text;
    this.#params = query.params;
    this.#options = options;
  }

  /** The statistics of the last page fetched; they are final after the last row. */
  get stats(): QueryStatsBody | undefined {
    return this.#last?.stats;
  }

  get warnings(): readonly QueryWarningBody[] {
    return this.#last?.warnings ?? [];
  }

  get profile(): unknown {
    return this.#last?.profile;
  }

  /** `await client.query('REMOVE …')` runs the query, though nobody reads a row. */
  // oxlint-disable-next-line unicorn/no-thenable
  then<A = StartedCursor<T>, B = never>(
    onStarted?: ((cursor: StartedCursor<T>) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#started ??= this.#start();
    // A promise cannot resolve to something that has this method.
    const withoutThen = (): StartedCursor<T> =>
      Object.defineProperty(this, 'then', { value: undefined });
    return this.#started.then(withoutThen).then(onStarted, onError);
  }

  async *pages(): AsyncIterableIterator<readonly T[]> {
    yield* this.#pagesFrom(await this.#beginReading());
  }

  #beginReading(): Promise<QueryAnswer> {
    if (this.#isRead) {
      const message = 'the rows of a cursor can be read once; keep them, or run the query again';
      throw themisError('BAD_REQUEST', { message });
    }
    this.#isRead = true;
    return (this.#started ??= this.#start());
  }

  async *#pagesFrom(first: QueryAnswer): AsyncIterableIterator<readonly T[]> {
    let answer = first;
    try {
      for (;;) {
        if (answer.results.length > 0) yield answer.results as readonly T[];
        if (!answer.has_more) return;
        answer = await this.#next(answer.cursor!);
      }
    } finally {
      if (answer.has_more) await this.#closeCursor(answer.cursor!);
    }
  }

  async *[Symbol.asyncIterator](): AsyncIterableIterator<T> {
    for await (const page of this.pages()) yield* page;
  }

  async all(): Promise<T[]> {
    const first = await this.#beginReading();
    if (!first.has_more) return first.results as T[];
    const rows: T[] = [];
    for await (const page of this.#pagesFrom(first)) rows.push(...page);
    return rows;
  }

  /** The first row, or undefined. */
  async first(): Promise<T | undefined> {
    for await (const page of this.pages()) return page[0];
    return undefined;
  }

  async #start(): Promise<QueryAnswer> {
    const { timeoutMs, signal, consistency, ...options } = this.#options;
    const isWrite = modifyingWords.test(this.#text);
    const call = {
      method: 'POST',
      path: '/query/aql',
      json: { query: this.#text, params: unlessEmpty(this.#params), options: unlessEmpty(options) },
      isWrite,
      isRepeatable: this.#session.transaction === undefined,
      consistency,
      timeoutMs,
      signal,
    };
    const answer = await (isWrite ? this.#session.write(call) : this.#session.call(call));
    return this.#keep(answer.body);
  }

  async #next(id: string): Promise<QueryAnswer> {
    const { timeoutMs, signal } = this.#options;
    const answer = await this.#session.call({
      method: 'POST',
      path: `/cursor/${encodeURIComponent(id)}`,
      // If a page was sent but not received, a retry would skip it.
      isRepeatable: false,
      timeoutMs,
      signal,
    });
    return this.#keep(answer.body);
  }

  #keep(body: unknown): QueryAnswer {
    this.#last = body as QueryAnswer;
    return this.#last;
  }

  async #closeCursor(id: string): Promise<void> {
    const path = `/cursor/${encodeURIComponent(id)}`;
    try {
      await this.#session.call({ method: 'DELETE', path, isRepeatable: true });
    } catch (error) {
      // The server closes a cursor that nobody reads.
      if (!isThemisError(error)) throw error;
    }
  }
}

function unlessEmpty(members: object): object | undefined {
  const isEmpty = members.constructor === Object && Object.keys(members).length === 0;
  return isEmpty ? undefined : members;
}
