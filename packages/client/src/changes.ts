import { isThemisError } from '@themisdb/base';
import type { ChangeBody, ChangefeedResponse } from '@themisdb/protocol';
import type { Session } from './session.ts';
import { pollPauseMs } from './transport/browser.ts';

export interface ChangesOptions {
  /**
   * The resume token to continue from. By default, the feed starts at the oldest retained change.
   */
  readonly after?: string | undefined;
  readonly collection?: string | undefined;
  /** Whether updates and removals have the document as it was before, in `previous`. */
  readonly previous?: boolean | undefined;
  readonly limit?: number | undefined;
  /** How long one request waits for new changes. Default 25 s. */
  readonly waitMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * How long to retry while the server is unavailable, for example during a restart. Defaults to
   * 60 s.
   */
  readonly retryTimeoutMs?: number | undefined;
  /**
   * Called with a new resume token after each page of changes has been processed, and occasionally while
   * there are no changes. Save this token to resume after a restart. It is safer than the token of the last
   * change, which can expire if no further change occurs for a long time.
   */
  readonly onToken?: ((token: string) => void) | undefined;
}

/** Follows the change feed by long polling, until the caller leaves the loop or the signal aborts. */
export async function* followChanges(
  session: Session,
  options: ChangesOptions,
): AsyncIterableIterator<ChangeBody> {
  const waitMs = options.waitMs ?? 25_000;
  let after = options.after;
  for (;;) {
    const page = await nextPage(session, { ...options, after, waitMs });
    if (page === undefined) return;
    yield* page.changes;
    if (page.next !== after) options.onToken?.(page.next);
    after = page.next;
  }
}

/** The next page, or undefined if the caller's signal ended the wait, which is not an error. */
async function nextPage(
  session: Session,
  options: ChangesOptions,
): Promise<ChangefeedResponse | undefined> {
  const isOver = (): boolean => options.signal?.aborted === true;
  let lostSinceMs: number | undefined;
  while (!isOver()) {
    try {
      return await readChanges(session, options);
    } catch (error) {
      if (isOver()) return undefined;
      lostSinceMs ??= performance.now();
      const lostMs = performance.now() - lostSinceMs;
      const mayReturn = isThemisError(error) && error.retryable;
      if (!mayReturn || lostMs >= (options.retryTimeoutMs ?? 60_000)) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100 + Math.random() * 1_900));
    }
  }
  return undefined;
}

/** Reads one page of changes, which is empty if none arrives within `waitMs`. */
export async function readChanges(
  session: Session,
  options: ChangesOptions,
): Promise<ChangefeedResponse> {
  const query = new URLSearchParams();
  if (options.after !== undefined) query.set('after', options.after);
  if (options.collection !== undefined) query.set('collection', options.collection);
  if (options.previous === true) query.set('previous', 'true');
  if (options.limit !== undefined) query.set('limit', String(options.limit));
  const waitMs = options.waitMs ?? 0;
  const pathFor = (ms: number): string => {
    query.set('wait_ms', String(ms));
    return `/changefeed?${query.toString()}`;
  };
  let isPolling = false;
  const response = await session.call({
    method: 'GET',
    path: pathFor(waitMs),
    shorten() {
      isPolling = true;
      return pathFor(0);
    },
    isRepeatable: true,
    timeoutMs: waitMs + 10_000,
    isEndless: waitMs > 0,
    signal: options.signal,
  });
  const page = response.body as ChangefeedResponse;
  if (isPolling && page.changes.length === 0)
    await new Promise((resolve) => setTimeout(resolve, Math.min(waitMs, pollPauseMs())));
  return page;
}
