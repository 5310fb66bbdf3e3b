import type { Env, WaitFor } from '@themisdb/base';
import type { PriorityLock } from '@themisdb/storage';
import type { Footprint } from '@themisdb/storage/commit';

/** A priority lock that is held or waited for. */
export interface PriorityHolder extends PriorityLock {
  readonly age: number;
  readonly footprint: Footprint;
  readonly ended: Promise<void>;
  isOver: boolean;
  /** The monotonic time at which the lock was granted or last used. */
  usedMs: number;
}

/**
 * A lock expires after being idle for this long. Its client may be gone, or may be waiting for a commit
 * that the lock blocks.
 */
const idleMsMax = 1000;

/**
 * Prevents starvation of optimistic transactions. After a conflict, a transaction gets a priority lock
 * for its next attempt, and commits that would conflict with it wait until it ends. Updates of a hot
 * document therefore queue up instead of failing, and an update of a whole collection completes despite
 * concurrent writers.
 *
 * - The lock only delays commits. Serializability rests on validation alone.
 * - A lock covers the whole footprint at once, and its holder waits for no other lock, so there is no
 * deadlock.
 * - Overlapping locks are granted oldest first, and retries keep their age, so there is no starvation.
 * - A lock expires after one idle second.
 */
export class RetryPriority {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** Holders and waiters, oldest first. */
  #holders: PriorityHolder[] = [];
  #lastAge = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Whether any lock exists that commits must check. */
  get isTaken(): boolean {
    return this.#holders.length > 0;
  }

  /**
   * For how long the oldest transaction that scans a key range has been retrying. Undefined if there is none.
   */
  get repeatedScanMs(): number | undefined {
    const oldest = this.#holders.find(({ footprint }) => footprint.hasRanges);
    return oldest && this.#env.clock.monotonicMs() - oldest.sinceMs;
  }

  /**
   * Acquires a priority lock, waiting until no older lock overlaps it. The lock of the previous attempt,
   * `before`, is released. The new lock inherits its place in the queue and the keys that it covered.
   */
  async take(
    own: Footprint,
    before: PriorityHolder | undefined,
    wait: WaitFor,
  ): Promise<PriorityHolder> {
    const age = before?.age ?? ++this.#lastAge;
    const footprint = before === undefined ? own : before.footprint.with(own);
    before?.end();
    const holder = this.#add(footprint, age, before?.sinceMs ?? this.#env.clock.monotonicMs());
    try {
      for (;;) {
        const first = this.#holders.find(
          (other) => other.age < age && other.footprint.overlaps(footprint),
        );
        if (first === undefined) break;
        await this.#awaitEnd(first, wait);
      }
    } catch (error) {
      holder.end();
      throw error;
    }
    this.use(holder);
    return holder;
  }

  /** Resolves when the lock has been released, or has expired. */
  async untilEnd(holder: PriorityHolder): Promise<void> {
    while (!holder.isOver) await this.#awaitEnd(holder, (woken) => woken);
  }

  /** Resets the lock's idle timer. */
  use(holder: PriorityHolder): void {
    holder.usedMs = this.#env.clock.monotonicMs();
  }

  /** Resolves when no lock covers the writes of a commit. */
  async waitForPriorityLocks(
    isTouched: (footprint: Footprint) => boolean,
    wait: WaitFor,
  ): Promise<void> {
    for (;;) {
      const holder = this.#holders.find(({ footprint }) => isTouched(footprint));
      if (holder === undefined) return;
      await this.#awaitEnd(holder, wait);
    }
  }

  async #awaitEnd(holder: PriorityHolder, wait: WaitFor): Promise<void> {
    const { clock, timers } = this.#env;
    const leftMs = Math.min(idleMsMax, holder.usedMs + idleMsMax - clock.monotonicMs());
    if (leftMs <= 0) return holder.end();
    let wake!: () => void;
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = timers.after(leftMs, wake);
    void holder.ended.then(wake);
    try {
      await wait(woken);
    } finally {
      timer.cancel();
    }
  }

  #add(footprint: Footprint, age: number, sinceMs: number): PriorityHolder {
    let settle!: () => void;
    const holder: PriorityHolder = {
      age,
      sinceMs,
      footprint,
      ended: new Promise((resolve) => (settle = resolve)),
      isOver: false,
      // A waiter never expires.
      usedMs: Infinity,
      end: () => {
        if (holder.isOver) return;
        holder.isOver = true;
        this.#holders = this.#holders.filter((other) => other !== holder);
        settle();
      },
    };
    const at = this.#holders.findIndex((other) => other.age > age);
    this.#holders.splice(at === -1 ? this.#holders.length : at, 0, holder);
    return holder;
  }
}
