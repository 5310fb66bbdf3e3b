import { themisError } from '@themisdb/protocol';

/** Timers hold no more than 24 days. */
const timeoutMsMax = 24 * 86_400_000;

/**
 * The deadline of a whole call, including retries and pauses. Its signal also aborts when the caller's
 * does.
 */
export class Deadline {
  readonly #controller = new AbortController();
  readonly #timer: ReturnType<typeof setTimeout>;
  readonly #endsMs: number;
  readonly #outer: AbortSignal | undefined;
  readonly #onOuter = (): void => this.#controller.abort(this.#outer?.reason);

  constructor(wantedMs: number, outer?: AbortSignal) {
    const timeoutMs = Math.min(wantedMs, timeoutMsMax);
    this.#endsMs = performance.now() + timeoutMs;
    this.#outer = outer;
    this.#timer = setTimeout(() => {
      this.#controller.abort(
        themisError('REQUEST_TIMEOUT', {
          message: `no answer within the deadline of ${timeoutMs} ms`,
          details: { timeoutMs },
        }),
      );
    }, timeoutMs);
    if (outer?.aborted) this.#onOuter();
    else outer?.addEventListener('abort', this.#onOuter, { once: true });
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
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

  end(): void {
    clearTimeout(this.#timer);
    this.#outer?.removeEventListener('abort', this.#onOuter);
  }
}

/** Waits for `work`; rejects if the signal aborts first. */
export function unlessAborted(work: Promise<void>, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    work.then(resolve, reject);
    signal?.throwIfAborted();
    signal?.addEventListener('abort', () => reject(signal.reason as Error), { once: true });
  });
}
