import type { Timers } from '@themisdb/base';

export const requestsPerTurn = 24;

/**
 * Starts the requests of one connection in order, but only a few per event loop iteration. If a burst of
 * requests all started at once, they would also all wait for the disk at once and finish at once.
 * Client, server and disk would then take turns being idle instead of working in parallel.
 */
export class FrameIntake {
  readonly #timers: Pick<Timers, 'yield'>;
  readonly #waiting: (() => void)[] = [];
  #begun = 0;

  constructor(timers: Pick<Timers, 'yield'>) {
    this.#timers = timers;
  }

  admit(begin: (hasWaited: boolean) => void): void {
    if (this.#begun === requestsPerTurn) return void this.#waiting.push(() => begin(true));
    if (++this.#begun === requestsPerTurn) void this.#timers.yield().then(this.#nextTurn);
    begin(false);
  }

  readonly #nextTurn = (): void => {
    this.#begun = 0;
    for (const begin of this.#waiting.splice(0, requestsPerTurn)) this.admit(begin);
  };
}
