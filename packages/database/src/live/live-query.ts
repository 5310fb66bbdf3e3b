import {
  Cancellation,
  hasCode,
  isThemisError,
  BugBoundary,
  retry,
  type TimerHandle,
  Account,
} from '@themisdb/base';
import { themisError, type LiveQueryBody, accountKinds } from '@themisdb/protocol';
import { afterConflict, validatedError, type Timestamp, type Watch } from '@themisdb/storage';
import { withoutAuthorization } from '../access/authorized-transaction.ts';
import { embeddedCaller } from '../access/caller.ts';
import { mustBeAllowed } from '../access/permission.ts';
import { callerNameOf, holderOf, type Owner } from '../access/principal.ts';
import type { OpenDatabase } from '../session/open-database.ts';
import { Session } from '../session/session.ts';
import { cheapMsMax, type Rerun, type RerunQueue } from './rerun-queue.ts';
import type { LiveLimits, LiveSource } from './sources.ts';

export interface LiveResult {
  /** The JSON texts of the rows, separated by line feeds. One flat string takes the least memory. */
  readonly lines: string;
  readonly token: Timestamp;
}

export function rowsOfResult(result: LiveResult | undefined): string[] {
  return result === undefined || result.lines === '' ? [] : result.lines.split('\n');
}

/** Its methods must neither wait nor throw. */
export interface Subscriber {
  update(result: LiveResult): void;
  /** Ends the subscription. */
  fail(error: unknown): void;
}

export interface LiveHost {
  readonly database: OpenDatabase;
  readonly limits: LiveLimits;
  readonly queue: RerunQueue;
  readonly stats: { runs: number; runMs: number };
}

/** After this many transient errors in a row, the subscribers should try another node. */
const failuresMax = 5;
/** These do not count as cost, so that a slow network or a busy node does not make every query expensive. */
const roundTripsPerRun = 6;
/** The memory of a query besides its text and result, and that of the read set for each row. */
const overheadBytes = { query: 3000, row: 100 };

/** The interval of a query that depends on the clock in a way that its subscriber cannot see. */
const hiddenClockMs = 5000;

/**
 * One query with its subscribers. It runs in a transaction that records its reads, watches those reads (see
 * `ShardWatches`), and runs again once they have changed, or once the interval of its source has passed.
 *
 * Invariants:
 * 1. Each result comes from one validated transaction.
 * 2. Runs are strong reads and do not overlap, so results never go backwards.
 * 3. A subscriber's first result comes from a run that began after it subscribed.
 * 4. An open query is either watched or due to run, so the final result arrives.
 */
export class LiveQuery implements Rerun {
  readonly owner: Owner;
  /** The shorter of the last two runs, because a single one may have waited for an election. */
  costMs = 0;
  /** The time of all runs. */
  totalMs = 0;
  readonly #host: LiveHost;
  readonly #source: LiveSource;
  readonly #memory: Account;
  /** Each subscriber with the number of the first run that it may see. */
  readonly #subscribers = new Map<Subscriber, number>();
  #state: 'watched' | 'due' | 'running' | 'outdated' | 'closed' = 'watched';
  #description: string | undefined;
  #runs = 0;
  /** Whether the last run depended on the clock through a policy or a retention period. */
  #hasHiddenClock = false;
  /** The transient errors since the last result. */
  #failures: unknown[] = [];
  #lastRunMs = 0;
  #notBeforeMs = 0;
  #token: Timestamp = 0n;
  #result: LiveResult | undefined;
  #watch: Watch | undefined;
  #timer: TimerHandle | undefined;
  #cancellation: Cancellation | undefined;

  /** @throws TOO_MANY_REQUESTS */
  constructor(host: LiveHost, owner: Owner, source: LiveSource) {
    this.#host = host;
    this.owner = owner;
    this.#source = source;
    this.#memory = new Account(
      host.database.queries.memory,
      accountKinds.result,
      holderOf(owner.principal),
    );
    this.#charge(0);
  }

  get caller(): string {
    return callerNameOf(this.owner.principal);
  }

  get runningMax(): number | undefined {
    return this.#host.database.tokenLimitsOf(this.owner)?.tokenConcurrencyMax;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  describe(): Omit<LiveQueryBody, 'node'> {
    return {
      namespace: this.owner.namespace,
      user: this.caller,
      query: (this.#description ??= this.#source.describe().slice(0, 1024)),
      subscriptions: this.#subscribers.size,
      runs: this.#runs,
      total_ms: Math.round(this.totalMs * 10) / 10,
      memory_bytes: this.#memory.used,
    };
  }

  add(subscriber: Subscriber, after: Timestamp): void {
    this.#subscribers.set(subscriber, this.#runs + 1);
    if (after > this.#token) this.#token = after;
    this.invalidate();
  }

  /** Closes the query with its last subscriber. */
  delete(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber);
    if (this.#subscribers.size > 0) return;
    this.#state = 'closed';
    this.#watch?.cancel();
    this.#timer?.cancel();
    this.#cancellation?.abort(
      themisError('REQUEST_CANCELLED', { message: 'the subscription has ended' }),
    );
    this.#memory.close();
  }

  /** After a bug in a callback, it ends the subscriptions. */
  get boundary(): BugBoundary {
    return new BugBoundary(this.#host.database.env, (error) => this.fail(error));
  }

  fail(error: unknown): void {
    for (const subscriber of this.#subscribers.keys()) subscriber.fail(error);
  }

  readonly invalidate = (): void => {
    if (this.#state === 'running') this.#state = 'outdated';
    else if (this.#state === 'watched') this.#schedule();
  };

  async run(): Promise<void> {
    if (this.isClosed) return;
    const { database, limits, stats } = this.#host;
    const { clock } = database.env;
    const startMs = clock.monotonicMs();
    const cancellation = new Cancellation().after(this.boundary, limits.liveTimeoutMs, () =>
      timedOut(limits.liveTimeoutMs),
    );
    this.#cancellation = cancellation;
    this.#state = 'running';
    this.#watch?.cancel();
    this.#runs++;
    stats.runs++;
    try {
      const latencyMs = await retry(afterConflict, (attempt) =>
        this.#attempt(cancellation.signal, attempt),
      );
      const runMs = Math.max(0, clock.monotonicMs() - startMs - roundTripsPerRun * latencyMs);
      this.costMs = Math.min(runMs, this.#lastRunMs);
      this.#lastRunMs = runMs;
      this.#notBeforeMs = clock.monotonicMs() + this.costMs * (this.costMs > cheapMsMax ? 3 : 1);
      this.#failures = [];
    } catch (error) {
      // A run that has waited in vain for a shard was not too slow.
      this.#recover(cancellation.aborted && !isOutage(error) ? cancellation.reason : error);
    }
    const elapsedMs = clock.monotonicMs() - startMs;
    stats.runMs += elapsedMs;
    this.totalMs += elapsedMs;
    cancellation.end();
    this.#cancellation = undefined;
    if (this.#state === 'running') this.#rest();
    else if (!this.isClosed) this.#schedule();
  }

  #rest(): void {
    const refreshMs = Math.min(
      this.#source.refreshMs ?? Infinity,
      this.#hasHiddenClock ? hiddenClockMs : Infinity,
    );
    this.#state = 'watched';
    if (refreshMs < Infinity) this.#timer = this.boundary.after(refreshMs, this.invalidate);
  }

  #schedule(): void {
    const {
      database: { env },
      queue,
    } = this.#host;
    const delayMs = this.#notBeforeMs - env.clock.monotonicMs();
    this.#state = 'due';
    this.#timer?.cancel();
    if (delayMs < 1) queue.add(this);
    else this.#timer = this.boundary.after(delayMs, () => queue.add(this));
  }

  #recover(error: unknown): void {
    const { clock, random } = this.#host.database.env;
    const outage = this.#failures.findLast(isOutage);
    // A timeout may be due to an outage if the query has met one, or has been fast enough before. A resumed
    // subscription brings the token of its last result.
    const isTransient = hasCode(error, 'QUERY_TIMEOUT')
      ? outage !== undefined || this.#result !== undefined || this.#token > 0n
      : isThemisError(error) && error.retryable;
    if (!isTransient) return this.fail(error);
    const count = this.#failures.push(error);
    if (count === failuresMax) return this.fail(outage ?? error);
    this.#notBeforeMs = clock.monotonicMs() + 50 * (1 + random.float()) * 2 ** count;
    this.invalidate();
  }

  /** Returns the time of one round trip to the shards. */
  async #attempt(signal: AbortSignal, attempt: number): Promise<number> {
    const { database, limits } = this.#host;
    const { namespace, principal } = this.owner;
    signal.throwIfAborted();
    if (principal.type !== 'unrestricted')
      mustBeAllowed(this.owner, 'query:run', database.isAllowed);
    const mayReadClock = this.#source.refreshMs !== undefined;
    this.#hasHiddenClock = false;
    const onHiddenClock = (): void => void (this.#hasHiddenClock = true);
    const consistency = { isWatched: true, mayReadClock, onHiddenClock, after: this.#token };
    const session = new Session(database, {
      ...embeddedCaller(namespace, principal, signal),
      consistency,
    });
    const transaction = session.begin({ readOnly: true, attempt });
    try {
      const rows = await this.#source.run(session.within(transaction), limits);
      await transaction.validate();
      signal.throwIfAborted();
      this.#publish(rows, transaction.readTimestamp);
      const { watch, registered } = database.store.watches.add(
        withoutAuthorization(transaction),
        namespace,
        this.invalidate,
      );
      this.#watch = watch;
      const { clock, timers } = database.env;
      const sentMs = clock.monotonicMs();
      // oxlint-disable-next-line no-restricted-properties
      await Promise.all([registered, timers.yield()]);
      return clock.monotonicMs() - sentMs;
    } catch (thrown) {
      const error = await validatedError(transaction, thrown);
      // This node may not have heard of a schema change yet.
      if (isThemisError(error) && !error.retryable && !signal.aborted) {
        await database.store.syncCatalog();
        if (database.store.catalog().version !== transaction.catalog.version)
          throw themisError('WRITE_CONFLICT', { message: 'the catalog changed during the query' });
      }
      throw error;
    } finally {
      transaction.rollback();
    }
  }

  #publish(rows: readonly string[], readTimestamp: Timestamp): void {
    const joined = rows.join('\n');
    // Subscribers share the unchanged text.
    const lines = joined === this.#result?.lines ? this.#result.lines : joined;
    this.#charge(lines.length + rows.length * overheadBytes.row);
    if (readTimestamp > this.#token) this.#token = readTimestamp;
    const result = (this.#result = { lines, token: this.#token });
    for (const [subscriber, firstRun] of this.#subscribers)
      if (firstRun <= this.#runs) subscriber.update(result);
  }

  #charge(resultBytes: number): void {
    const more =
      overheadBytes.query + 3 * this.#source.key.length + resultBytes - this.#memory.used;
    this.#memory.charge(more);
  }
}

function isOutage(error: unknown): boolean {
  return isThemisError(error) && error.kind === 'unavailable';
}

function timedOut(ms: number): Error {
  return themisError('QUERY_TIMEOUT', {
    message: `a live query may run for at most ${ms} ms (setting limits.liveTimeoutMs); add an index or a filter`,
    details: { limit: 'liveTimeout', max: ms },
  });
}
