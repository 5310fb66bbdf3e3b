import { sqlError } from '@themisdb/sql';
import type { AdvisoryLocks, LockWait } from '@themisdb/storage';

export interface AdvisoryLock {
  /** Identifies the lock within the cluster. */
  readonly name: string;
  readonly mode: 'share' | 'update';
  /** Whether the lock ends with the transaction, instead of the session. */
  readonly isOfTransaction: boolean;
}

const locksMax = 10_000;

/** The advisory locks of a session. A lock that was acquired several times must be released as often. */
export class SessionAdvisoryLocks {
  readonly #open: () => AdvisoryLocks;
  #locks: AdvisoryLocks | undefined;
  readonly #held = new Map<string, AdvisoryLock & { session: number; transaction: number }>();

  #awaited: AdvisoryLock | undefined;

  constructor(open: () => AdvisoryLocks) {
    this.#open = open;
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  /** The locks that the session holds or awaits. */
  get all(): readonly (AdvisoryLock & { readonly isGranted: boolean })[] {
    const held = [...this.#held.values()].map((lock) => ({ ...lock, isGranted: true }));
    return this.#awaited === undefined ? held : [...held, { ...this.#awaited, isGranted: false }];
  }

  /** Without `wait`, returns false if the lock is not free. */
  async acquire(lock: AdvisoryLock, wait: LockWait | undefined): Promise<boolean> {
    if (!this.#held.has(keyOf(lock))) {
      if (this.#held.size >= locksMax)
        throw sqlError('53200', `a session can hold at most ${locksMax} advisory locks`);
      this.#awaited = wait && lock;
      try {
        if (!(await (this.#locks ??= this.#open()).acquire(lock.name, lock.mode, wait)))
          return false;
      } finally {
        this.#awaited = undefined;
      }
      this.#held.set(keyOf(lock), { ...lock, session: 0, transaction: 0 });
    }
    this.#held.get(keyOf(lock))![lock.isOfTransaction ? 'transaction' : 'session']++;
    return true;
  }

  /** Returns false if the session does not hold the lock. */
  release(lock: AdvisoryLock): boolean {
    const held = this.#held.get(keyOf(lock));
    if (held === undefined || held.session === 0) return false;
    held.session--;
    this.#releaseUnused();
    return true;
  }

  releaseAll(level: 'session' | 'transaction'): void {
    if (this.#locks === undefined) return;
    for (const held of this.#held.values()) held[level] = 0;
    this.#releaseUnused();
  }

  /** Returns the function that releases the transaction's locks from now on, for a savepoint. */
  mark(): () => void {
    const counts = new Map([...this.#held].map(([key, { transaction }]) => [key, transaction]));
    return () => {
      for (const [key, held] of this.#held) held.transaction = counts.get(key) ?? 0;
      this.#releaseUnused();
    };
  }

  #releaseUnused(): void {
    for (const [key, { name, mode, session, transaction }] of this.#held) {
      if (session + transaction > 0) continue;
      this.#held.delete(key);
      this.#locks!.release(name, mode);
    }
  }

  close(): void {
    this.#held.clear();
    this.#locks?.close();
    this.#locks = undefined;
  }
}

function keyOf({ name, mode }: AdvisoryLock): string {
  return `${mode} ${name}`;
}
