/** One observation by the watchdog. */
export interface Sample {
  /** The heartbeat count, which increases as long as the event loop runs. */
  readonly beats: number;
  /** The monotonic time of the sample. */
  readonly atMs: number;
  /** The total CPU time of the process. */
  readonly cpuMs: number;
  /** Whether the main thread is reading from the disk. */
  readonly isReading?: boolean;
}

export interface Finding {
  /**
   * `held`: the event loop is blocked. `released`: it runs again. `lost`: it is hung, and the process
   * should exit. `disk`: the same, because a read does not return.
   */
  readonly state: 'held' | 'released' | 'lost' | 'disk';
  readonly heldMs: number;
  readonly cpuMs: number;
}

/** How long the event loop must be blocked before the first and the second warning. */
const warnAfterMs = [1000, 10_000];

/**
 * The gap between two samples is capped at this value, twice the sampling interval. A longer gap
 * means that the whole process was suspended, including the watchdog thread, so the event loop is not to
 * blame.
 */
const sampleMsMax = 1000;

/**
 * Detects a blocked or hung event loop. It counts as hung once it has been blocked for `stallMs` and the
 * process has used as much CPU time. Waiting for a debugger, a signal, a disk or the OS scheduler
 * therefore does not count. A `stallMs` of 0 disables hang detection. A read from the data folder has its own limit,
 * `diskStallMs`.
 */
export class StallDetector {
  readonly #stallMs: number;
  readonly #diskStallMs: number;
  #last: Sample;
  #heldMs = 0;
  #cpuMs = 0;
  #readingMs = 0;
  #warnings = 0;

  constructor(stallMs: number, first: Sample, diskStallMs = 0) {
    this.#diskStallMs = diskStallMs;
    this.#stallMs = stallMs;
    this.#last = first;
  }

  take(sample: Sample): Finding | undefined {
    const last = this.#last;
    this.#last = sample;
    if (sample.beats !== last.beats) {
      const released = this.#warnings > 0 ? this.#finding('released') : undefined;
      this.#heldMs = this.#cpuMs = this.#readingMs = this.#warnings = 0;
      return released;
    }
    const passedMs = Math.min(sample.atMs - last.atMs, sampleMsMax);
    this.#heldMs += passedMs;
    this.#readingMs = sample.isReading === true ? this.#readingMs + passedMs : 0;
    if (this.#diskStallMs > 0 && this.#readingMs >= this.#diskStallMs) return this.#finding('disk');
    this.#cpuMs += sample.cpuMs - last.cpuMs;
    if (this.#stallMs > 0 && Math.min(this.#heldMs, this.#cpuMs) >= this.#stallMs) {
      return this.#finding('lost');
    }
    if (this.#heldMs <= (warnAfterMs[this.#warnings] ?? Infinity)) return undefined;
    this.#warnings++;
    return this.#finding('held');
  }

  #finding(state: Finding['state']): Finding {
    return { state, heldMs: Math.round(this.#heldMs), cpuMs: Math.round(this.#cpuMs) };
  }
}
