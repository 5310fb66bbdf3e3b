import { failShared } from '@themisdb/base/shared-state';
import { isThemisError, type Timers } from '@themisdb/base';
import type { Shard, Timestamp } from '@themisdb/storage';

const retryMs = 250;

interface Waiter {
  readonly after: Timestamp;
  wake(): void;
}

/**
 * Wakes callers that wait for changes on any shard. All waiters share one long poll per shard, which
 * runs only while there are waiters.
 */
export class ChangeWatch {
  readonly #shards: ReadonlyMap<number, Shard>;
  readonly #timers: Timers;
  readonly #waiters = new Set<Waiter>();
  readonly #watched = new Set<number>();
  /** The highest change timestamp that any shard has reported. */
  #last: Timestamp = 0n;

  constructor(timers: Timers, shards: ReadonlyMap<number, Shard>) {
    this.#timers = timers;
    this.#shards = shards;
  }

  /** Resolves when a shard may have changes after the read timestamp `after`. */
  wait(after: Timestamp, signal: AbortSignal, only?: number): Promise<unknown> {
    if (only !== undefined) return this.#shards.get(only)?.changed(after) ?? Promise.resolve();
    return new Promise<void>((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason as Error);
      if (this.#last > after) return resolve();
      const end = (settle: () => void): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', onAbort);
        settle();
      };
      const onAbort = (): void => end(() => reject(signal.reason as Error));
      const waiter = { after, wake: () => end(resolve) };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', onAbort, { once: true });
      for (const shard of this.#shards.values()) this.#watch(shard).catch(failShared);
    });
  }

  /** Wakes all waiters, so that they read the feed again. */
  wakeAll(): void {
    for (const waiter of this.#waiters) waiter.wake();
  }

  async #watch(shard: Shard): Promise<void> {
    if (this.#watched.has(shard.id)) return;
    this.#watched.add(shard.id);
    try {
      while (this.#waiters.size > 0) this.#note(await shard.changed(this.#earliest()));
    } catch (error) {
      if (!isThemisError(error)) throw error;
      // The waiters read the feed again, and that read reports the error to those who need the shard.
      await this.#timers.sleep(retryMs);
      this.wakeAll();
    } finally {
      this.#watched.delete(shard.id);
    }
  }

  #earliest(): Timestamp {
    return [...this.#waiters].reduce(
      (earliest, { after }) => (after < earliest ? after : earliest),
      [...this.#waiters][0]!.after,
    );
  }

  #note(last: Timestamp): void {
    if (last > this.#last) this.#last = last;
    for (const waiter of this.#waiters) if (last > waiter.after) waiter.wake();
  }
}
