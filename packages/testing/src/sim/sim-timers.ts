import type { TimerHandle, Timers } from '@themisdb/base';
import type { SimScheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';

// Each event loop iteration takes a little virtual time. Otherwise a loop that yields until a timer
// fires would never end.
const turnMs = 0.001;

/** Timers on virtual time. */
export class SimTimers implements Timers {
  readonly #scheduler: SimScheduler;
  readonly #trace: Trace;
  #life = 0;
  #nextYieldMs = turnMs;

  constructor(scheduler: SimScheduler, trace: Trace) {
    this.#scheduler = scheduler;
    this.#trace = trace;
  }

  after(delayMs: number, run: () => void): TimerHandle {
    const life = this.#life;
    // Enforce a minimum delay. A tiny delay could be lost to rounding, so virtual time would stand still and
    // a loop that waits for a deadline would never end.
    return this.#scheduler.at(delayMs > 0 ? Math.max(delayMs, turnMs) : 0, () => {
      if (life !== this.#life) return;
      this.#trace.add(`${this.#scheduler.nowMs} timer ${delayMs}`);
      run();
    });
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal?.aborted) return reject(signal.reason);
      const onAbort = (): void => {
        timer.cancel();
        reject(signal!.reason);
      };
      const timer = this.after(delayMs, () => {
        signal?.removeEventListener('abort', onAbort);
        resolve();
      });
      signal?.addEventListener('abort', onAbort, { once: true });
    });
  }

  yield(): Promise<void> {
    const delayMs = this.#nextYieldMs;
    this.#nextYieldMs = turnMs;
    return this.sleep(delayMs);
  }

  /** Makes the next `yield` as slow as on a busy event loop. */
  delayNextYield(delayMs: number): void {
    this.#nextYieldMs = delayMs;
  }

  defer(run: () => void): void {
    this.after(turnMs, run);
  }

  /** Simulates the death of the process by cancelling all timers set so far. */
  crash(): void {
    this.#life++;
  }
}
