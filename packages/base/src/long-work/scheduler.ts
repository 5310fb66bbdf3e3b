// oxlint-disable no-restricted-properties -- This file implements the pauses.
import type { Timers } from '../env.ts';
import type { Holder } from '../quota.ts';
import { failShared } from '../shared-state.ts';

/** Identifies a query. All time slices of a query share the same object. */
export interface QueryIdentity {
  /** Same as `RunningQuery.id`. */
  readonly id: string;
  readonly namespace: string;
  readonly text: string;
}

/** Is told the query that begins to hold the event loop, or undefined when it stops. */
type SliceObserver = (query: QueryIdentity | undefined) => void;

type SchedulerTimers = Pick<Timers, 'yield' | 'sleep' | 'after' | 'defer' | 'turnMs'>;

/** No piece of work begins in a turn of the event loop that has lasted this long. The loop is then overdue. */
const turnMsMax = 25;
/** The number of queries whose operators may start in one turn without waiting for each other. */
const startsTogetherMax = 4;
/** The pause after a slice of one of a person's several queries. */
const sliceRestMs = 2;
/** The longest pause of a person after an overdue turn. */
const penaltyMsMax = 500;

/**
 * Shares the event loop among the callers of a node, so that the latency of other work does not grow with the number of
 * their requests. A caller is a user, or one of the people who share a user.
 *
 * 1. Every piece of work for a caller begins with `admit`: parsing, binding, planning, a time slice of a query, of stored
 *    code or of a write, and the encoding of a response. It runs at once, unless the loop is overdue or others are waiting.
 * 2. The first waiting caller runs its pieces until the loop is overdue, and then moves behind the others. Callers thus
 *    share time rather than pieces: many short lookups do not each wait for a long piece of somebody else.
 * 3. A person who has taken most of an overdue turn pauses equally long, and one with several running queries pauses briefly
 *    after each slice. Others need many short turns, because Node.js accepts only one connection in each.
 * 4. A running query ends each time slice with `next`. The loop turns between any two such slices, so a lookup does not wait
 *    for all long queries of its own user.
 * 5. Operators do their first work several promises after they were admitted. Queries that arrive together would all be admitted
 *    before any of them has taken time, so only a few start at once (`admitOperators`).
 */
export class Scheduler {
  readonly #timers: SchedulerTimers;
  readonly #onTimeSlice: SliceObserver | undefined;
  /** The pieces that wait in `admit`. */
  readonly #ready = new CallerQueues();
  /** The pieces of the people who pause. */
  readonly #penalized = new Map<string, (() => void)[]>();
  /** The queries that wait in `next`. */
  readonly #paused = new CallerQueues();
  /** The caller of the latest piece, until the loop is overdue. */
  #served: string | undefined;
  #isServedPerson = false;
  /** The time within its turn at which that caller began. */
  #servedSinceMs = 0;
  /** The queries whose operators have started in this turn without a wait. */
  #starts = 0;
  #isDispatching = false;
  #restMs = 0;
  #running: QueryIdentity | undefined;

  constructor(timers: SchedulerTimers, onTimeSlice?: SliceObserver) {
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
   * @param restMs See `GivingWay`. All waiting queries rest, because otherwise one would use the rest of another.
   */
  next(holder: Holder | undefined, restMs = 0): Promise<void> {
    this.end();
    const hasSeveral = holder?.person !== undefined && this.#paused.has(holder.person);
    this.#restMs += hasSeveral ? Math.max(restMs, sliceRestMs) : restMs;
    const turn = new Promise<void>((resolve) =>
      this.#paused.add(nameOf(holder), () => resolve(this.admit(holder))),
    );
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
      this.#paused.moveToBack(this.#paused.resumeFirst()!);
    }
    this.#isDispatching = false;
  }

  /** Call this right before a piece of work that cannot pause. If the event loop is overdue, it returns a promise for the caller's turn. */
  admit(holder: Holder | undefined): Promise<void> | undefined {
    const name = nameOf(holder);
    const isPerson = holder?.person !== undefined;
    const turnMs = this.#checkTurn(isPerson);
    const isPenalized = isPerson && this.#penalized.has(name);
    const isNext = this.#ready.isEmpty || name === this.#served;
    if (turnMs < turnMsMax && isNext && !isPenalized) return this.#serve(name, isPerson, turnMs);
    return this.#wait(name, isPerson);
  }

  /** Called before the operators of an admitted query compute their first batch. */
  admitOperators(holder: Holder | undefined): Promise<void> | undefined {
    // In a simulation, computing takes no time.
    if (this.#timers.turnMs === undefined) return undefined;
    if (this.#starts === startsTogetherMax)
      return this.#wait(nameOf(holder), holder?.person !== undefined);
    if (this.#starts++ === 0) this.#timers.defer(() => (this.#starts = 0));
    return undefined;
  }

  #wait(name: string, isPerson: boolean): Promise<void> {
    const penalized = isPerson ? this.#penalized.get(name) : undefined;
    return new Promise((resolve) => {
      const resume = (): void => resolve(this.#serve(name, isPerson, this.#turnMs(true)));
      if (penalized === undefined) this.#enqueue(name, resume);
      else penalized.push(resume);
    });
  }

  #serve(name: string, isPerson: boolean, turnMs: number): undefined {
    const isSame = name === this.#served;
    this.#served = name;
    this.#isServedPerson = isPerson;
    this.#servedSinceMs = isSame ? Math.min(this.#servedSinceMs, turnMs) : turnMs;
  }

  /** One call is deferred for each waiter. The work that one call resumes has therefore been done before the next call. */
  #enqueue(name: string, resume: () => void): void {
    this.#ready.add(name, resume);
    this.#timers.defer(this.#admitNext);
  }

  readonly #admitNext = (): void => {
    if (this.#ready.isEmpty) return;
    if (this.#checkTurn(true) < turnMsMax) this.#ready.resumeFirst();
    else this.#timers.defer(this.#admitNext);
  };

  /** Returns the length of this turn so far. Once the loop is overdue, the served caller gives way. */
  #checkTurn(isExact: boolean): number {
    const turnMs = this.#turnMs(isExact);
    const name = this.#served;
    if (turnMs < turnMsMax || name === undefined) return turnMs;
    this.#served = undefined;
    const tookMs = turnMs - this.#servedSinceMs;
    if (this.#isServedPerson && tookMs >= turnMsMax / 2) this.#penalize(name, tookMs);
    else this.#ready.moveToBack(name);
    return turnMs;
  }

  #penalize(name: string, tookMs: number): void {
    const waiters = this.#ready.remove(name);
    this.#penalized.set(name, waiters);
    this.#timers.after(Math.min(tookMs, penaltyMsMax), () => {
      this.#penalized.delete(name);
      for (const resume of waiters) this.#enqueue(name, resume);
    });
  }

  #turnMs(isExact: boolean): number {
    return this.#timers.turnMs?.(isExact) ?? 0;
  }
}

function nameOf(holder: Holder | undefined): string {
  return holder?.person ?? holder?.user ?? '';
}

/** The waiters of each caller, with the callers in the order in which they are served. */
class CallerQueues {
  readonly #queues = new Map<string, (() => void)[]>();

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(name: string): boolean {
    return this.#queues.has(name);
  }

  add(name: string, resume: () => void): void {
    const queue = this.#queues.get(name);
    if (queue === undefined) this.#queues.set(name, [resume]);
    else queue.push(resume);
  }

  /** Resumes the first waiter of the first caller, and returns that caller. */
  resumeFirst(): string | undefined {
    for (const [name, queue] of this.#queues) {
      const resume = queue.shift()!;
      if (queue.length === 0) this.#queues.delete(name);
      resume();
      return name;
    }
    return undefined;
  }

  moveToBack(name: string): void {
    const queue = this.remove(name);
    if (queue.length > 0) this.#queues.set(name, queue);
  }

  remove(name: string): (() => void)[] {
    const queue = this.#queues.get(name) ?? [];
    this.#queues.delete(name);
    return queue;
  }
}
