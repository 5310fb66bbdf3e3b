import type { Env } from '@themisdb/base';
import type { Turn } from '../contract/transaction.ts';
import type { Footprint } from './footprint.ts';

/** Settles as `turn` does, or rejects when the caller gives up waiting for it. */
export type WaitFor = (turn: Promise<void>) => Promise<void>;

/** A turn that is had, or waited for. */
export interface Holder extends Turn {
  readonly age: number;
  /** Monotonic: when its transaction met the first conflict. */
  readonly sinceMs: number;
  readonly footprint: Footprint;
  readonly ended: Promise<void>;
  isOver: boolean;
  /** Monotonic: when its transaction was last worked with, or it got its turn. */
  usedMs: number;
}

/**
 * A turn that nobody uses for so long is over: its client may be gone, or wait for the very commit that waits
 * for it.
 */
const idleMsMax = 1000;

/**
 * Fairness for optimistic transactions. One that met a conflict gets right of way for its next attempt:
 * until it has ended, commits of others that would disturb it wait. So many changes of one document queue up
 * instead of failing, and a change of a whole collection ends although others write all the while.
 *
 * - Right of way only delays commits. Each is validated as ever: serializability does not rest on this.
 * - A turn is given for the whole footprint at once, and whoever has one waits for nobody: no deadlock.
 * - Turns whose footprints overlap are given by age, and repetitions keep their age: no starvation.
 * - A turn that is not used for a second is lost.
 */
export class RightOfWay {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  /** With a turn, or waiting for one; oldest first. */
  #holders: Holder[] = [];
  #lastAge = 0;

  constructor(env: Pick<Env, 'clock' | 'timers'>) {
    this.#env = env;
  }

  /** Whether any commit has to look. */
  get isTaken(): boolean {
    return this.#holders.length > 0;
  }

  /** For how long the oldest transaction that reads ranges has been repeated; undefined if none is. */
  get repeatedScanMs(): number | undefined {
    const oldest = this.#holders.find(({ footprint }) => footprint.hasRanges);
    return oldest && this.#env.clock.monotonicMs() - oldest.sinceMs;
  }

  /**
   * Resolves when nobody older has a turn for any of it. A turn had `before` is given up, and its age and
   * footprint are kept.
   */
  async take(own: Footprint, before: Holder | undefined, wait: WaitFor): Promise<Holder> {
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

  /** The transaction that has the turn is being worked with. */
  use(holder: Holder): void {
    holder.usedMs = this.#env.clock.monotonicMs();
  }

  /** Resolves when nobody has right of way over what is to be committed. */
  async letPass(isTouched: (footprint: Footprint) => boolean, wait: WaitFor): Promise<void> {
    for (;;) {
      const holder = this.#holders.find(({ footprint }) => isTouched(footprint));
      if (holder === undefined) return;
      await this.#awaitEnd(holder, wait);
    }
  }

  async #awaitEnd(holder: Holder, wait: WaitFor): Promise<void> {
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

  #add(footprint: Footprint, age: number, sinceMs: number): Holder {
    let settle!: () => void;
    const holder: Holder = {
      age,
      sinceMs,
      footprint,
      ended: new Promise((resolve) => (settle = resolve)),
      isOver: false,
      // One that waits is not idle.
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

/** Waits until the signal aborts, which is only asked for when there is something to wait for. */
export function waitUntil(signalOf: (() => AbortSignal | undefined) | undefined): WaitFor {
  return async (turn) => {
    const signal = signalOf?.();
    if (signal === undefined) return turn;
    signal.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      const giveUp = (): void => reject(signal.reason as Error);
      signal.addEventListener('abort', giveUp, { once: true });
      void turn.then(() => {
        signal.removeEventListener('abort', giveUp);
        resolve();
      });
    });
  };
}
