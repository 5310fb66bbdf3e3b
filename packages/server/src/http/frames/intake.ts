import type { Timers } from '@themisdb/base';

export const requestsPerTurn = 24;

/**
 * Begins the requests of one connection in their order, a few in each turn of the event loop. Begun all at once they would
 * pass every stage together, and client, server and disk would wait for each other instead of working at the same time.
 */
export class Intake {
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
