const averageMsMax = 0.1;
/** Enough that a read during which the thread was preempted does not count as a slow disk. */
const averagedReads = 256;
/** After a slow read, none is attempted for this many times its duration. */
const pauseFactor = 200;
const pauseMsMax = 10_000;

/** Holds 1 while the main thread is in a read. Only the watchdog's thread can notice if that never returns. */
export const blockingReadFlag: Int32Array = new Int32Array(new SharedArrayBuffer(4));

/**
 * Permits reads on the main thread while they are fast. A block in the operating system's cache takes a few
 * microseconds there, and about ten times as long through the thread pool.
 */
export class BlockingReads {
  readonly #nowMs: () => number;
  #averageMs = 0;
  #pausedUntilMs = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Returns undefined if the caller has to read through the thread pool, which also reports errors. */
  attempt<Result>(read: () => Result): Result | undefined {
    const startMs = this.#nowMs();
    if (startMs < this.#pausedUntilMs) return undefined;
    try {
      blockingReadFlag[0] = 1;
      return read();
    } catch {
      return undefined;
    } finally {
      blockingReadFlag[0] = 0;
      const tookMs = this.#nowMs() - startMs;
      this.#averageMs += (tookMs - this.#averageMs) / averagedReads;
      if (this.#averageMs > averageMsMax) {
        this.#averageMs = averageMsMax;
        this.#pausedUntilMs = startMs + Math.min(pauseMsMax, pauseFactor * tookMs);
      }
    }
  }
}
