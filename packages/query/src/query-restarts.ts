import { hasCode, type Cancellation, waitUntil } from '@themisdb/base';
import { validatedError, type Transaction } from '@themisdb/storage';
import { SubqueryTooLarge } from './exec/subquery.ts';
import type { Prepared } from './plan-cache.ts';
import { waitLimitOf, type ActiveQueryDeps, type QueryHost } from './query-host.ts';

/** The part of an `ActiveQuery` that its restarts use. */
interface RestartedQuery {
  /** The plan of the current attempt. */
  prepared: Prepared;
  /** Set once the query has been killed. */
  readonly killError: Error | undefined;
}

/** Decides whether a query starts again, replans it, and limits its wait for an identical query. */
export class QueryRestarts {
  conflictRetries = 0;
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

  /**
   * Prepares the next attempt of a read-only query, or throws if there must be none.
   * @returns The number of the attempt, if it follows a conflict.
   */
  async afterFailedRead(
    thrown: unknown,
    transaction: Transaction,
    hasDelivered: boolean,
  ): Promise<number | undefined> {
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
    this.conflictRetries++;
    this.#replan();
    return this.conflictRetries + 1;
  }

  /** Prepares the attempt that follows `SubqueryTooLarge`. */
  joinSubqueries(transaction: Transaction): void {
    if (this.#deps.request.transaction === undefined) transaction.rollback();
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
    const { settings } = this.#deps;
    const { killError } = this.#query;
    if (killError !== undefined) throw killError;
    const waiting = (this.#waiting = waitLimitOf(settings));
    settings.scheduler.end();
    try {
      await waitUntil(() => waiting.signal)(other);
    } finally {
      waiting.end();
    }
    settings.scheduler.begin(settings.name);
  }

  abortWaits(reason: Error): void {
    this.#waiting?.abort(reason);
  }
}
