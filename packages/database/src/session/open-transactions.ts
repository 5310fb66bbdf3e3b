import {
  hasCode,
  isThemisError,
  BugBoundary,
  Quota,
  rejecting,
  type Env,
  type Lease,
  type TimerHandle,
  Account,
} from '@themisdb/base';
import { themisError, accountKinds } from '@themisdb/protocol';
import {
  validatedError,
  type PriorityLock,
  type Store,
  type Timestamp,
  type Transaction,
  type TransactionOptions,
  type Consistency,
} from '@themisdb/storage';
import { LRUCache } from 'lru-cache';
import type { MayTakeOver } from '../access/may-take-over.ts';
import { isOwner, holderOf, takeSlot, type Owner } from '../access/principal.ts';
import type { Caller } from '../access/caller.ts';
import type { TokenLimits } from '../access/browsers.ts';
import type { Waiter } from './keyed-lock.ts';
import { abortedTransaction, type ClientTransaction } from './client-transaction.ts';

/** What a client can ask of its transaction. */
type ClientOptions = Consistency & Pick<TransactionOptions, 'isolation' | 'readOnly'>;

export interface OpenTransactionsOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'reportBug'>;
  readonly store: Store;
  readonly openMax: number;
  /** The working memory, to which open transactions are charged. */
  readonly memory: Quota;
  readonly idleMs: number;
  readonly lifeMs: number;
  readonly tokenLimitsOf: (owner: Owner) => TokenLimits | undefined;
  readonly mayTakeOver: MayTakeOver;
  readonly makeId: () => string;
}

type EndedState = 'committed' | 'rolled-back' | 'expired' | 'lost' | 'unknown';

/** The part of a caller that a transaction needs. */
export type TransactionUser = Pick<
  Caller,
  'namespace' | 'principal' | 'callId' | 'wait' | 'signal'
>;

/** A transaction that several requests share by its id, and its state. */
export interface OpenTransaction extends ClientTransaction {
  readonly id: string;
  transaction: Pick<Transaction, 'readOnly' | 'readTimestamp' | 'state' | 'writes'>;
  readonly idleMs: number;
  state: 'open' | EndedState;
  /** Set when the commit begins; the outcome is unknown until `state` changes. */
  isCommitting: boolean;
  /** The transaction ended in WRITE_CONFLICT, and the client may try again. */
  hasConflicted: boolean;
  /** Whether its commit writes data or changes the schema. Set when the commit begins. */
  hasEffects: boolean;
  commitTimestamp: Timestamp | undefined;
  /** The monotonic time at which the transaction expires if it stays idle. */
  expiresMs: number;
}

interface Entry extends OpenTransaction {
  /**
   * The underlying transaction. It is cleared when the transaction ends, so that its writes can be
   * garbage collected while this entry is still kept.
   */
  live: Transaction | undefined;
  readonly slot: Lease;
  readonly memory: Account;
  /**
   * If this transaction retries one that conflicted, the lock that gives it priority over competing
   * transactions.
   */
  readonly turn: PriorityLock | undefined;
  /**
   * The caller that requested the commit. A commit may have to wait for transactions with priority, and
   * that wait is cancelled if this caller gives up.
   */
  committer: TransactionUser | undefined;
  readonly deadlineMs: number;
  /** Whether a failed SQL statement has ended the transaction. */
  isAborted: boolean;
  timer: TimerHandle | undefined;
  /** Ends the transaction of a token's holder at its deadline, even during a request. */
  readonly tokenTimer: TimerHandle | undefined;
  /** The number of requests running or waiting; `tail` settles when the last of them ends. */
  users: number;
  queueTail: Promise<unknown>;
}

/**
 * The number of ended transactions that are remembered, so that a late request learns how its
 * transaction ended.
 */
const endedMax = 1000;

const ignore = (): void => undefined;
const commitPlainly = (transaction: Transaction): Promise<Timestamp> => transaction.commit();

/**
 * Transactions held open between requests. Requests in one transaction run one after the other, as the
 * storage contract demands. Because each transaction holds a snapshot, it is rolled back once it has
 * been idle for too long or exceeds its lifetime.
 */
export class OpenTransactions {
  readonly #options: OpenTransactionsOptions;
  readonly #open = new Map<string, Entry>();
  readonly #ended = new Map<string, Entry>();
  /**
   * Transactions that ended in a conflict, by id. They are kept so that a retry can be given priority on
   * the data that they read and wrote.
   */
  readonly #conflicted: LRUCache<string, Transaction>;
  readonly #slots: Quota;

  constructor(options: OpenTransactionsOptions) {
    this.#slots = new Quota(options.openMax);
    this.#conflicted = new LRUCache({ max: endedMax, maxSize: Math.ceil(options.memory.max / 8) });
    this.#options = options;
  }

  /** Includes the transactions of SQL sessions. */
  get count(): number {
    return this.#slots.used;
  }

  /** Counts a transaction against `limits.transactionsMax` until the lease is closed. @throws TOO_MANY_REQUESTS */
  takeSlot(principal: Owner['principal']): Lease {
    return takeSlot(this.#slots, principal, 'transactions', 'commit or roll back some');
  }

  /**
   * Begins the retry of a transaction that ended in WRITE_CONFLICT. The retry first waits for priority
   * on everything that the failed attempt read and wrote, so that other transactions cannot make it fail
   * again. If the failed attempt has been forgotten, this is a plain `begin`. So it is for a browser, which could
   * otherwise hold off the writers of all that it may read.
   */
  async beginRetry(
    user: TransactionUser,
    conflicted: string,
    options: ClientOptions,
    idleMs: number | undefined,
  ): Promise<OpenTransaction> {
    const last = this.#ended.get(conflicted);
    const failed = this.#conflicted.get(conflicted);
    const isKnown = last !== undefined && failed !== undefined && isOwner(last.owner, user);
    if (!isKnown || this.#options.tokenLimitsOf(user) !== undefined)
      return this.begin(user, options, idleMs);
    const signal = (): AbortSignal => user.signal;
    const turn = await this.#options.store.acquirePriority(failed, last.turn, signal);
    try {
      return await this.begin(user, options, idleMs, turn);
    } catch (error) {
      turn.end();
      throw error;
    }
  }

  async begin(
    { namespace, principal, callId }: Owner,
    options: ClientOptions,
    idleMs: number | undefined,
    turn?: PriorityLock,
  ): Promise<OpenTransaction> {
    const { store, makeId, env } = this.#options;
    const tokenLimits = this.#options.tokenLimitsOf({ namespace, principal });
    const lifeMs = Math.min(this.#options.lifeMs, tokenLimits?.tokenTransactionMs ?? Infinity);
    const slot = this.takeSlot(principal);
    const all = {
      ...options,
      namespace,
      scope: { namespace, isWhole: false },
      priorityLock: turn,
      lockTimeoutMs: tokenLimits?.tokenLockWaitMs,
      locksOnlyWrittenRows: tokenLimits !== undefined,
      isLongLived: true,
      signal: () => entry.committer?.signal,
    };
    // Reads in read-only and snapshot-isolation transactions must never conflict, so these pin their
    // snapshot immediately.
    const needsSnapshot = options.readOnly === true || options.isolation === 'snapshot';
    let transaction: Transaction;
    try {
      transaction = needsSnapshot ? await store.beginSnapshot(all) : store.begin(all);
    } catch (error) {
      slot.close();
      throw error;
    }
    const memory = new Account(this.#options.memory, accountKinds.transaction, holderOf(principal));
    transaction.chargeTo?.(memory);
    const now = env.clock.monotonicMs();
    const expire = (): void => {
      if (!entry.isCommitting) this.#end(entry, 'expired');
    };
    const entry: Entry = {
      id: makeId(),
      owner: { namespace, principal, callId },
      transaction,
      live: transaction,
      slot,
      memory,
      turn,
      committer: undefined,
      hasConflicted: false,
      hasEffects: false,
      isAborted: false,
      isolation: options.isolation,
      sql: undefined,
      idleMs: Math.min(
        idleMs ?? this.#options.idleMs,
        lifeMs,
        tokenLimits?.tokenIdleMs ?? Infinity,
      ),
      state: 'open',
      commitTimestamp: undefined,
      expiresMs: 0,
      deadlineMs: now + lifeMs,
      timer: undefined,
      tokenTimer: tokenLimits && new BugBoundary(env, expire).after(lifeMs, expire),
      users: 0,
      queueTail: Promise.resolve(),
      isCommitting: false,
    };
    this.#open.set(entry.id, entry);
    this.#startIdleTimer(entry);
    return entry;
  }

  /** Whether the transaction is open on this node and has not begun to commit. */
  isUncommitted(id: string): boolean {
    return this.#open.get(id)?.isCommitting === false;
  }

  /** Finds an open or recently ended transaction. @throws TRANSACTION_NOT_FOUND or NAMESPACE_MISMATCH. */
  find(id: string, user: Owner): OpenTransaction {
    return this.#find(id, user);
  }

  /** Returns the SQL session of a transaction that is open on this node. @throws The errors of `find`. */
  sqlOf(id: string, user: Owner): OpenTransaction['sql'] {
    return this.#open.get(id)?.sql && this.#find(id, user).sql;
  }

  /** Returns a transaction of `user` that is open on this node, without counting as a use of it. */
  peek(id: string, user: Owner): Transaction | undefined {
    const entry = this.#open.get(id);
    return entry !== undefined && isOwner(entry.owner, user) ? entry.live : undefined;
  }

  /** Runs `work` after all earlier requests in this transaction have finished. @throws TRANSACTION_ENDED */
  async use<Result>(
    user: TransactionUser,
    id: string,
    work: (transaction: Transaction, open: OpenTransaction) => Promise<Result>,
  ): Promise<Result> {
    const entry = this.#find(id, user);
    mustBeOpen(entry);
    entry.users++;
    entry.timer?.cancel();
    const before = entry.queueTail;
    const run = (): Promise<Result> => {
      // The idle timer never runs while requests overlap.
      if (this.#options.env.clock.monotonicMs() > entry.deadlineMs) this.#end(entry, 'expired');
      mustBeOpen(entry);
      return this.#runStatement(entry, work);
    };
    const turn =
      entry.users === 1
        ? Promise.resolve(rejecting(run))
        : waitFor(entry, user, before.then(ignore, ignore)).then(run);
    entry.queueTail = entry.users === 1 ? turn : Promise.allSettled([before, turn]);
    try {
      return await turn;
    } finally {
      entry.users--;
      if (entry.users === 0 && entry.state === 'open') this.#startIdleTimer(entry);
    }
  }

  /**
   * Commits the transaction. If the outcome of the commit is unknown, the transaction ends in the state
   * `unknown`, and later requests get UNKNOWN_OUTCOME.
   *
   * @param send The last step, after the work that SQL has deferred.
   */
  commit(
    user: Caller,
    id: string,
    send: (transaction: Transaction, open: OpenTransaction) => Promise<Timestamp> = commitPlainly,
  ): Promise<OpenTransaction> {
    return this.use(user, id, async (transaction, open) => {
      try {
        (open as Entry).committer = user;
        open.isCommitting = true;
        const commit = (): Promise<Timestamp> => {
          open.hasEffects = transaction.writes > 0 || open.sql?.schemaTransaction !== undefined;
          return send(transaction, open);
        };
        open.commitTimestamp = await (open.sql?.commit(user, commit) ?? commit());
        this.#end(open as Entry, 'committed');
      } catch (error) {
        open.hasConflicted = hasCode(error, 'WRITE_CONFLICT');
        const state = stateAfter(error);
        this.#end(open as Entry, state);
        throw state === 'lost' ? transactionLost(open.id) : error;
      }
      return open;
    });
  }

  /** Rolls back a transaction. It is not an error if it was already rolled back, has expired or is lost. */
  async rollback(user: TransactionUser, id: string): Promise<OpenTransaction> {
    const entry = this.#find(id, user);
    if (entry.state === 'open' && entry.isCommitting) throw outcomeUnknown(id);
    if (['rolled-back', 'expired', 'lost'].includes(entry.state)) return entry;
    return this.use(user, id, async (_, open) => {
      const { sql } = open;
      this.#end(open as Entry, 'rolled-back');
      await sql?.awaitReleases();
      return open;
    });
  }

  /** Rolls back the transactions whose owner matches. */
  rollbackOf(matches: (owner: Owner) => boolean): void {
    for (const entry of this.#open.values()) {
      // A commit in progress reports its own outcome.
      if (!entry.isCommitting && matches(entry.owner)) this.#end(entry, 'rolled-back');
    }
  }

  /** Called when the server stops. A client may run a lost transaction again. */
  rollbackAll(): void {
    for (const entry of this.#open.values()) {
      this.#end(entry, entry.isCommitting ? 'unknown' : 'lost');
    }
  }

  /** Runs one statement. The transaction's reads are validated before the result or error is returned. */
  async #runStatement<Result>(
    entry: Entry,
    work: (transaction: Transaction, open: OpenTransaction) => Promise<Result>,
  ): Promise<Result> {
    const transaction = entry.live!;
    if (!transaction.readOnly) transaction.refreshCatalog();
    try {
      const result = await work(transaction, entry);
      const validating = transaction.validate();
      if (validating !== undefined) await validating;
      return result;
    } catch (thrown) {
      if (entry.state === 'lost' && hasCode(thrown, 'TRANSACTION_ENDED'))
        throw transactionLost(entry.id);
      const error = await validatedError(transaction, thrown);
      if (hasCode(error, 'WRITE_CONFLICT') && entry.state === 'open') {
        entry.hasConflicted = true;
        this.#end(entry, 'rolled-back');
      } else if (transaction.state === 'rolled-back' && entry.state === 'open') {
        entry.isAborted = entry.sql !== undefined;
        this.#end(entry, 'rolled-back');
      }
      // A bug may have left half of a write behind.
      if (!isThemisError(error) && entry.state === 'open') this.#end(entry, 'rolled-back');
      throw error;
    }
  }

  #find(id: string, user: Owner): Entry {
    const entry = this.#open.get(id) ?? this.#ended.get(id);
    const { namespace, principal } = user;
    // Report another user's transaction as missing, so that its existence is not revealed.
    if (
      entry === undefined ||
      !this.#options.mayTakeOver(entry.owner, { ...entry.owner, principal })
    ) {
      throw themisError('TRANSACTION_NOT_FOUND', {
        message: `there is no open transaction ${JSON.stringify(id.slice(0, 100))}: it ended, expired or never existed`,
      });
    }
    if (entry.owner.namespace === namespace) return entry;
    throw themisError('NAMESPACE_MISMATCH', {
      message: `the transaction belongs to another namespace than ${namespace} (header X-Themis-Namespace)`,
    });
  }

  #startIdleTimer(entry: Entry): void {
    const { env } = this.#options;
    const now = env.clock.monotonicMs();
    entry.expiresMs = Math.min(now + entry.idleMs, entry.deadlineMs);
    const boundary = new BugBoundary(env, () => this.#end(entry, 'expired'));
    entry.timer = boundary.after(Math.max(0, entry.expiresMs - now), () => {
      if (entry.users === 0) this.#end(entry, 'expired');
    });
  }

  #end(entry: Entry, state: EndedState): void {
    if (entry.live === undefined) return;
    entry.state = state;
    entry.timer?.cancel();
    entry.tokenTimer?.cancel();
    const live = entry.live;
    if (state !== 'committed') live.rollback();
    entry.sql?.close();
    entry.sql = undefined;
    if (entry.hasConflicted)
      this.#conflicted.set(entry.id, live, { size: Math.ceil(entry.memory.peak) + 1 });
    const { readOnly, readTimestamp, writes } = live;
    entry.transaction = { readOnly, readTimestamp, writes, state: live.state };
    entry.live = undefined;
    entry.committer = undefined;
    entry.slot.close();
    // After a conflict, the next attempt inherits the retry priority.
    if (!entry.hasConflicted) entry.turn?.end();
    this.#open.delete(entry.id);
    this.#ended.set(entry.id, entry);
    if (this.#ended.size > endedMax) {
      const [oldest] = this.#ended.keys();
      this.#ended.delete(oldest!);
    }
  }
}

/**
 * Maps a commit error to the transaction's final state. A rejected commit has had no effect and never
 * will.
 */
function stateAfter(error: unknown): EndedState {
  if (hasCode(error, 'NOT_LEADER')) return 'lost';
  const isKnown =
    isThemisError(error) &&
    !hasCode(error, 'UNKNOWN_OUTCOME', 'STORE_FAILED', 'REVOCATION_INCOMPLETE');
  return isKnown ? 'rolled-back' : 'unknown';
}

/** Waits for earlier requests. When the caller gives up during a commit, the outcome is unknown. */
async function waitFor(entry: Entry, user: Waiter, before: Promise<unknown>): Promise<void> {
  try {
    await user.wait(before);
  } catch (error) {
    throw entry.isCommitting ? outcomeUnknown(entry.id, error) : error;
  }
}

function outcomeUnknown(id: string, cause?: unknown): Error {
  return themisError('UNKNOWN_OUTCOME', {
    message: `the commit of transaction ${id} was started, and its outcome is unknown`,
    ...(cause === undefined ? {} : { cause }),
  });
}

function mustBeOpen(entry: Entry): void {
  if (entry.state === 'open') return;
  if (entry.isAborted) throw abortedTransaction();
  if (entry.state === 'lost') throw transactionLost(entry.id);
  if (entry.state === 'unknown') throw outcomeUnknown(entry.id);
  const how = entry.state === 'expired' ? 'expired and was rolled back' : `was ${entry.state}`;
  throw themisError('TRANSACTION_ENDED', {
    message: `transaction ${entry.id} ${how}`,
    details: { state: entry.state },
  });
}

function transactionLost(id: string): Error {
  return themisError('TRANSACTION_LOST', {
    message: `transaction ${id} is lost and will not commit: its node is no longer the leader; begin it again`,
  });
}
