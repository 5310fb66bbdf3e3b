import type { Timers } from '@themisdb/base';

export const requestsPerTurn = 24;

/**
 * Starts the requests of one connection in order, but only a few per event loop iteration. If a burst of
 * requests all started at once, they would also all wait for the disk at once and finish at once.
 * Client, server and disk would then take turns being idle instead of working in parallel.
 */
export class FrameIntake {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #waiting: (() => void)[] = [];
  #begun = 0;
  /**
   * The request that schedules the restart of the count. Without a restart in every iteration, the limit would divide a
   * later, small burst, and each part would pay for a read and a log sync. A connection with one request at a time
   * schedules it rarely.
   */
  #scheduleAt = 1;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  admit(begin: (hasWaited: boolean) => void): void {
    if (this.#begun === requestsPerTurn) return void this.#waiting.push(() => begin(true));
    if (++this.#begun === this.#scheduleAt) this.#timers.defer(this.#nextTurn);
    begin(false);
  }

  readonly #nextTurn = (): void => {
    this.#scheduleAt = this.#begun > this.#scheduleAt ? 1 : requestsPerTurn / 3;
    this.#begun = 0;
    for (const begin of this.#waiting.splice(0, requestsPerTurn)) this.admit(begin);
  };
}
