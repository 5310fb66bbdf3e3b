import { readTextFile, replaceTextFile, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const file = 'clock';

interface Stored {
  readonly trustedMs: number;
  /** For how long the node has been running with cluster time ahead of the trusted time. */
  readonly heldMs: number;
}

/**
 * A forward jump is trusted once the node has been up for the length of the jump divided by this number.
 * For example, a jump of 30 days is trusted after 30 hours.
 */
const jumpPerHeld = 24;

/**
 * Delays the expiry of data after the time has jumped forward. A node cannot tell a wrong clock from
 * downtime, and even a majority of clocks can be wrong. The node therefore keeps a *trusted time*, which
 * follows the monotonic clock and advances only while the node runs. Expiry uses the trusted time or cluster
 * time, whichever is earlier.
 *
 * The trusted time catches up when the node has run for 1/24 of the gap, or when an operator confirms the
 * time. If cluster time moves backwards, the trusted time follows at once. A crash loses the progress since
 * the last `save`, which only delays expiry further.
 */
export class RetentionHold {
  /** The trusted time when the monotonic clock was 0. Undefined until a new node first knows the time. */
  #originMs: number | undefined;
  /**
   * The monotonic time at which cluster time got ahead of the trusted time. Negative if that happened before
   * the last restart.
   */
  #heldSinceMs: number;

  private constructor(monotonicMs: number, { trustedMs, heldMs = 0 }: Partial<Stored>) {
    this.#originMs = trustedMs === undefined ? undefined : trustedMs - monotonicMs;
    this.#heldSinceMs = monotonicMs - heldMs;
  }

  /**
   * Reads the state that `save` wrote, if any.
   *
   * @throws FORMAT_UNKNOWN if the file is damaged.
   */
  static async open(disk: Disk | undefined, monotonicMs: number): Promise<RetentionHold> {
    const text = disk && (await readTextFile(disk, file));
    try {
      return new RetentionHold(monotonicMs, text === undefined ? {} : parse(text));
    } catch (cause) {
      const message = `the file ${file} in the data folder is damaged: make sure that the clock is correct, then delete the file`;
      throw themisError('FORMAT_UNKNOWN', { message, cause });
    }
  }

  trustedMs(monotonicMs: number): number | undefined {
    return this.#originMs === undefined ? undefined : this.#originMs + monotonicMs;
  }

  /** The uptime that remains until `nowMs` is trusted. */
  remainingMs(nowMs: number, monotonicMs: number): number {
    const gapMs = nowMs - (this.trustedMs(monotonicMs) ?? nowMs);
    return Math.max(0, gapMs / jumpPerHeld - (monotonicMs - this.#heldSinceMs));
  }

  /**
   * Sets the trusted time to `nowMs`. If cluster time is still ahead of that, the waiting period starts
   * again.
   */
  trust(nowMs: number, monotonicMs: number): void {
    this.#originMs = nowMs - monotonicMs;
    this.#heldSinceMs = monotonicMs;
  }

  async save(disk: Disk, monotonicMs: number): Promise<void> {
    const trustedMs = this.trustedMs(monotonicMs);
    const heldMs = monotonicMs - this.#heldSinceMs;
    if (trustedMs !== undefined)
      await replaceTextFile(disk, file, JSON.stringify({ trustedMs, heldMs }));
  }
}

function parse(text: string): Stored {
  const { trustedMs, heldMs } = JSON.parse(text) as Stored;
  if (![trustedMs, heldMs].every(Number.isFinite)) throw new TypeError('a time is not a number');
  return { trustedMs, heldMs };
}
