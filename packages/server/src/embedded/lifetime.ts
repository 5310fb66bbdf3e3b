import { performance } from 'node:perf_hooks';
import { clearInterval, setInterval } from 'node:timers';
import type { Env, TimerHandle } from '@themisdb/base';
import { catchSharedFailures } from '@themisdb/base/shared-state';

/** Fake timers replace the global `Date`, possibly before this module is loaded. */
const realNowMs = String(Date.now).includes('[native code]')
  ? Date.now
  : () => Math.floor(performance.timeOrigin + performance.now());

const hourMs = 3_600_000;

/**
 * Ties the timers of an embedded database to its host. They keep the process alive only while it waits for the database,
 * their errors do not reach it, and none remains after the database has closed.
 */
export class Lifetime {
  /** Called with the error of a timer or of background work. */
  onFault: (error: unknown) => void = () => undefined;
  /** Called with a bug that has ended only a statement or a connection. */
  onBug: (error: unknown) => void = () => undefined;
  /** Called with the error of a call. It can throw a better one. */
  onError: (error: unknown) => void = () => undefined;
  readonly #timers = new Set<TimerHandle>();
  readonly #keepAlive = setInterval(() => undefined, hourMs).unref();
  readonly #stopCatching = catchSharedFailures((error) => this.onFault(error));
  #holds = 0;
  #isEnding = false;
  #hasEnded = false;

  adapt(env: Env): Env {
    const { timers } = env;
    return {
      ...env,
      reportBug: (error) => this.onBug(error),
      clock: { ...env.clock, nowMs: realNowMs },
      timers: {
        ...timers,
        defer: (run) => timers.defer(() => this.#run(run)),
        after: (delayMs, run) => {
          if (this.#hasEnded) return { cancel() {} };
          const timer = timers.after(delayMs, () => {
            this.#timers.delete(timer);
            this.#run(run);
          });
          this.#timers.add(timer);
          return { cancel: () => void (this.#timers.delete(timer) && timer.cancel()) };
        },
      },
    };
  }

  #run(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.onFault(error);
    }
  }

  /** Keeps the process alive until `release`. */
  hold(): void {
    if (this.#holds++ === 0) this.#keepAlive.ref();
  }

  readonly release = (): void => {
    if (--this.#holds > 0) return;
    this.#keepAlive.unref();
    if (this.#isEnding) this.end();
  };

  during<Result>(work: Promise<Result>): Promise<Result> {
    this.hold();
    return work.then(this.#succeeded, this.#failed);
  }

  readonly #succeeded = <Result>(result: Result): Result => {
    this.release();
    return result;
  };

  readonly #failed = (error: unknown): never => {
    try {
      this.onError(error);
      throw error;
    } finally {
      this.release();
    }
  };

  stepsOf<Steps extends AsyncIterator<unknown>>(iterator: Steps): Steps {
    const next = iterator.next.bind(iterator);
    iterator.next = () => this.during(next());
    return iterator;
  }

  /** Cancels the timers, as soon as no call needs them. */
  end(): void {
    this.#isEnding = true;
    if (this.#holds > 0) return;
    this.#hasEnded = true;
    clearInterval(this.#keepAlive);
    this.#stopCatching();
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
