import type { Env } from '@themisdb/base';
import type { Caller } from '../access/caller.ts';

const sliceMs = 8;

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
