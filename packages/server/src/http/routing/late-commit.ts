import type { TimerHandle, Timers } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** Extra time after the deadline, so that cancellable work can fail with its own, more precise error. */
const graceMs = 100;

/**
 * Ends a request at its deadline even if its commit is still pending. A commit can hang indefinitely when
 * there is no quorum or the disk does not accept writes.
 */
export class CommitTimeout {
  readonly #timers: Pick<Timers, 'after'>;
  #isAwaited = false;
  /** Whether the timer is running, and ends at the deadline of the request. */
  #isAtDeadline = false;
  #timer: TimerHandle | undefined;
  #reject: ((error: Error) => void) | undefined;
  #givenUp: Error | undefined;
  #describe: Describe = (error) => error;

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /**
   * Starts the timer. Call it before each commit.
   *
   * @param describe Adds the progress made so far to the timeout error.
   * @throws UNKNOWN_OUTCOME if the request has already been abandoned.
   */
  begin(remainingMs: number, describe?: Describe): void {
    if (this.#givenUp !== undefined) throw this.#givenUp;
    if (describe !== undefined) this.#describe = describe;
    this.pause();
    this.#timer = this.#timers.after(remainingMs + graceMs, () => this.giveUp(commitTimedOut()));
    this.#isAwaited = true;
  }

  /** Like `begin`, for the time until the request's deadline. A timer that an earlier call has set is kept. */
  beginUntilDeadline(remainingMs: number): void {
    if (this.#isAtDeadline) return;
    this.begin(remainingMs);
    this.#isAtDeadline = true;
  }

  /** Stops the timer until the next commit begins. A shutdown can still abandon the request. */
  pause(): void {
    this.#timer?.cancel();
    this.#isAtDeadline = false;
  }

  /** Fails the request with `error`. Has no effect unless a commit is pending. */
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
      work.then(
        (result) => (this.#end(), resolve(result)),
        (error: Error) => (this.#end(), reject(error)),
      );
    });
  }

  #end(): void {
    this.pause();
    this.#isAwaited = false;
  }
}

/** Adds to an error the progress that is known to be committed. */
export type Describe = (error: Error) => Error;

/** The error for a commit that was still pending when the server shut down. */
export function stoppedDuringCommit(): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: 'the commit had begun but did not finish before the server stopped',
  });
}

export function commitTimedOut(): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message:
      'the commit had begun but did not finish within the time limit of the request (X-Request-Timeout or the server limit)',
  });
}
