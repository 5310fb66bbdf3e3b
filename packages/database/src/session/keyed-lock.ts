import { ShortLivedMap } from '@themisdb/base';

/** A caller that can stop waiting, for example at its deadline. */
export interface Waiter {
  /** Resolves or rejects like `turn`, but rejects early if the caller stops waiting. */
  wait<Result>(turn: Promise<Result>): Promise<Result>;
}

/** A FIFO mutex per key. */
export class KeyedLock {
  readonly #last = new ShortLivedMap<string, Promise<void>>();

  /**
   * Acquires the lock and returns the function that releases it. A waiter that gives up leaves the
   * queue.
   */
  async acquire(key: string, waiter: Waiter): Promise<() => void> {
    const before = this.#last.get(key);
    let end!: () => void;
    const own = new Promise<void>((resolve) => (end = resolve));
    this.#last.set(key, own);
    const release = (): void => {
      if (this.#last.get(key) === own) this.#last.delete(key);
      end();
    };
    if (before === undefined) return release;
    try {
      await waiter.wait(before);
    } catch (error) {
      void before.then(release);
      throw error;
    }
    return release;
  }

  /** The number of locked keys. */
  get size(): number {
    return this.#last.size;
  }
}
