import { patchRows, type LivePart, type LiveRequest } from '@themisdb/protocol';
import { stringifyJson } from './json.ts';

export interface LiveOptions {
  /** By default, the first words of the query decide. */
  readonly language?: 'aql' | 'sql' | undefined;
  /** Writes the decimals and times of an SQL query as SQL does. */
  readonly notation?: 'sql' | undefined;
  /** Also runs the query again at this interval, and lets it read the clock, as with `now()`. */
  readonly refreshMs?: number | undefined;
  /** Ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
  /** How long to keep reconnecting while the server is unavailable. By default, there is no limit. */
  readonly retryTimeoutMs?: number | undefined;
  /** Called when the connection was lost or cannot be made, but not for a quick renewal of the token. The next result shows that it is back. */
  readonly onReconnect?: (() => void) | undefined;
}

/** The results of a live query. Leaving the loop ends the subscription, as does `close`. */
export interface LiveResults<Result> extends AsyncIterableIterator<Result> {
  close(): void;
}

export type LiveQuery<Row> = LiveResults<Row[]>;

/** Converts each result. If that fails, the subscription ends. */
export function mapResults<From, To>(
  results: LiveResults<From>,
  convert: (result: From) => Promise<To>,
): LiveResults<To> {
  const mapped: LiveResults<To> = {
    [Symbol.asyncIterator]: () => mapped,
    async next() {
      try {
        const step = await results.next();
        return step.done === true ? step : { done: false, value: await convert(step.value) };
      } catch (error) {
        results.close();
        throw error;
      }
    },
    async return() {
      results.close();
      return { done: true, value: undefined };
    },
    close: () => results.close(),
  };
  return mapped;
}

/** Keeps only the newest result, so that a slow consumer causes no backlog. */
export class Subscription<Row = unknown> implements LiveQuery<Row> {
  request: LiveRequest;
  readonly #options: LiveOptions;
  readonly #onEnd: () => void;
  readonly #waiters: (() => void)[] = [];
  #rows: Row[] | undefined;
  #isUnread = false;
  #isClosed = false;
  #error: unknown;
  #lostSinceMs: number | undefined;

  constructor(request: LiveRequest, options: LiveOptions, onEnd: () => void) {
    this.request = request;
    this.#options = options;
    this.#onEnd = onEnd;
    options.signal?.addEventListener('abort', this.close);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Row[]>> {
    while (!this.#isUnread && !this.#isClosed)
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    const error = this.#error;
    this.#error = undefined;
    this.#isUnread = false;
    if (error !== undefined) throw error;
    // The consumer may sort its array, but later patches refer to the original order.
    return this.#isClosed
      ? { done: true, value: undefined }
      : { done: false, value: [...this.#rows!] };
  }

  return(): Promise<IteratorResult<Row[]>> {
    this.close();
    return Promise.resolve({ done: true, value: undefined });
  }

  readonly close = (): void => {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#options.signal?.removeEventListener('abort', this.close);
    this.#onEnd();
    this.#wake();
  };

  /** @param isPolled Whether the server sends the result even if it has not changed. */
  update(parts: readonly LivePart<Row>[], token: string, isPolled = false): void {
    const rows = patchRows(this.#rows ?? [], parts);
    this.request = { ...this.request, after: token };
    const isCurrent = isPolled && this.#rows !== undefined && this.#lostSinceMs === undefined;
    if (isCurrent && stringifyJson(rows) === stringifyJson(this.#rows)) return;
    this.#rows = rows;
    this.#lostSinceMs = undefined;
    this.#isUnread = true;
    this.#wake();
  }

  /** Ends the subscription with the error, unless that is transient and there is time left. Returns whether to retry. */
  interrupt(error: unknown, isTransient: boolean): boolean {
    const lostMs = performance.now() - (this.#lostSinceMs ??= performance.now());
    if (isTransient && lostMs < (this.#options.retryTimeoutMs ?? Infinity)) {
      this.#options.onReconnect?.();
      return true;
    }
    this.#error = error;
    this.close();
    return false;
  }

  #wake(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
