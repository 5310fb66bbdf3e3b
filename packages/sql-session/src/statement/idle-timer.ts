import type { Clock, BugBoundary, TimerHandle } from '@themisdb/base';

/** A deadline that moves with every statement. The timer is replaced only when it fires, or would fire too late. */
export class IdleTimer {
  readonly #clock: Clock;
  readonly #boundary: BugBoundary;
  readonly #onExpiry: () => void;
  #deadlineMs = Infinity;
  #timer: TimerHandle | undefined;
  #firesMs = Infinity;

  constructor(clock: Clock, boundary: BugBoundary, onExpiry: () => void) {
    this.#clock = clock;
    this.#boundary = boundary;
    this.#onExpiry = onExpiry;
  }

  /** @param deadlineMs A monotonic time, or Infinity for none. */
  set(deadlineMs: number): void {
    this.#deadlineMs = deadlineMs;
    if (deadlineMs < this.#firesMs) this.#schedule(deadlineMs);
  }

  #schedule(deadlineMs: number): void {
    this.#timer?.cancel();
    this.#firesMs = deadlineMs;
    this.#timer = this.#boundary.after(Math.max(0, deadlineMs - this.#clock.monotonicMs()), () => {
      this.#firesMs = Infinity;
      if (this.#deadlineMs <= deadlineMs) this.#onExpiry();
      else this.set(this.#deadlineMs);
    });
  }

  close(): void {
    this.#timer?.cancel();
  }
}
