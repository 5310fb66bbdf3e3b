import { Cancellation, lazyTimers } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/** `setTimeout` overflows above roughly 24 days. */
const timeoutMsMax = 24 * 86_400_000;

/** The timers for deadlines. They keep the process alive, unlike the timers of the frame connection. */
const timers = lazyTimers({ monotonicMs: () => performance.now() }, (delayMs, run) => {
  const timer = setTimeout(run, Math.ceil(delayMs));
  return { cancel: () => clearTimeout(timer) };
});

/**
 * The deadline of a whole call, including retries and pauses. Its signal also aborts when the caller's
 * does.
 */
export class Deadline extends Cancellation {
  readonly #endsMs: number;

  constructor(wantedMs: number, outer?: AbortSignal) {
    super();
    const timeoutMs = Math.min(wantedMs, timeoutMsMax) || 0;
    this.#endsMs = performance.now() + timeoutMs;
    this.after(timers, timeoutMs, () =>
      themisError('REQUEST_TIMEOUT', {
        message: `no response within the deadline of ${timeoutMs} ms`,
        details: { timeoutMs },
      }),
    );
    if (outer !== undefined) this.follow(outer);
  }

  get remainingMs(): number {
    return Math.max(0, this.#endsMs - performance.now());
  }

  /** Waits for `delayMs`; rejects if the deadline passes or the caller's signal aborts first. */
  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const signal = this.signal;
      if (signal.aborted) return reject(signal.reason as Error);
      const onAbort = (): void => {
        clearTimeout(timer);
        reject(signal.reason as Error);
      };
      const timer = setTimeout(() => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      }, delayMs);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }
}

/** Waits for `work`; rejects if the signal aborts first. */
export function unlessAborted<Result>(
  work: Promise<Result>,
  signal: AbortSignal | undefined,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    work.then(resolve, reject);
    signal?.throwIfAborted();
    signal?.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}
