import { hasCode } from '@themisdb/base';
import type { Store } from '../contract/store.ts';
import type {
  Timestamp,
  Transaction,
  TransactionOptions,
  PriorityLock,
} from '../contract/transaction.ts';

export interface RetryOptions {
  /**
   * The total number of attempts. Default 20. Retries have priority, so more than three are rarely
   * needed.
   */
  readonly attemptsMax?: number | undefined;
  /** Called before each attempt. Throws to stop, for example after a deadline. */
  readonly check?: (() => void) | undefined;
  /** Returns a signal that aborts waiting for other transactions. Called only if there is a wait. */
  readonly signal?: (() => AbortSignal | undefined) | undefined;
  /** For the first attempt; see `RefreshOptions`. */
  readonly sinceMs?: number | undefined;
}

export interface RunOptions extends Omit<TransactionOptions, 'priorityLock'>, RetryOptions {}

/** The part of a store that begins transactions and grants retry priority. */
export type TransactionSource = Pick<Store, 'begin' | 'acquirePriority' | 'refresh'>;

export const attemptsMaxDefault = 20;

/**
 * Calls `attempt`, and retries after each WRITE_CONFLICT. Each attempt must start its one transaction
 * with the given `begin`, which gives retries priority over what earlier attempts read and wrote.
 * @throws The last WRITE_CONFLICT once the attempts are exhausted, or any other error immediately.
 */
export async function retryOnConflict<Result>(
  store: TransactionSource,
  { attemptsMax = attemptsMaxDefault, check, signal, sinceMs }: RetryOptions,
  attempt: (begin: Store['begin'], number: number) => Promise<Result>,
): Promise<Result> {
  let priorityLock: PriorityLock | undefined;
  let last: Transaction | undefined;
  const begin: Store['begin'] = (options) =>
    (last = store.begin({ ...options, priorityLock, signal: options?.signal ?? signal }));
  try {
    for (let number = 1; ; number++) {
      check?.();
      const refreshing = store.refresh(number === 1 ? { sinceMs } : {});
      if (refreshing !== undefined) await refreshing;
      try {
        return await attempt(begin, number);
      } catch (error) {
        last?.rollback();
        if (!hasCode(error, 'WRITE_CONFLICT') || number >= attemptsMax || last === undefined)
          throw error;
        priorityLock = await store.acquirePriority(last, priorityLock, signal);
      }
    }
  } finally {
    priorityLock?.end();
  }
}

/** The result of a transaction, and its commit timestamp. */
export interface CommittedRun<Result> {
  readonly result: Result;
  readonly timestamp: Timestamp;
}

/**
 * Runs `work` in a transaction and commits it, retrying on WRITE_CONFLICT. `work` must therefore have no
 * side effects outside the transaction. `check` is also called before each commit. Any error rolls back.
 * @example
 * const { timestamp } = await runTransaction(store, {}, (t) => t.insert(books, document));
 */
export function runTransaction<Result>(
  store: TransactionSource,
  { attemptsMax, check, signal, sinceMs, ...options }: RunOptions,
  work: (transaction: Transaction) => Promise<Result>,
): Promise<CommittedRun<Result>> {
  return retryOnConflict(store, { attemptsMax, check, signal, sinceMs }, async (begin) => {
    const transaction = begin(options);
    const result = await work(transaction);
    check?.();
    return { result, timestamp: await transaction.commit() };
  });
}
