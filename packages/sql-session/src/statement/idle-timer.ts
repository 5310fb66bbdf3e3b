import type { Env, TimerHandle } from '@themisdb/base';

/** A deadline that moves with every statement. The timer is replaced only when it fires, or would fire too late. */
export class IdleTimer {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #onExpiry: () => void;
  #deadlineMs = Infinity;
  #timer: TimerHandle | undefined;
  #firesMs = Infinity;

  constructor(env: Pick<Env, 'clock' | 'timers'>, onExpiry: () => void) {
    this.#env = env;
    this.#onExpiry = onExpiry;
  }

  /** @param deadlineMs A monotonic time, or Infinity for none. */
  set(deadlineMs: number): void {
    this.#deadlineMs = deadlineMs;
    if (deadlineMs < this.#firesMs) this.#schedule(deadlineMs);
  }

  #schedule(deadlineMs: number): void {
    const { clock, timers } = this.#env;
    this.#timer?.cancel();
    this.#firesMs = deadlineMs;
    this.#timer = timers.after(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
      this.#firesMs = Infinity;
      if (this.#deadlineMs <= deadlineMs) this.#onExpiry();
      else this.set(this.#deadlineMs);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}
