import type { Timers } from '@themisdb/base';

export const requestsPerTurn = 24;

/**
 * Starts the requests of one connection in order, a limited number per event loop iteration. If all
 * started at once, they would move through each stage in lockstep, and client, server and disk would take
 * turns instead of overlapping.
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
