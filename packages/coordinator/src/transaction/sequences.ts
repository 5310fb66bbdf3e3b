// The state of a sequence is written outside the caller's transaction.
// A process leases a block of values at a time. Blocks grow with demand, so that a quiet sequence has no gaps.
// A block is valid for one definition of its sequence. A restart changes the definition, and so ends all blocks.

import { LRUCache } from 'lru-cache';
import { fromInteger, hasCode, type Awaitable, type Env, type Numeric } from '@themisdb/base';
import { retryError } from '@themisdb/protocol';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import {
  type SequencePosition as Position,
  type Sequences,
  type SequenceWaiter,
  type Store,
  type Timestamp,
  type Transaction,
  runTransaction,
  validatedError,
  type CommittedRun,
  drawValues,
  incrementOf,
  overwriteSequence,
  readSequence,
  writeSequence,
  type SequenceState,
} from '@themisdb/storage';

const entriesMax = 10_000;
const blockMax = 1024n;
/** A block that is used up within this time is followed by one of twice the size. */
const busyMs = 100;
/** A statement that expects to draw this many values gets a block for all of them. */
const batchMin = 8n;
/** A lease is checked against `setval` in other processes this often. */
const trustedMs = 1000;
/** Allows for clocks that run at different rates. */
const driftMs = 20;

interface Lease {
  readonly sequence: CollectionInfo;
  next: bigint;
  left: bigint;
  readonly size: bigint;
  readonly epoch: number;
  /** Undefined until it has been committed. */
  takenMs: number | undefined;
  /** A time before the last read that confirmed `epoch`. */
  checkedMs: number;
}

/** Values that a session process has drawn, and may not have used yet. */
interface Loan {
  readonly id: number;
  readonly untilMs: number;
  isOutdated: boolean;
}

/** A sequence that was dropped meanwhile makes the statement run again, on the new catalog. */
function currentIn(catalog: Catalog, { id }: CollectionInfo): CollectionInfo {
  const sequence = catalog.byId(id);
  if (sequence !== undefined) return sequence;
  throw retryError('stale catalog', 'a sequence was changed during the transaction; run it again');
}

/** The state of one definition of a sequence in this process. */
interface Entry {
  readonly sequence: CollectionInfo;
  lease: Lease | undefined;
  /** The commit that has produced `lease`. An older one must not replace it. */
  version: Timestamp;
  /** Resolves with false after a conflict. */
  renewing: Promise<boolean> | undefined;
}

/**
 * The leases of a process. Sessions share one attempt to renew a lease, which never waits for a lock. After a
 * conflict, each session waits separately: within its own limits, and visibly to the deadlock detector.
 */
export class LeasedSequences implements Sequences {
  readonly #store: Store;
  readonly #env: Env;
  readonly #isAlone: () => boolean;
  /** By the id and the version of the definition. Evicting an entry only leaves a gap. */
  readonly #entries = new LRUCache<string, Entry>({
    maxSize: entriesMax,
    sizeCalculation: () => 1,
  });
  readonly #loans = new Set<Loan>();

  /** @param isAlone Whether no other process can hold a lease. */
  constructor(store: Store, env: Env, isAlone: () => boolean) {
    this.#store = store;
    this.#env = env;
    this.#isAlone = isAlone;
  }

  /** @throws 2200H at the end of a sequence that does not cycle. */
  next(sequence: CollectionInfo, user: SequenceWaiter): Awaitable<Numeric> {
    // Leases are judged as of the start of the call, so that even a slow renewal serves it.
    const askedMs = this.#nowMs();
    return this.#tryDraw(sequence, askedMs) ?? this.#renewAndDraw(sequence, user, askedMs);
  }

  #tryDraw(sequence: CollectionInfo, askedMs: number): Numeric | undefined {
    const entry = this.#entryOf(sequence);
    if (!this.#isUsable(entry, askedMs)) return undefined;
    const lease = entry.lease!;
    const value = lease.next;
    lease.next += incrementOf(entry.sequence);
    lease.left--;
    return fromInteger(value);
  }

  async #renewAndDraw(
    sequence: CollectionInfo,
    user: SequenceWaiter,
    askedMs: number,
  ): Promise<Numeric> {
    for (;;) {
      const entry = this.#entryOf(sequence);
      const expected = BigInt(user.expectedDraws?.() ?? 1);
      if (!(await user.wait((entry.renewing ??= this.#tryRenew(entry, expected)))))
        await this.#install(() =>
          this.#runLocking(sequence, user, (each) => this.#renew(entry, expected, each)),
        );
      const value = this.#tryDraw(sequence, askedMs);
      if (value !== undefined) return value;
    }
  }

  /**
   * Call this before drawing values that another process may use during the next `forMs`. Returns the function that ends the
   * loan. It takes back the last values, unless a later one has been drawn or the sequence has been changed since.
   */
  lend(sequence: CollectionInfo, forMs: number): (unused: readonly bigint[]) => void {
    const entry = this.#entryOf(sequence);
    const loan = { id: sequence.id, untilMs: this.#nowMs() + forMs + driftMs, isOutdated: false };
    this.#loans.add(loan);
    return (unused) => {
      const { lease } = entry;
      this.#loans.delete(loan);
      for (const value of loan.isOutdated ? [] : unused.toReversed()) {
        if (lease?.next !== value + incrementOf(entry.sequence)) return;
        lease.next = value;
        lease.left++;
      }
    };
  }

  /** Keeps the present loans of a sequence from being taken back, and waits until their values are no longer used. */
  async #outlastLoans(id: number): Promise<void> {
    const loans = [...this.#loans].filter((loan) => loan.id === id);
    for (const loan of loans) loan.isOutdated = true;
    const leftMs = Math.max(...loans.map(({ untilMs }) => untilMs)) - this.#nowMs();
    if (leftMs > 0) await this.#env.timers.sleep(leftMs);
  }

  /** The unused values of the newest lease do not count, if this process holds it. */
  async position(sequence: CollectionInfo): Promise<Position> {
    const state = await this.#read(sequence);
    return { ...state, next: (this.#newestLease(sequence, state) ?? state).next };
  }

  async reclaim({ id }: CollectionInfo): Promise<Position | undefined> {
    const sequence = this.#store.catalog().byId(id);
    if (sequence === undefined) return undefined;
    if (this.#loans.size > 0) await this.#outlastLoans(id);
    const state = await this.#read(sequence);
    const lease = this.#newestLease(sequence, state);
    // As in PostgreSQL, the values of a declared CACHE count as used.
    if (lease === undefined || sequence.sql!.sequence!.cache !== undefined) return state;
    lease.left = 0n;
    return { ...state, next: lease.next };
  }

  async set(sequence: CollectionInfo, position: Position, user: SequenceWaiter): Promise<void> {
    const { result: old, timestamp } = await this.#runLocking(sequence, user, (each) =>
      overwriteSequence(each, currentIn(each.catalog, sequence), position),
    );
    const entry = this.#entryOf(sequence);
    if (timestamp > entry.version) [entry.lease, entry.version] = [undefined, timestamp];
    if (this.#loans.size > 0) await this.#outlastLoans(sequence.id);
    // Outlast the leases of other processes, including those that an earlier call is still waiting for.
    if ((old.isCalled || old.epoch > 0) && !this.#isAlone())
      await user.wait(this.#env.timers.sleep(trustedMs + driftMs).then(() => true));
  }

  async release(): Promise<void> {
    for (const { lease } of Array.from(this.#entries.values())) {
      if (lease === undefined || lease.left === 0n) continue;
      const { sequence, next, left, epoch } = lease;
      lease.left = 0n;
      await runTransaction(this.#store, { attemptsMax: 1 }, async (each) => {
        const current = currentIn(each.catalog, sequence);
        const state = await readSequence(each, current);
        const isNewest =
          state.epoch === epoch && state.next === next + left * incrementOf(sequence);
        if (isNewest && current.schemaVersion === sequence.schemaVersion)
          await writeSequence(each, current, { ...state, next });
      }).catch((error: unknown) => {
        if (!hasCode(error, 'WRITE_CONFLICT')) throw error;
      });
    }
  }

  async #read(sequence: CollectionInfo): Promise<SequenceState> {
    const { result } = await runTransaction(this.#store, { readOnly: true }, (each) =>
      readSequence(each, sequence),
    );
    return result;
  }

  /** The lease of this process, unless another one has been taken since. */
  #newestLease(sequence: CollectionInfo, { epoch, next }: SequenceState): Lease | undefined {
    const { lease } = this.#entryOf(sequence);
    return lease?.epoch === epoch && lease.next + lease.left * incrementOf(sequence) === next
      ? lease
      : undefined;
  }

  #entryOf(planned: CollectionInfo): Entry {
    return this.#entryFor(currentIn(this.#store.catalog(), planned));
  }

  #entryFor(sequence: CollectionInfo): Entry {
    const key = `${sequence.id} ${sequence.schemaVersion}`;
    if (!this.#entries.has(key))
      this.#entries.set(key, { sequence, lease: undefined, version: 0n, renewing: undefined });
    return this.#entries.get(key)!;
  }

  #isUsable({ lease }: Entry, askedMs: number): boolean {
    return lease !== undefined && lease.left > 0n && askedMs - lease.checkedMs <= trustedMs;
  }

  async #tryRenew(entry: Entry, expected: bigint): Promise<boolean> {
    try {
      await this.#install(() =>
        runTransaction(this.#store, { attemptsMax: 1 }, (each) =>
          this.#renew(entry, expected, each),
        ),
      );
      return true;
    } catch (error) {
      if (hasCode(error, 'WRITE_CONFLICT', 'UNKNOWN_OUTCOME')) return false;
      throw error;
    } finally {
      entry.renewing = undefined;
    }
  }

  /** Returns the present lease if it is still valid, and otherwise takes a new one for the `expected` draws. */
  async #renew(entry: Entry, expected: bigint, transaction: Transaction): Promise<Lease> {
    const sequence = currentIn(transaction.catalog, entry.sequence);
    const state = await readSequence(transaction, sequence);
    const { lease } = this.#entryFor(sequence);
    if (lease?.epoch === state.epoch && lease.left > 0n) return lease;
    const cache = BigInt(sequence.sql!.sequence!.cache ?? 1);
    const isBusy = lease?.epoch === state.epoch && this.#nowMs() - lease.takenMs! < busyMs;
    const usual = isBusy && cache < blockMax ? min(2n * lease.size, blockMax) : cache;
    const isBatch = expected >= batchMin && expected > usual;
    const { first, size, after } = drawValues(sequence, state, isBatch ? expected : usual);
    await writeSequence(transaction, sequence, after);
    return {
      sequence,
      next: first,
      left: size,
      size,
      epoch: after.epoch,
      takenMs: undefined,
      checkedMs: -Infinity,
    };
  }

  async #install(renew: () => Promise<CommittedRun<Lease>>): Promise<void> {
    const startMs = this.#nowMs();
    const { result: lease, timestamp } = await renew();
    lease.checkedMs = Math.max(lease.checkedMs, startMs);
    if (lease.takenMs !== undefined) return;
    lease.takenMs = this.#nowMs();
    const entry = this.#entryFor(lease.sequence);
    if (timestamp > entry.version) [entry.lease, entry.version] = [lease, timestamp];
  }

  async #runLocking<Result>(
    { namespace }: CollectionInfo,
    user: SequenceWaiter,
    work: (transaction: Transaction) => Promise<Result>,
  ): Promise<CommittedRun<Result>> {
    const lockSession = user.lockSession();
    const transaction = this.#store.begin({ isolation: 'read committed', lockSession, namespace });
    try {
      const result = await transaction.locks!.runStatement(
        () => work(transaction),
        user.lockWait(),
      );
      return { result, timestamp: await transaction.commit() };
    } catch (thrown) {
      const error = await validatedError(transaction, thrown);
      transaction.rollback();
      throw error;
    }
  }

  #nowMs(): number {
    return this.#env.clock.monotonicMs();
  }
}

function min(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}
