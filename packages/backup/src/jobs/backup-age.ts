import type { Env } from '@themisdb/base';
import { isInFuture } from '../repository/rewinds.ts';

/** Measures the time since a backup, so that no change of the clock can delay the next one. */
export class BackupAge {
  readonly #clock: Env['clock'];
  /** The backup that is being measured, with its time on the monotonic clock. */
  #known: { readonly takenMs: number; readonly monotonicMs: number } | undefined;

  constructor(clock: Env['clock']) {
    this.#clock = clock;
  }

  /** @param takenMs What the clock showed at that backup. It is stored, and so outlasts a restart or a new leader. */
  of(takenMs: number): number {
    const nowMs = this.#clock.nowMs();
    const monotonicMs = this.#clock.monotonicMs();
    // The age of a backup from the future is unknown, so the next one is due.
    const clockAgeMs = isInFuture(takenMs, nowMs) ? Infinity : Math.max(0, nowMs - takenMs);
    if (this.#known?.takenMs !== takenMs)
      this.#known = { takenMs, monotonicMs: monotonicMs - clockAgeMs };
    return Math.max(clockAgeMs, monotonicMs - this.#known.monotonicMs);
  }
}
