import type { Timers } from '@themisdb/base';

const requestsInTurn = 16;

/**
 * Begins the requests of one connection in their order, a few in each turn of the event loop. If all that arrive
 * together began at once, they would stay together, and client, server and disk would work one after the other. This way
 * the first are synced or answered while the next are read, and other connections have their turn in between.
 */
export class Intake {
  readonly #timers: Pick<Timers, 'yield'>;
  readonly #waiting: (() => void)[] = [];
  #begun = 0;

  constructor(timers: Pick<Timers, 'yield'>) {
    this.#timers = timers;
  }

  add(begin: () => void): void {
    if (this.#begun === requestsInTurn) return void this.#waiting.push(begin);
    if (++this.#begun === requestsInTurn) void this.#timers.yield().then(() => this.#nextTurn());
    begin();
  }

  #nextTurn(): void {
    this.#begun = 0;
    for (const begin of this.#waiting.splice(0, requestsInTurn)) this.add(begin);
  }
}
