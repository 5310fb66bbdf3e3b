import { Cancellation, hasCode, type Awaitable } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  retryOnConflict,
  validatedError,
  waitUntil,
  type Store,
  type Transaction,
} from '@themisdb/storage';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { Prepared } from './plan-cache.ts';
import type { ActiveQueryDeps, QueryHost } from './query-host.ts';

/** The part of an `ActiveQuery` that its restarts use. */
interface RestartedQuery {
  /** The plan of the current attempt. */
  prepared: Prepared;
  /** Set once the query has been killed. */
  readonly killError: Error | undefined;
}

/** Decides whether a query starts again, replans it, and limits its waits for other transactions. */
export class QueryRestarts {
  conflictRetries = 0;
  /** The holders of the lock for which the query waits. */
  blockers: readonly string[] = [];
  lockWaitMs = 0;
  readonly #query: RestartedQuery;
  readonly #host: QueryHost;
  readonly #deps: ActiveQueryDeps;
  #joinsSubqueries = false;
  #waiting: Cancellation | undefined;

  constructor(query: RestartedQuery, host: QueryHost, deps: ActiveQueryDeps) {
    this.#query = query;
    this.#host = host;
    this.#deps = deps;
  }

  /** Runs a modifying query in a transaction of its own, and again after each conflict. */
  autocommit<Result>(runOnce: (begin: Store['begin']) => Awaitable<Result>): Promise<Result> {
    const { settings, request } = this.#deps;
    const options = {
      onLockWait: (blockers: readonly string[], waitedMs: number) => {
        this.blockers = blockers;
        this.lockWaitMs += waitedMs;
        request.onLockWait?.(blockers, waitedMs);
      },
      attemptsMax: settings.conflictRetriesMax + 1,
      signal: () => this.#timeout(),
    };
    return retryOnConflict(this.#host.store, options, (begin, attempt) => {
      if (attempt > 1) {
        this.conflictRetries = attempt - 1;
        this.#replan();
      }
      return runOnce(begin);
    });
  }

  /**
   * Prepares the next attempt of a read-only query, or throws if there must be none.
   * @returns The function that begins the attempt's transaction, unless it is the usual one.
   */
  async afterFailedRead(
    thrown: unknown,
    transaction: Transaction,
    hasDelivered: boolean,
  ): Promise<Store['begin'] | undefined> {
    if (thrown instanceof SubqueryTooLarge) {
      this.joinSubqueries(transaction);
      return undefined;
    }
    const { request, settings } = this.#deps;
    if (request.transaction !== undefined) throw thrown;
    const error = await validatedError(transaction, thrown);
    const mayRestart = !hasDelivered && this.conflictRetries < settings.conflictRetriesMax;
    if (!mayRestart || !hasCode(error, 'WRITE_CONFLICT')) throw error;
    transaction.rollback();
    const attempt = ++this.conflictRetries + 1;
    this.#replan();
    return (options) => this.#host.store.begin({ ...options, attempt });
  }

  /** Prepares the attempt that follows `SubqueryTooLarge`. */
  joinSubqueries(transaction: Transaction): void {
    if (this.#deps.request.transaction === undefined) transaction.rollback();
    this.#waiting = undefined;
    this.#joinsSubqueries = true;
    this.#replan();
  }

  /** The schema may have changed since the last attempt. */
  #replan(): void {
    this.#query.prepared = this.#host.prepare({
      ...this.#deps.request,
      joinsSubqueries: this.#joinsSubqueries,
    });
  }

  /** Waits for another query, until this one is killed or times out. */
  async waitFor(other: Promise<void>): Promise<void> {
    const { scheduler, name } = this.#deps.settings;
    scheduler.end();
    try {
      await waitUntil(() => this.#timeout())(other);
    } finally {
      this.endWaits();
    }
    scheduler.begin(name);
  }

  abortWaits(reason: Error): void {
    this.#waiting?.abort(reason);
  }

  endWaits(): void {
    this.#waiting?.end();
  }

  /** Returns a signal that aborts waits for other transactions when the query is killed or times out. */
  #timeout(): AbortSignal {
    if (this.#waiting === undefined) {
      const { env, deadlineMs, maxRuntimeMs } = this.#deps.settings;
      const leftMs = deadlineMs - env.clock.monotonicMs();
      this.#waiting = new Cancellation().after(env.timers, leftMs, () =>
        themisError('QUERY_TIMEOUT', {
          message: `The query timed out after ${maxRuntimeMs} ms while writing, which includes any waits for other transactions.`,
          details: { maxRuntimeMs },
        }),
      );
      const { killError } = this.#query;
      if (killError !== undefined) this.#waiting.abort(killError);
    }
    return this.#waiting.signal;
  }
}
