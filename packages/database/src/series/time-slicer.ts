import type { Env } from '@themisdb/base';
import type { Meter, Steps } from '@themisdb/models';
import type { Caller } from '../access/caller.ts';

const sliceMs = 8;
/** The units of work between two checks of the clock, which take about a millisecond. */
const stepUnits = 50_000;

/**
 * Splits a long loop into time slices: it yields to the event loop between them, and throws once the
 * caller's deadline has passed.
 */
export class TimeSlicer {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #caller: Caller;
  #sliceEndMs: number;

  constructor(env: Pick<Env, 'clock' | 'timers'>, caller: Caller) {
    this.#env = env;
    this.#caller = caller;
    this.#sliceEndMs = env.clock.monotonicMs() + sliceMs;
  }

  /** Runs a long computation in time slices. */
  async run<T>(begin: (meter: Meter) => Steps<T>): Promise<T> {
    let left = stepUnits;
    const steps = begin({ work: (units) => (left -= units) <= 0, charge: () => undefined });
    for (let next = steps.next(); ; next = steps.next()) {
      await this.step();
      if (next.done === true) return next.value;
      left = stepUnits;
    }
  }

  /** Call this after each batch of about a thousand points. */
  async step(): Promise<void> {
    const { clock, timers } = this.#env;
    if (clock.monotonicMs() < this.#sliceEndMs) return;
    await timers.yield();
    this.#caller.checkDeadline();
    this.#caller.signal.throwIfAborted();
    this.#sliceEndMs = clock.monotonicMs() + sliceMs;
  }
}
