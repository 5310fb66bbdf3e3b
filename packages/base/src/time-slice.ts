import type { Env } from './env.ts';

/** Tells a long loop when to yield to the event loop. */
export class TimeSlice {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #wait: ((yielding: Promise<void>) => Promise<void>) | undefined;
  readonly #lengthMs: number;
  #endMs: number | undefined;

  /** @param wait Awaits each yield, and can throw to end the loop, for example after a deadline. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    wait?: (yielding: Promise<void>) => Promise<void>,
    lengthMs: number = 8,
  ) {
    this.#env = env;
    this.#wait = wait;
    this.#lengthMs = lengthMs;
    this.#endMs = env.clock.monotonicMs() + lengthMs;
  }

  get isOver(): boolean {
    const nowMs = this.#env.clock.monotonicMs();
    return nowMs >= (this.#endMs ??= nowMs + this.#lengthMs);
  }

  /** If the slice is over, yields and begins the next one. */
  next(): Promise<void> | undefined {
    return this.isOver ? this.pause() : undefined;
  }

  /** Yields and begins the next slice, even if this one is not over. */
  async pause(): Promise<void> {
    const yielding = this.#env.timers.yield();
    await (this.#wait?.(yielding) ?? yielding);
    this.#endMs = this.#env.clock.monotonicMs() + this.#lengthMs;
  }

  /** Lets a new slice begin at the next check, because the loop has been idle. */
  reset(): void {
    this.#endMs = undefined;
  }
}
