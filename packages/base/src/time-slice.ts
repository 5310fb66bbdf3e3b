import type { Env } from './env.ts';

const sliceMs = 8;

/** Tells a long loop when to yield to the event loop. */
export class TimeSlice {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #wait: ((yielding: Promise<void>) => Promise<void>) | undefined;
  #endMs: number;

  /** @param wait Awaits each yield, and can throw to end the loop, for example after a deadline. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    wait?: (yielding: Promise<void>) => Promise<void>,
  ) {
    this.#env = env;
    this.#wait = wait;
    this.#endMs = env.clock.monotonicMs() + sliceMs;
  }

  get isOver(): boolean {
    return this.#env.clock.monotonicMs() >= this.#endMs;
  }

  /** If the slice is over, yields and begins the next one. */
  async next(): Promise<void> {
    if (!this.isOver) return;
    const yielding = this.#env.timers.yield();
    await (this.#wait?.(yielding) ?? yielding);
    this.#endMs = this.#env.clock.monotonicMs() + sliceMs;
  }
}
