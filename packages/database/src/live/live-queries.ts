import { Quota } from '@themisdb/base';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { formatTimestamp, isFarAhead, type Timestamp } from '@themisdb/storage';
import { takeSlot, type Owner } from '../access/principal.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import { LiveQuery, type LiveHost, type Subscriber } from './live-query.ts';
import { RerunQueue } from './rerun-queue.ts';
import { defaultLiveLimits, type LiveLimits, type LiveSource } from './sources.ts';

/** The live queries of a node. Subscriptions share a query if their principals and sources are equal. */
export class LiveQueries implements LiveHost {
  readonly database: OpenDatabase;
  readonly limits: LiveLimits;
  readonly queue: RerunQueue;
  readonly stats = { runs: 0, runMs: 0, updates: 0, errors: 0 };
  readonly #slots: Quota;
  readonly #queries = new Map<string, LiveQuery>();

  constructor(database: OpenDatabase, limits: LiveLimits = defaultLiveLimits) {
    const { env, closing } = database;
    this.database = database;
    this.limits = limits;
    this.queue = new RerunQueue(env, closing);
    this.#slots = new Quota(limits.liveQueriesMax);
  }

  get subscriptions(): number {
    return this.#slots.used;
  }

  /**
   * Returns the function that ends the subscription, which must also be called after a failure.
   * @throws TOO_MANY_REQUESTS, SNAPSHOT_IN_FUTURE
   */
  subscribe(
    owner: Owner,
    source: LiveSource,
    subscriber: Subscriber,
    after: Timestamp,
  ): () => void {
    const { store, env, closing } = this.database;
    this.database.mustBeOpen();
    if (after > store.lastCommit && isFarAhead(after, env.clock))
      throw themisError('SNAPSHOT_IN_FUTURE', {
        message: `the commit token ${formatTimestamp(after)} is in the future; use one from a response of this database`,
      });
    closing.addEventListener('abort', this.#close);
    const slot = takeSlot(this.#slots, owner.principal, 'liveQueries', 'end some subscriptions');
    try {
      const key = stringifyJson(owner) + source.key;
      const query = this.#queries.get(key) ?? new LiveQuery(this, owner, source);
      this.#queries.set(key, query);
      query.add(subscriber, after);
      return () => {
        slot.close();
        query.delete(subscriber);
        if (query.isClosed && this.#queries.get(key) === query) this.#queries.delete(key);
      };
    } catch (error) {
      slot.close();
      throw error;
    }
  }

  /** Returns the queries of a namespace that have run for the longest time. */
  costliest(namespace: string, count: number): LiveQuery[] {
    return [...this.#queries.values()]
      .filter(({ owner }) => owner.namespace === namespace)
      .sort((a, b) => b.totalMs - a.totalMs)
      .slice(0, count);
  }

  /** Runs the queries of some owners again, because their permissions have changed. */
  invalidate(isAffected: (owner: Owner) => boolean): void {
    for (const query of this.#queries.values()) if (isAffected(query.owner)) query.invalidate();
  }

  readonly #close = (): void => {
    for (const query of this.#queries.values()) query.fail(this.database.closing.reason);
  };
}
