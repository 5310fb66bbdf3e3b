import { failShared } from '@themisdb/base/shared-state';
import { ShortLivedMap, type Awaitable } from '@themisdb/base';

/** A caller that can stop waiting, for example at its deadline. */
export interface Waiter {
  /** Resolves or rejects like `turn`, but rejects early if the caller stops waiting. */
  wait<Result>(turn: Promise<Result>): Promise<Result>;
}

/** A FIFO mutex per key. */
export class KeyedLock {
  /** For each locked key, the functions that pass the lock to its waiters. */
  readonly #queues = new ShortLivedMap<string, (() => void)[]>();

  /**
   * Acquires the lock and returns the function that releases it. The result is a promise only if the caller has to wait.
   * A waiter that gives up leaves the queue.
   */
  acquire(key: string, waiter: Waiter): Awaitable<() => void> {
    const held = this.#queues.get(key);
    const queue = held ?? [];
    const release = (): void => {
      if (queue.length === 0) this.#queues.delete(key);
      else queue.shift()!();
    };
    if (held === undefined) {
      this.#queues.set(key, queue);
      return release;
    }
    return waitInQueue(queue, waiter, release);
  }

  /** The number of locked keys. */
  get size(): number {
    return this.#queues.size;
  }
}

async function waitInQueue(
  queue: (() => void)[],
  waiter: Waiter,
  release: () => void,
): Promise<() => void> {
  const turn = new Promise<void>((resolve) => queue.push(resolve));
  try {
    await waiter.wait(turn);
  } catch (error) {
    turn.then(release).catch(failShared);
    throw error;
  }
  return release;
}
