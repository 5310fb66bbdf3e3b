import { ShortLivedMap } from '@themisdb/base';

/** A caller that waits for its turn and may give up. */
export interface Waiter {
  /** Settles as `turn` does, or rejects when the waiter gives up first. */
  wait<Result>(turn: Promise<Result>): Promise<Result>;
}

/** One lock per key; callers get the lock of a key in the order they asked for it. */
export class KeyedLock {
  readonly #last = new ShortLivedMap<string, Promise<void>>();

  /**
   * Resolves, once it is the caller's turn, to the function that releases the lock. A waiter that gives
   * up loses its place.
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
