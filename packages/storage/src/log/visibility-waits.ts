import type { Timestamp } from '../contract/transaction.ts';

interface Wait {
  readonly readTimestamp: Timestamp;
  resolve(): void;
  reject(reason: unknown): void;
}

/** Reads that wait for in-flight commits at or below their read timestamp to become visible. */
export class VisibilityWaits {
  #waits: Wait[] = [];

  add(readTimestamp: Timestamp): Promise<void> {
    return new Promise((resolve, reject) => this.#waits.push({ readTimestamp, resolve, reject }));
  }

  /**
   * Resolves the reads below `oldestPending`, the timestamp of the oldest commit that is not yet
   * visible.
   */
  settle(oldestPending: Timestamp | undefined): void {
    if (this.#waits.length === 0) return;
    const isPending = ({ readTimestamp }: Wait): boolean =>
      oldestPending !== undefined && oldestPending <= readTimestamp;
    const done = this.#waits.filter((wait) => !isPending(wait));
    this.#waits = this.#waits.filter(isPending);
    for (const { resolve } of done) resolve();
  }

  /** Rejects all waits: this replica will not learn the outcome of the commits. */
  end(reason: unknown): void {
    for (const { reject } of this.#waits.splice(0)) reject(reason);
  }
}
