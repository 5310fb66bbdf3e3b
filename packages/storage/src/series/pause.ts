import type { Timers } from '@themisdb/base';

/** Processing this many points takes a few milliseconds. */
const pointsAtOnce = 32_768;

/** Yields to the event loop periodically during a large write of points. */
export class Pause {
  readonly #timers: Pick<Timers, 'yield'>;
  #points = 0;

  constructor(timers: Pick<Timers, 'yield'>) {
    this.#timers = timers;
  }

  async after(points: number): Promise<void> {
    this.#points += points;
    if (this.#points < pointsAtOnce) return;
    this.#points = 0;
    await this.#timers.yield();
  }
}
