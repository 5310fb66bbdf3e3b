// The ids of `pg_current_xact_id()`, and the snapshots of `pg_current_snapshot()`.
//
// Storage knows nothing of these ids. A session notes which of them are open before it takes the snapshot that its statement
// reads, and an id stays open until its commit has ended. This gives the invariant on which an outbox relies:
//
// X1. If a snapshot calls an id finished, its statement sees all that this transaction will ever commit.
//
// The reverse does not hold for a commit that ends while the statement starts. Only one node's ids are known.
import type { Clock } from '@themisdb/base';
import { unsupported, type IdSnapshot } from '@themisdb/sql';
import { msOfTimestamp, type Store, type Transaction } from '@themisdb/storage';

type Work = Pick<Transaction, 'state'>;

interface OpenIds {
  /** In ascending order. */
  readonly open: readonly bigint[];
  /** The ids from here on have not been assigned. */
  readonly next: bigint;
}

/** The transaction ids of a node. An id has the milliseconds, a counter of 10 bits, and 10 bits of the node's id. */
export class TransactionIds {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #store: Store;
  readonly #node: bigint;
  #hasAssigned = false;
  /** It is replaced at each change, so that a session keeps it at no cost. */
  #state: OpenIds;
  /** The ids that their sessions have given up, each with the transactions that may still be committing. */
  readonly #ending = new Map<bigint, readonly Work[]>();
  /** The ids of the transactions that were begun outside SQL. Any number of sessions can borrow one. */
  readonly #lent = new WeakMap<Work, bigint>();

  constructor(clock: Pick<Clock, 'nowMs'>, store: Store, node: number) {
    this.#clock = clock;
    this.#store = store;
    this.#node = BigInt(node % 1024);
    this.#state = { open: [], next: this.#firstOf(clock.nowMs()) };
  }

  #firstOf(ms: number): bigint {
    return (BigInt(Math.floor(ms)) << 20n) + this.#node;
  }

  assign(): bigint {
    const { open, next } = this.current();
    // The ids of an earlier run are no later than their commits, and the clock may have gone back since.
    const floorMs = this.#hasAssigned ? 0 : msOfTimestamp(this.#store.lastStoredCommit()) + 1;
    this.#hasAssigned = true;
    const first = this.#firstOf(Math.max(this.#clock.nowMs(), floorMs));
    const id = first > next ? first : next;
    this.#state = { open: [...open, id], next: id + 1024n };
    return id;
  }

  /** The id stays open for as long as the transaction. */
  ofLent(transaction: Work): bigint {
    let id = this.#lent.get(transaction);
    if (id === undefined) {
      this.#lent.set(transaction, (id = this.assign()));
      this.end(id, [transaction]);
    }
    return id;
  }

  end(id: bigint, transactions: readonly Work[]): void {
    this.#ending.set(id, transactions);
  }

  current(): OpenIds {
    if (this.#ending.size > 0) this.#forgetEnded();
    return this.#state;
  }

  #forgetEnded(): void {
    for (const [id, transactions] of this.#ending) {
      if (transactions.some(({ state }) => state === 'open')) continue;
      this.#ending.delete(id);
      this.#state = { ...this.#state, open: this.#state.open.filter((each) => each !== id) };
    }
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

  endTransaction(transaction: Work | undefined): void {
    this.#seen = undefined;
    this.#borrowed = undefined;
    if (this.#own === undefined) return;
    this.#all.end(
      this.#own.id,
      [this.#own.usedIn, transaction].filter((each) => each !== undefined),
    );
    this.#own = undefined;
  }
}
