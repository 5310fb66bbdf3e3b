import type { Env } from '../env.ts';

/** A request that takes less time counts as short. Long ones do not rest for each other, which would only idle the node. */
export const shortRequestMs = 50;
/** Work counts as long once it has computed for this time. */
const longMs = 15;
/** A client needs a turn of the event loop for each statement, and several for a commit, so the slices become shorter. */
const sharedSliceMs = 1;
/** A longer slice has mostly waited for the disk, the network or a lock. */
const countedMsMax = 10;

/**
 * Makes the long work of one client give way to the others. While the node answers short requests, the work rests as
 * long as it has run. Only requests that end during its pauses count, so work that runs alone never rests.
 */
export class GivingWay {
  readonly #env: Pick<Env, 'clock' | 'foreground'>;
  #ranMs = 0;
  /** The count of short requests when a slice last began or ended. */
  #requests: number | undefined;
  #sharedUntilMs = -Infinity;

  constructor(env: Pick<Env, 'clock' | 'foreground'>) {
    this.#env = env;
  }

  /** Ends a time slice, and returns how long the work has to rest. */
  endSlice(tookMs: number): number {
    // If a request has ended during the slice, the work has waited instead of holding the event loop.
    if (this.#haveRequestsEnded()) return 0;
    const ranMs = Math.min(tookMs, countedMsMax);
    this.#ranMs += ranMs;
    return this.#givesWay && ranMs >= sharedSliceMs ? ranMs : 0;
  }

  /** Begins the next time slice, and returns its length. */
  beginSlice(usualMs: number): number {
    if (this.#haveRequestsEnded())
      this.#sharedUntilMs = this.#env.clock.monotonicMs() + shortRequestMs;
    return this.#givesWay ? sharedSliceMs : usualMs;
  }

  get #givesWay(): boolean {
    return this.#ranMs >= longMs && this.#env.clock.monotonicMs() < this.#sharedUntilMs;
  }

  #haveRequestsEnded(): boolean {
    const before = this.#requests;
    this.#requests = this.#env.foreground?.shortRequests;
    return before !== undefined && before !== this.#requests;
  }
}
