import type { Env, TimerHandle } from './env.ts';
import { ThemisError } from './error.ts';

export type BoundaryEnv = Pick<Env, 'reportBug'> & {
  readonly timers: Pick<Env['timers'], 'after'>;
};

/**
 * Ties the callbacks of a statement, connection or job to it. No caller awaits a timer, an event listener or a background
 * promise, so an exception in one would be lost or end the process. Within the boundary, it aborts only that work.
 */
export class BugBoundary {
  readonly #env: BoundaryEnv;
  readonly #abort: (error: Error) => void;

  /** @param abort Ends the work with an error for its client, and releases what it holds. */
  constructor(env: BoundaryEnv, abort: (error: Error) => void) {
    this.#env = env;
    this.#abort = abort;
  }

  /** Like `Timers.after`. */
  after(delayMs: number, run: () => void): TimerHandle {
    return this.#env.timers.after(delayMs, this.guard(run));
  }

  /** Wraps an event listener. */
  guard<Args extends unknown[]>(listener: (...args: Args) => void): (...args: Args) => void {
    return (...args) => {
      try {
        listener(...args);
      } catch (error) {
        this.fail(error);
      }
    };
  }

  /** Takes over a promise that nobody awaits. */
  adopt(work: Promise<unknown> | undefined): void {
    work?.catch((error: unknown) => this.fail(error));
  }

  /** Aborts the work, and reports the bug. */
  fail(bug: unknown): void {
    const message = 'the work was aborted after an internal error; see the log of the server';
    try {
      this.#abort(new ThemisError({ code: 'INTERNAL', kind: 'internal', message }));
    } catch (error) {
      this.#report(error);
    }
    this.#report(bug);
  }

  #report(bug: unknown): void {
    if (this.#env.reportBug === undefined) throw bug;
    this.#env.reportBug(bug);
  }
}
