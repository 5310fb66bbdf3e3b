import { stepBytesMax } from '@themisdb/storage';

/**
 * At worst a move is four times slower. Slow requests may have other causes, and a move that crawls never catches up with
 * what is written into its range.
 */
const shareMin = 1 / 2;
const shareKept = 3 / 4;
const shareRegained = 1 / 8;
const stepBytesMin = 4096;

/**
 * How fast ranges move: no faster than the operator's limit, and more gently while users suffer. It cuts its share
 * of the time, and the size of its steps, when their latency is above the goal, and regains them slowly, like TCP.
 */
export class Pace {
  readonly #bytesPerSecond: number;
  readonly #goalMs: number;
  #share = 1;

  /** `goalMs` is the latency at the 99th percentile that users should not exceed. */
  constructor(bytesPerSecond: number, goalMs: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#goalMs = goalMs;
  }

  get isHeldBack(): boolean {
    return this.#share < 1;
  }

  get stepBytes(): number {
    return Math.max(stepBytesMin, Math.min(stepBytesMax * this.#share, this.#bytesPerSecond / 10));
  }

  observe(p99Ms: number): void {
    const share = p99Ms > this.#goalMs ? this.#share * shareKept : this.#share + shareRegained;
    this.#share = Math.min(1, Math.max(shareMin, share));
  }

  /** The pause after a step. */
  pauseMs(bytes: number, tookMs: number): number {
    return Math.max((1000 * bytes) / this.#bytesPerSecond, tookMs / this.#share) - tookMs;
  }
}
