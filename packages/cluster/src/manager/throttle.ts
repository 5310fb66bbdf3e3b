import { stepBytesMax } from '@themisdb/coordinator';

/**
 * The smallest share of the time that a throttled move keeps working. Together with the smallest step size,
 * it limits the slowdown to a factor of four. A limit is needed because high latency may have other causes,
 * and a move that is too slow never catches up with the writes to its range.
 */
const shareMin = 1 / 2;
const shareKept = 3 / 4;
const shareRegained = 1 / 8;
const stepBytesMin = 4096;
/** A step of a split in place takes no locks and yields often, so it can be far larger than a transaction. */
const copyStepBytesMax = 8 * 1024 * 1024;

/**
 * Keeps range moves within the operator's rate limit, and slows them further while user latency is above the
 * goal. To slow down, a move pauses longer and takes smaller steps. As in TCP congestion control (AIMD), it
 * slows down sharply and speeds up gradually.
 */
export class Throttle {
  readonly #bytesPerSecond: number;
  readonly #goalMs: number;
  #share = 1;

  /** @param goalMs The 99th percentile latency that user requests should not exceed. */
  constructor(bytesPerSecond: number, goalMs: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#goalMs = goalMs;
  }

  get isHeldBack(): boolean {
    return this.#share < 1;
  }

  /** The size of the next transaction of a range move. */
  get stepBytes(): number {
    return this.#stepBytesUpTo(stepBytesMax);
  }

  /** The size of the next step of a split in place. */
  get copyStepBytes(): number {
    return this.#stepBytesUpTo(copyStepBytesMax);
  }

  observe(p99Ms: number): void {
    const share = p99Ms > this.#goalMs ? this.#share * shareKept : this.#share + shareRegained;
    this.#share = Math.min(1, Math.max(shareMin, share));
  }

  /** Returns how long to pause after a step that moved `bytes` in `tookMs`. */
  pauseMs(bytes: number, tookMs: number): number {
    return Math.max((1000 * bytes) / this.#bytesPerSecond, tookMs / this.#share) - tookMs;
  }

  #stepBytesUpTo(bytesMax: number): number {
    return Math.max(stepBytesMin, Math.min(bytesMax * this.#share, this.#bytesPerSecond / 10));
  }
}
