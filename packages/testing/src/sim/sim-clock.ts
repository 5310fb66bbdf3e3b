import type { Clock } from '@themisdb/base';
import type { SimScheduler } from './scheduler.ts';

/** A node's virtual clock. The wall clock can jump, and both the wall and the monotonic clock can drift. */
export class SimClock implements Clock {
  readonly #scheduler: SimScheduler;
  #wallMs: number;
  #rate = 1;
  #busyUntilMs = 0;
  #sinceMs: number;
  #monotonicMs: number;

  constructor(scheduler: SimScheduler, epochMs: number) {
    this.#scheduler = scheduler;
    this.#sinceMs = scheduler.nowMs;
    this.#wallMs = epochMs;
    this.#monotonicMs = 0;
  }

  nowMs(): number {
    return Math.floor(this.#wallMs + this.#elapsedMs());
  }

  monotonicMs(): number {
    return Math.max(this.#busyUntilMs, this.#monotonicMs + this.#elapsedMs());
  }

  /** Makes the running computation seem to take time. The monotonic clock then stands still until virtual time has caught up. */
  spend(ms: number): void {
    this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#monotonicMs + this.#elapsedMs() + ms);
  }

  /** Moves the wall clock forwards or backwards without affecting the monotonic clock. */
  jump(byMs: number): void {
    this.#wallMs += byMs;
  }

  /** Sets the speed of this node's clocks relative to virtual time. 1 means no drift. */
  drift(rate: number): void {
    const elapsedMs = this.#elapsedMs();
    this.#wallMs += elapsedMs;
    this.#monotonicMs += elapsedMs;
    this.#sinceMs = this.#scheduler.nowMs;
    this.#rate = rate;
  }

  #elapsedMs(): number {
    return (this.#scheduler.nowMs - this.#sinceMs) * this.#rate;
  }
}
