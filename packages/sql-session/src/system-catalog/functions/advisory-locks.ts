import type { Account } from '@themisdb/base';
import type { AdvisoryLocks, LockWait } from '@themisdb/storage';
import { sqlError } from '@themisdb/sql';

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

/** A call that has changed the locks. The calls form a list, which only a running statement keeps in memory. */
interface Call {
  readonly key: string;
  /** The change of `Held.session`, or 0 if the transaction has got the lock. */
  readonly count: number;
  next?: Call | undefined;
}

const locksMax = 10_000;
/** The memory of a lock, at its holder and at its leader together. */
export const lockBytes = 600;

/** The advisory locks of a session. A lock that was acquired several times must be released as often. */
export class SessionAdvisoryLocks {
  readonly #open: () => AdvisoryLocks;
  #locks: AdvisoryLocks | undefined;
  readonly #memory: Account;
  readonly #held = new Map<string, Held>();
  /** In the order of their first acquisition. */
  readonly #ofTransaction: Held[] = [];
  #awaited: AdvisoryLock | undefined;
  #lastCall: Call = { key: '', count: 0 };
  /** By key, the releases that a repeated statement has made already. Others may have the lock by now. */
  readonly #earlyReleases = new Map<string, number>();

  constructor(open: () => AdvisoryLocks, memory: Account) {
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

  /** Whether a lock will outlast the transaction. */
  get hasSessionLocks(): boolean {
    return [...this.#held.values()].some(({ session }) => session > 0);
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
    if (!lock.isOfTransaction) {
      held.session++;
      this.#record(keyOf(lock), 1);
    } else if (!held.isHeldByTransaction) {
      this.#record(keyOf(lock), 0);
      held.isHeldByTransaction = true;
      this.#ofTransaction.push(held);
    }
    return true;
  }

  /** Returns false if the session does not hold the lock. */
  release(lock: AdvisoryLock): boolean {
    const key = keyOf(lock);
    const early = this.#earlyReleases.get(key) ?? 0;
    const held = this.#held.get(key);
    if (early > 0) this.#earlyReleases.set(key, early - 1);
    else if (held === undefined || held.session === 0) return false;
    else {
      held.session--;
      this.#releaseIfUnused(held);
    }
    this.#record(key, -1);
    return true;
  }

  releaseSessionLocks(): void {
    for (const [key, count] of this.#earlyReleases) if (count > 0) this.#record(key, -count);
    this.#earlyReleases.clear();
    for (const [key, held] of this.#held) {
      if (held.session > 0) this.#record(key, -held.session);
      held.session = 0;
      this.#releaseIfUnused(held);
    }
  }

  #record(key: string, count: number): void {
    const call = { key, count };
    this.#lastCall.next = call;
    this.#lastCall = call;
  }

  /** Marks the calls so far, for `undoCalls`. */
  get lastCall(): object {
    return this.#lastCall;
  }

  /**
   * Keeps the calls after a mark from counting twice, before their statement is repeated. The locks that they have taken
   * stay until the result is called, which releases those that the statement has not taken again.
   */
  undoCalls(mark: object): () => void {
    const counts = new Map<string, number>();
    this.#lastCall = mark as Call;
    for (let call = this.#lastCall.next; call !== undefined; call = call.next) {
      counts.set(call.key, (counts.get(call.key) ?? 0) + call.count);
      const held = this.#held.get(call.key);
      if (call.count !== 0 || held?.isHeldByTransaction !== true) continue;
      held.isHeldByTransaction = false;
      this.#ofTransaction.splice(this.#ofTransaction.lastIndexOf(held), 1);
    }
    this.#lastCall.next = undefined;
    for (const [key, count] of counts) {
      const held = this.#held.get(key);
      if (count < 0) this.#earlyReleases.set(key, (this.#earlyReleases.get(key) ?? 0) - count);
      else if (held !== undefined) held.session -= count;
    }
    return () => {
      for (const key of counts.keys()) {
        this.#earlyReleases.delete(key);
        const held = this.#held.get(key);
        if (held !== undefined) this.#releaseIfUnused(held);
      }
    };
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
