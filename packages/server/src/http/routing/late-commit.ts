import type { TimerHandle, Timers } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Extra time after the deadline, in which work that can be cancelled ends with an error of its own. */
const graceMs = 100;

/**
 * Lets a request end in time although its commit does not. A commit can hang for any length of time when
 * there is no quorum or the disk does not accept writes.
 */
export class LateCommit {
  readonly #timers: Timers;
  #isAwaited = false;
  #timer: TimerHandle | undefined;
  #reject: ((error: Error) => void) | undefined;
  #givenUp: Error | undefined;
  #describe: Describe = (error) => error;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Called before a commit. Throws UNKNOWN_OUTCOME if the request was already given up. `describe` turns
   * the error with which it is given up into the one the request ends with.
   */
  begin(remainingMs: number, describe?: Describe): void {
    if (this.#givenUp !== undefined) throw this.#givenUp;
    if (describe !== undefined) this.#describe = describe;
    this.#timer?.cancel();
    this.#timer = this.#timers.after(remainingMs + graceMs, () => this.giveUp(tooLate()));
    this.#isAwaited = true;
  }

  /**
   * Stops the clock until the next commit begins. The server can still give the request up when it stops.
   */
  rest(): void {
    this.#timer?.cancel();
  }

  /** Has no effect unless a commit is waited for. */
  giveUp(error: Error): void {
    if (!this.#isAwaited) return;
    this.#givenUp ??= this.#describe(error);
    this.#reject?.(this.#givenUp);
    this.#end();
  }

  /**
   * Resolves with the result of `work`, or rejects with UNKNOWN_OUTCOME; the work then continues
   * unobserved.
   */
  within<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      void work.then(resolve, reject).then(() => this.#end());
    });
  }

  #end(): void {
    this.#timer?.cancel();
    this.#isAwaited = false;
  }
}

/** Adds to an error what is known to have been done. */
export type Describe = (error: Error) => Error;

/** The error for a commit that the stopping server no longer waits for. */
export function stoppedMeanwhile(): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: 'the commit had begun but did not finish before the server stopped',
  });
}

export function tooLate(): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message:
      'the commit had begun but did not finish within the time limit of the request (X-Request-Timeout or the server limit)',
  });
}
