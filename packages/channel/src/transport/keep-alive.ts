import type { TimerHandle, Timers } from '@themisdb/base';

const intervalsPerDeath = 4;

/**
 * Detects a dead peer by counting intervals without data, instead of comparing times. A long stall of the
 * local event loop then counts as only one silent interval, so it does not make the peer look dead.
 */
export class KeepAlive {
  readonly #timers: Timers;
  readonly #intervalMs: number;
  readonly #ping: () => void;
  readonly #dead: () => void;
  #timer: TimerHandle | undefined;
  #silent = 0;

  constructor(timers: Timers, deadAfterMs: number, ping: () => void, dead: () => void) {
    this.#timers = timers;
    this.#intervalMs = deadAfterMs / intervalsPerDeath;
    this.#ping = ping;
    this.#dead = dead;
    this.#arm();
  }

  heard(): void {
    this.#silent = 0;
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(): void {
    this.#timer = this.#timers.after(this.#intervalMs, () => {
      this.#silent++;
      // The last data arrived between three and four intervals ago.
      if (this.#silent >= intervalsPerDeath) return this.#dead();
      if (this.#silent > 1) this.#ping();
      this.#arm();
    });
  }
}
