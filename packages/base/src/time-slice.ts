import type { Env } from './env.ts';
import { LongWork } from './long-work.ts';

type SliceEnv = Pick<Env, 'clock' | 'timers' | 'foreground'>;

/** Tells a long loop when to yield to the event loop. */
export class TimeSlice {
  readonly #env: SliceEnv;
  readonly #wait: ((yielding: Promise<void>) => Promise<void>) | undefined;
  readonly #lengthMs: number;
  readonly #givesWay: boolean;
  #startMs: number;
  #endMs: number | undefined;
  #work: LongWork | undefined;

  /**
   * @param wait Awaits each yield, and can throw to end the loop, for example after a deadline.
   * @param givesWay Whether the loop rests as `LongWork` does. It must not if other clients wait for it, as for the log.
   */
  constructor(
    env: SliceEnv,
    wait?: (yielding: Promise<void>) => Promise<void>,
    lengthMs: number = 8,
    givesWay: boolean = false,
  ) {
    this.#env = env;
    this.#wait = wait;
    this.#lengthMs = lengthMs;
    this.#givesWay = givesWay;
    this.#startMs = env.clock.monotonicMs();
    this.#endMs = this.#startMs + lengthMs;
  }

  get isOver(): boolean {
    const nowMs = this.#env.clock.monotonicMs();
    if (this.#endMs === undefined) this.#begin(nowMs, this.#lengthMs);
    return nowMs >= this.#endMs!;
  }

  /** If the slice is over, yields and begins the next one. */
  next(): Promise<void> | undefined {
    return this.isOver ? this.pause() : undefined;
  }

  /** Yields and begins the next slice, even if this one is not over. */
  async pause(): Promise<void> {
    const { clock, timers } = this.#env;
    const work = this.#givesWay ? (this.#work ??= new LongWork(this.#env)) : undefined;
    const tookMs = this.#endMs === undefined ? 0 : clock.monotonicMs() - this.#startMs;
    const restMs = work?.endSlice(tookMs) ?? 0;
    const yielding = restMs > 0 ? timers.sleep(restMs) : timers.yield();
    await (this.#wait?.(yielding) ?? yielding);
    this.#begin(clock.monotonicMs(), work?.beginSlice(this.#lengthMs) ?? this.#lengthMs);
  }

  /** Lets a new slice begin at the next check, because the loop has been idle. */
  reset(): void {
    this.#endMs = undefined;
    this.#work = undefined;
  }

  #begin(nowMs: number, lengthMs: number): void {
    this.#startMs = nowMs;
    this.#endMs = nowMs + lengthMs;
  }
}
