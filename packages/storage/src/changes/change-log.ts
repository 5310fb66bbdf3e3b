import type { KvEngine } from '@themisdb/kv';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeChanges } from '../format/change-codec.ts';
import { rangeOf, space, type KeySpace } from '../format/keys.ts';
import { isUnreadable } from '../contract/errors.ts';

/** The most recent change in the log. */
export interface LastChange {
  /** The timestamp of its command. */
  readonly timestamp: Timestamp;
}

interface Waiter {
  isWokenBy(last: LastChange): boolean;
  resolve(): void;
}

/** Tracks the end of a shard's change log, and wakes callers that wait for new changes. */
export class ChangeLog {
  #last: LastChange;
  readonly #waiters = new Set<Waiter>();

  constructor(last: LastChange) {
    this.#last = last;
  }

  get last(): LastChange {
    return this.#last;
  }

  /** Reports that all changes up to `last` are visible. */
  noteApplied(last: LastChange): void {
    this.#last = last;
    for (const waiter of this.#waiters) if (waiter.isWokenBy(last)) waiter.resolve();
  }

  /** Resolves when the most recent change satisfies `isWokenBy`. */
  waitUntil(isWokenBy: (last: LastChange) => boolean, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (signal.aborted) return reject(signal.reason as Error);
      if (isWokenBy(this.#last)) return resolve();
      const end = (settle: () => void): void => {
        this.#waiters.delete(waiter);
        signal.removeEventListener('abort', onAbort);
        settle();
      };
      const onAbort = (): void => end(() => reject(signal.reason as Error));
      const waiter: Waiter = { isWokenBy, resolve: () => end(resolve) };
      this.#waiters.add(waiter);
      signal.addEventListener('abort', onAbort, { once: true });
    });
  }

  close(): void {
    for (const waiter of this.#waiters) waiter.resolve();
  }
}

/** Reads the most recent change. Its timestamp is 0 if the log is empty, and `applied` if its end is damaged. */
export async function lastChange(
  engine: KvEngine,
  keys: KeySpace,
  applied: Timestamp,
): Promise<LastChange> {
  const range = rangeOf(keys.whole(space.change));
  try {
    for await (const [entry] of engine.scan(range, { reverse: true, limit: 1 }))
      return { timestamp: decodeChanges(entry!.value).timestamp };
  } catch (error) {
    if (isUnreadable(error)) return { timestamp: applied };
    throw error;
  }
  return { timestamp: 0n };
}
