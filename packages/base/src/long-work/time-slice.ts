// oxlint-disable no-restricted-properties -- This file implements the pauses.
import type { Env } from '../env.ts';
import type { Holder } from '../quota.ts';
import type { WaitFor } from '../wait-until.ts';
import { GivingWay } from './giving-way.ts';
import type { Scheduler } from './scheduler.ts';

type SliceEnv = Pick<Env, 'clock' | 'timers' | 'foreground'>;

/** How long each kind of work holds the event loop before it pauses. */
export const sliceLengthsMs = { caller: 5, background: 2, urgent: 8 } as const;

/** Background work never stops altogether, because it has to catch up with the writes in the end. */
const shareUnderLoad = 0.2;

/** The caller for whom some work runs. */
export interface Turns {
  /** Absent if the work has nobody to take turns with. */
  readonly scheduler?: Scheduler | undefined;
  readonly holder?: Holder | undefined;
}

export interface BackgroundOptions {
  /** A count that grows while the node is under load. Default: `Foreground.events`. */
  readonly activity?: () => number | undefined;
  /** Returns the share of the time that the work takes under load. */
  readonly share?: () => number;
  /** Ends a rest with its reason. */
  readonly signal?: AbortSignal;
}

/** Tells a long loop when to pause, and pauses it as its kind of work requires. See `docs/internals/long-work.md`. */
export abstract class TimeSlice {
  protected readonly env: SliceEnv;
  readonly #lengthMs: number;
  #startMs: number;
  #endMs: number | undefined;

  /**
   * For the work of a request. It takes turns with that of other callers, and gives way to short requests.
   *
   * @param waitFor Awaits each pause, and can throw to end the loop, for example after a deadline.
   */
  static forCaller(env: SliceEnv, turns: Turns, waitFor?: WaitFor): TimeSlice {
    return new CallerSlice(env, turns, waitFor);
  }

  /** Like `forCaller`, for a query. The event loop turns between the slices of any two queries. */
  static forQuery(env: SliceEnv, turns: Turns, startMs?: number): TimeSlice {
    return new QuerySlice(env, turns, undefined, startMs);
  }

  /** For work for which nobody waits. It rests under load, and runs at full speed on an idle node. */
  static background(env: SliceEnv, options: BackgroundOptions = {}): TimeSlice {
    return new BackgroundSlice(env, options);
  }

  /** For work for which other requests wait, such as that of a commit. It lets the event loop turn, and never rests. */
  static urgent(env: SliceEnv, waitFor?: WaitFor): TimeSlice {
    return new UrgentSlice(env, waitFor);
  }

  protected constructor(
    env: SliceEnv,
    lengthMs: number,
    startMs: number = env.clock.monotonicMs(),
  ) {
    this.env = env;
    this.#lengthMs = lengthMs;
    this.#startMs = startMs;
    this.#endMs = startMs + lengthMs;
  }

  /** In a simulation, computing takes no time, so a loop that must pause there also counts its units. */
  get isOver(): boolean {
    return this.isOverAt(this.env.clock.monotonicMs());
  }

  isOverAt(nowMs: number): boolean {
    if (this.#endMs === undefined) this.#begin(nowMs, this.#lengthMs);
    return nowMs >= this.#endMs!;
  }

  /** If the slice is over, pauses and begins the next one. */
  next(): Promise<void> | undefined {
    return this.isOver ? this.pause() : undefined;
  }

  /** Pauses and begins the next slice, even if this one is not over. */
  async pause(): Promise<void> {
    const { clock } = this.env;
    await this.wait(this.#endMs === undefined ? 0 : clock.monotonicMs() - this.#startMs);
    this.#begin(clock.monotonicMs(), this.nextLengthMs(this.#lengthMs));
  }

  /** Lets a new slice begin at the next check, because the loop has been idle. */
  reset(): void {
    this.#endMs = undefined;
  }

  /** Paces both the producer and the consumer of some items. */
  async *each<Item>(items: AsyncIterable<Item> | Iterable<Item>): AsyncGenerator<Item, void> {
    for await (const item of items) {
      yield item;
      await this.next();
    }
  }

  protected abstract wait(tookMs: number): Promise<void>;

  protected nextLengthMs(usualMs: number): number {
    return usualMs;
  }

  #begin(nowMs: number, lengthMs: number): void {
    this.#startMs = nowMs;
    this.#endMs = nowMs + lengthMs;
  }
}

class CallerSlice extends TimeSlice {
  readonly #turns: Turns;
  readonly #waitFor: WaitFor | undefined;
  #givingWay: GivingWay | undefined;

  constructor(env: SliceEnv, turns: Turns, waitFor: WaitFor | undefined, startMs?: number) {
    super(env, sliceLengthsMs.caller, startMs);
    this.#turns = turns;
    this.#waitFor = waitFor;
  }

  override reset(): void {
    super.reset();
    this.#givingWay = undefined;
  }

  protected wait(tookMs: number): Promise<void> {
    const restMs = (this.#givingWay ??= new GivingWay(this.env)).endSlice(tookMs);
    const turn = this.nextTurn(this.#turns, restMs);
    return this.#waitFor?.(turn) ?? turn;
  }

  protected async nextTurn({ scheduler, holder }: Turns, restMs: number): Promise<void> {
    const { timers } = this.env;
    await (restMs > 0 ? timers.sleep(restMs) : timers.yield());
    const turn = scheduler?.admit(holder);
    if (turn !== undefined) await turn;
  }

  protected override nextLengthMs(usualMs: number): number {
    return this.#givingWay?.beginSlice(usualMs) ?? usualMs;
  }
}

class QuerySlice extends CallerSlice {
  protected override nextTurn({ scheduler, holder }: Turns, restMs: number): Promise<void> {
    return scheduler!.next(holder, restMs);
  }
}

class BackgroundSlice extends TimeSlice {
  readonly #options: BackgroundOptions;
  #activity: number | undefined;

  constructor(env: SliceEnv, options: BackgroundOptions) {
    super(env, sliceLengthsMs.background);
    this.#options = options;
    this.#activity = this.#readActivity();
  }

  protected wait(tookMs: number): Promise<void> {
    const { timers } = this.env;
    const before = this.#activity;
    this.#activity = this.#readActivity();
    if (this.#activity === before) return timers.yield();
    // A slice that has lasted much longer than planned has mostly waited for the disk or the network.
    const ranMs = Math.min(tookMs, 2 * sliceLengthsMs.background);
    const restMs = ranMs * (1 / (this.#options.share?.() ?? shareUnderLoad) - 1);
    return restMs > 0 ? timers.sleep(restMs, this.#options.signal) : timers.yield();
  }

  #readActivity(): number | undefined {
    return this.#options.activity?.() ?? this.env.foreground?.events;
  }
}

class UrgentSlice extends TimeSlice {
  readonly #waitFor: WaitFor | undefined;

  constructor(env: SliceEnv, waitFor: WaitFor | undefined) {
    super(env, sliceLengthsMs.urgent);
    this.#waitFor = waitFor;
  }

  protected wait(): Promise<void> {
    const turn = this.env.timers.yield();
    return this.#waitFor?.(turn) ?? turn;
  }
}
