import type { AdvisoryLocks, LockWait } from '@themisdb/storage';
import { sqlError } from '@themisdb/sql';
import type { SessionMemory } from '../../settings/session-memory.ts';

export interface AdvisoryLock {
  /** Identifies the lock within the cluster. */
  readonly name: string;
  readonly mode: 'share' | 'update';
  /** Whether the lock ends with the transaction, instead of the session. */
  readonly isOfTransaction: boolean;
}

interface Held extends AdvisoryLock {
  /** The number of acquisitions that the session has to release. */
  session: number;
  isHeldByTransaction: boolean;
}

const locksMax = 10_000;
/** The memory of a lock, at its holder and at its leader together. */
export const lockBytes = 600;

/** The advisory locks of a session. A lock that was acquired several times must be released as often. */
export class SessionAdvisoryLocks {
  readonly #open: () => AdvisoryLocks;
  #locks: AdvisoryLocks | undefined;
  readonly #memory: SessionMemory;
  readonly #held = new Map<string, Held>();
  /** In the order of their first acquisition. */
  readonly #ofTransaction: Held[] = [];
  #awaited: AdvisoryLock | undefined;

  constructor(open: () => AdvisoryLocks, memory: SessionMemory) {
    this.#open = open;
    this.#memory = memory;
  }

  /** See `AdvisoryLocks.grant`. */
  get grant(): number | undefined {
    return this.#locks?.grant;
  }

  get isWaiting(): boolean {
    return this.#awaited !== undefined;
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
      this.#memory.charge(lockBytes, 'advisory locks');
      this.#awaited = wait && lock;
      let isGranted = false;
      try {
        isGranted = await (this.#locks ??= this.#open()).acquire(lock.name, lock.mode, wait);
      } finally {
        this.#awaited = undefined;
        if (!isGranted) this.#memory.release(lockBytes);
      }
      if (!isGranted) return false;
      this.#held.set(keyOf(lock), { ...lock, session: 0, isHeldByTransaction: false });
    }
    const held = this.#held.get(keyOf(lock))!;
    if (!lock.isOfTransaction) held.session++;
    else if (!held.isHeldByTransaction) {
      held.isHeldByTransaction = true;
      this.#ofTransaction.push(held);
    }
    return true;
  }

  /** Returns false if the session does not hold the lock. */
  release(lock: AdvisoryLock): boolean {
    const held = this.#held.get(keyOf(lock));
    if (held === undefined || held.session === 0) return false;
    held.session--;
    this.#releaseIfUnused(held);
    return true;
  }

  releaseSessionLocks(): void {
    for (const held of this.#held.values()) {
      held.session = 0;
      this.#releaseIfUnused(held);
    }
  }

  /** The position for `releaseTransactionLocks`. */
  get mark(): number {
    return this.#ofTransaction.length;
  }

  releaseTransactionLocks(sinceMark: number = 0): void {
    while (this.#ofTransaction.length > sinceMark) {
      const held = this.#ofTransaction.pop()!;
      held.isHeldByTransaction = false;
      this.#releaseIfUnused(held);
    }
  }

  #releaseIfUnused(held: Held): void {
    if (held.session > 0 || held.isHeldByTransaction) return;
    this.#held.delete(keyOf(held));
    this.#memory.release(lockBytes);
    this.#locks!.release(held.name, held.mode);
  }

  close(): void {
    this.#ofTransaction.length = 0;
    this.#held.clear();
    this.#locks?.close();
    this.#locks = undefined;
  }
}

function keyOf({ name, mode }: AdvisoryLock): string {
  return `${mode} ${name}`;
}

export function advisoryLocksLost(): Error {
  return sqlError('57P01', 'terminating connection because its advisory locks were lost', {
    detail: 'The leader of the catalog shard has changed, or cannot be reached.',
  });
}
