// The ids of `pg_current_xact_id()`, and the snapshots of `pg_current_snapshot()`.
//
// Storage knows nothing of these ids. A session notes which of them are open before it takes the snapshot that its statement
// reads, and an id stays open until its commit has ended. This gives the invariant on which an outbox relies:
//
// X1. If a snapshot calls an id finished, its statement sees all that this transaction will ever commit.
//
// The reverse does not hold for a commit that ends while the statement starts. Only one node's ids are known.
import type { Env, TimerHandle } from '@themisdb/base';
import { failShared } from '@themisdb/base/shared-state';
import { unsupported, type IdSnapshot } from '@themisdb/sql';
import { msOfTimestamp, timestampOfMs, type Store, type Transaction } from '@themisdb/storage';

type Work = Pick<Transaction, 'state'>;

export interface OpenIds {
  /** In ascending order. */
  readonly open: readonly bigint[];
  /** No id from here on is finished. */
  readonly next: bigint;
}

/** An id has the milliseconds, a counter of 10 bits, and 10 bits of the id of its node or process. */
export const idStep = 1024n;
const msShift = 20n;

export function firstIdAt(ms: number): bigint {
  return BigInt(Math.floor(ms)) << msShift;
}

/** Knows which ids of a node are open. */
export interface IdRegistry {
  /** Whether other processes use it too. */
  readonly isShared: boolean;
  /** It is replaced at each change, so that a session keeps it at no cost. */
  readonly current: OpenIds;
  /** Opens an id above all earlier ones, which is `earliest` or a multiple of `idStep` later. */
  open(earliest: bigint): bigint;
  /** Returns a promise, which never rejects, unless all further snapshots have the id as finished. */
  end(id: bigint): Promise<void> | undefined;
}

/** The registry of a node with one process. */
class OwnIds implements IdRegistry {
  readonly isShared = false;
  current: OpenIds;

  constructor(next: bigint) {
    this.current = { open: [], next };
  }

  open(earliest: bigint): bigint {
    const { open, next } = this.current;
    const id = earliest > next ? earliest : next;
    this.current = { open: [...open, id], next: id + idStep };
    return id;
  }

  end(id: bigint): undefined {
    this.current = { ...this.current, open: this.current.open.filter((each) => each !== id) };
  }
}

/** Other processes learn within this time that a transaction has ended outside an SQL session. */
const pollMs = 10;

const isOpen = ({ state }: Work): boolean => state === 'open';

/** The transaction ids of a process. */
export class TransactionIds {
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #store: Store;
  readonly #node: bigint;
  readonly #registry: IdRegistry;
  #hasAssigned = false;
  /** The ids that their sessions have given up, each with the transactions that may still be committing. */
  readonly #ending = new Map<bigint, readonly Work[]>();
  /** The ids of the transactions that were begun outside SQL. Any number of sessions can borrow one. */
  readonly #lent = new WeakMap<Work, bigint>();
  #poll: TimerHandle | undefined;

  constructor(env: Pick<Env, 'clock' | 'timers'>, store: Store, node: number, shared?: IdRegistry) {
    this.#env = env;
    this.#store = store;
    this.#node = BigInt(node) % idStep;
    this.#registry = shared ?? new OwnIds(firstIdAt(env.clock.nowMs()) + this.#node);
  }

  assign(): bigint {
    this.#forgetEnded();
    // The ids of an earlier run are no later than their commits, and the clock may have gone back since.
    const floorMs = this.#hasAssigned ? 0 : msOfTimestamp(this.#store.lastStoredCommit()) + 1;
    const nowMs = this.#env.clock.nowMs();
    const id = this.#registry.open(firstIdAt(Math.max(nowMs, floorMs)) + this.#node);
    const idMs = Number(id >> msShift);
    if (idMs > nowMs) this.#store.commitAfter(timestampOfMs(idMs));
    this.#hasAssigned = true;
    return id;
  }

  /** The id stays open for as long as the transaction. */
  ofLent(transaction: Work): bigint {
    let id = this.#lent.get(transaction);
    if (id === undefined) {
      this.#lent.set(transaction, (id = this.assign()));
      this.#endLater(id, [transaction]);
    }
    return id;
  }

  /** Ends an id once its transactions have ended. If they have, the result is that of `IdRegistry.end`. */
  end(id: bigint, transactions: readonly Work[]): Promise<void> | undefined {
    if (!transactions.some(isOpen)) return this.#registry.end(id);
    this.#endLater(id, transactions);
    return undefined;
  }

  current(): OpenIds {
    if (this.#ending.size > 0) this.#forgetEnded();
    return this.#registry.current;
  }

  #endLater(id: bigint, transactions: readonly Work[]): void {
    this.#ending.set(id, transactions);
    if (this.#registry.isShared) this.#keepPolling();
  }

  #forgetEnded(): void {
    for (const [id, transactions] of this.#ending) {
      if (transactions.some(isOpen)) continue;
      this.#ending.delete(id);
      this.#registry.end(id)?.catch(failShared);
    }
  }

  #keepPolling(): void {
    this.#poll ??= this.#env.timers.after(pollMs, () => {
      this.#poll = undefined;
      this.#forgetEnded();
      if (this.#ending.size > 0) this.#keepPolling();
    });
  }
}

/** The id of a session's transaction, and the ids that were open when its snapshot was taken. */
export class SessionIds {
  readonly #all: TransactionIds;
  #own: { readonly id: bigint; usedIn: Work | undefined } | undefined;
  #borrowed: Work | undefined;
  #seen: OpenIds | undefined;

  constructor(all: TransactionIds) {
    this.#all = all;
  }

  borrow(transaction: Work): void {
    this.#borrowed = transaction;
  }

  /** @param usedIn The transaction of the running statement, which is not the session's if it commits on its own. */
  own(usedIn?: Work): bigint {
    if (this.#borrowed !== undefined) return this.#all.ofLent(this.#borrowed);
    this.#own ??= { id: this.#all.assign(), usedIn };
    this.#own.usedIn = usedIn ?? this.#own.usedIn;
    return this.#own.id;
  }

  beforeSnapshot(): void {
    this.#seen = this.#all.current();
  }

  /** Like `beforeSnapshot`, for a statement of stored code. Returns the function that goes back to the enclosing statement. */
  beforeNestedSnapshot(): () => void {
    const enclosing = this.#seen;
    this.beforeSnapshot();
    return () => void (this.#seen = enclosing);
  }

  /** Notes that the session reads a snapshot that was taken elsewhere. */
  forgetSnapshot(): void {
    this.#seen = undefined;
  }

  /** @throws 0A000 unless X1 can be kept. */
  snapshot(): IdSnapshot {
    if (this.#seen === undefined)
      throw unsupported(
        'a snapshot of transaction ids in a transaction that this session has not begun',
        'Run the query as a statement of its own, or in BEGIN … COMMIT on a connection.',
      );
    const { open, next } = this.#seen;
    return {
      xmin: open[0] ?? next,
      xmax: next,
      inProgress: open.filter((id) => id !== this.#own?.id),
    };
  }

  /** See `TransactionIds.end`. */
  endTransaction(transaction: Work | undefined): Promise<void> | undefined {
    this.#seen = undefined;
    this.#borrowed = undefined;
    if (this.#own === undefined) return undefined;
    const { id, usedIn } = this.#own;
    this.#own = undefined;
    return this.#all.end(
      id,
      [usedIn, transaction].filter((each) => each !== undefined),
    );
  }
}
