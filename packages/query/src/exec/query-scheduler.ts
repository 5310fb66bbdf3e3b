import { failShared } from '@themisdb/base/shared-state';
import type { Holder, Timers } from '@themisdb/base';
import type { QueryEngineOptions, QueryIdentity } from '../contract/query-engine.ts';

type SchedulerTimers = Pick<Timers, 'yield' | 'sleep' | 'defer' | 'turnMs'>;

/** No piece of work begins in a turn of the event loop that has lasted this long. */
const turnMsMax = 25;

/**
 * Shares the event loop among the callers of a node, so that the latency of other work does not grow with the number of
 * their requests.
 *
 * - A running query ends each time slice with `next`, and the event loop turns between any two such slices.
 * - Any other piece of work, such as parsing, binding or a step of stored code, begins with `admit`. It runs at once
 *   unless the event loop is overdue.
 *
 * In both queues users take turns, so that one user's many requests do not slow down another user's. So do the people who
 * share a user.
 */
export class QueryScheduler {
  readonly #timers: SchedulerTimers;
  readonly #paused = new RoundRobin();
  /** Apart from `#paused`, so that a lookup does not wait for the long queries of its own user. */
  readonly #arrived = new RoundRobin();
  readonly #onTimeSlice: QueryEngineOptions['onTimeSlice'];
  #isDispatching = false;
  #restMs = 0;
  #running: QueryIdentity | undefined;

  constructor(timers: SchedulerTimers, onTimeSlice: QueryEngineOptions['onTimeSlice']) {
    this.#timers = timers;
    this.#onTimeSlice = onTimeSlice;
  }

  /** Marks `query` as executing. May be called repeatedly within a time slice. */
  begin(query: QueryIdentity): void {
    if (this.#running === query) return;
    this.#running = query;
    this.#onTimeSlice?.(query);
  }

  /** Marks the executing query as blocked or finished. */
  end(): void {
    if (this.#running === undefined) return;
    this.#running = undefined;
    this.#onTimeSlice?.(undefined);
  }

  /**
   * Ends the current time slice, and resolves when the caller's next one begins.
   *
   * @param restMs See `LongWork`. All waiting queries rest, because otherwise one would use the rest of another.
   */
  next(holder: Holder | undefined, restMs = 0): Promise<void> {
    this.end();
    this.#restMs += restMs;
    const turn = this.#paused.wait(holder);
    if (!this.#isDispatching) this.#dispatch().catch(failShared);
    return turn;
  }

  async #dispatch(): Promise<void> {
    this.#isDispatching = true;
    while (!this.#paused.isEmpty) {
      await this.#timers.yield();
      const restMs = this.#restMs;
      this.#restMs = 0;
      if (restMs > 0) await this.#timers.sleep(restMs);
      this.#paused.resumeNext();
    }
    this.#isDispatching = false;
  }

  /** See `QueryEngine.admit`. */
  admit(holder: Holder | undefined): Promise<void> | undefined {
    if (!this.#isOverdue) return undefined;
    this.#timers.defer(this.#admitNext);
    return this.#arrived.wait(holder);
  }

  /** One call is deferred for each waiter. The work that one call resumes has therefore been done before the next call. */
  readonly #admitNext = (): void => {
    if (this.#isOverdue) this.#timers.defer(this.#admitNext);
    else this.#arrived.resumeNext();
  };

  get #isOverdue(): boolean {
    return (this.#timers.turnMs?.() ?? 0) >= turnMsMax;
  }
}

class RoundRobin {
  /** The waiters of each user or person. The first one is served next. */
  readonly #queues = new Map<string, (() => void)[]>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  wait(holder: Holder | undefined): Promise<void> {
    const name = holder?.person ?? holder?.user ?? '';
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    return new Promise((resolve) => void queue.push(resolve));
  }

  resumeNext(): void {
    const [name, queue] = this.#queues.entries().next().value!;
    queue.shift()!();
    this.#queues.delete(name);
    if (queue.length > 0) this.#queues.set(name, queue);
  }
}
