import { hasCode, isThemisError, merge, type Awaitable, type RetryPolicy } from '@themisdb/base';
import { retryReasonOf } from '@themisdb/protocol';
import { revealsState } from './errors.ts';
import type { Store } from './store.ts';
import type {
  PriorityLock,
  Timestamp,
  Transaction,
  OptimisticTransactionOptions,
} from './transaction.ts';

export interface RetryOptions {
  /**
   * The total number of attempts. Default 20. Retries have priority, so more than three are rarely
   * needed.
   */
  readonly attemptsMax?: number | undefined;
  /** Whether to fail instead of waiting for a lock or a migration, as background work must. See `lockInTheWay`. */
  readonly noWait?: boolean | undefined;
  readonly onLockWait?: OptimisticTransactionOptions['onLockWait'];
  /** Called before each attempt. Throws to stop, for example after a deadline. */
  readonly check?: (() => void) | undefined;
  /** Returns a signal that aborts waiting for other transactions. Called only if there is a wait. */
  readonly signal?: (() => AbortSignal | undefined) | undefined;
}

export type RunOptions = OptimisticTransactionOptions &
  RetryOptions & { readonly priorityLock?: undefined };

/** The part of a store that begins transactions and grants retry priority. */
export interface TransactionSource extends Pick<Store, 'acquirePriority' | 'isDiskThreatened'> {
  begin(options?: OptimisticTransactionOptions): Transaction;
}

export const attemptsMaxDefault = 20;

/** Repeats work after a WRITE_CONFLICT, without the priority that `retryOnConflict` gives to a writer. */
export const afterConflict: RetryPolicy = {
  attemptsMax: attemptsMaxDefault,
  isTransient: (error) => hasCode(error, 'WRITE_CONFLICT'),
};

/**
 * Calls `attempt`, and retries after each WRITE_CONFLICT. Each attempt must start its one transaction
 * with the given `begin`, which gives retries priority over what earlier attempts read and wrote.
 * @throws The last WRITE_CONFLICT once the attempts are exhausted, or any other error immediately.
 */
export async function retryOnConflict<Result>(
  store: TransactionSource,
  { attemptsMax = attemptsMaxDefault, check, signal, noWait, onLockWait }: RetryOptions,
  attempt: (begin: TransactionSource['begin'], number: number) => Awaitable<Result>,
): Promise<Result> {
  let priorityLock: PriorityLock | undefined;
  let last: Transaction | undefined;
  let number = 1;
  const begin: TransactionSource['begin'] = (options) =>
    (last = store.begin(
      merge(options, {
        priorityLock,
        attempt: number,
        onLockWait,
        signal: options?.signal ?? signal,
      }),
    ));
  try {
    for (; ; number++) {
      check?.();
      try {
        return await attempt(begin, number);
      } catch (thrown) {
        const error = last === undefined ? thrown : await validatedError(last, thrown);
        last?.rollback();
        if (!hasCode(error, 'WRITE_CONFLICT') || number >= attemptsMax || last === undefined)
          throw error;
        if (noWait === true && lockInTheWay(error) !== undefined) throw error;
        priorityLock = await store.acquirePriority(last, priorityLock, signal);
      }
    }
  } finally {
    priorityLock?.end();
  }
}

/** Returns the kind of lock that has caused a conflict, if any. */
export function lockInTheWay(error: unknown): 'row' | 'table' | undefined {
  const reason = retryReasonOf(error);
  if (reason === 'row locked') return 'row';
  return reason === 'table locked' || reason === 'migration' ? 'table' : undefined;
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
  options: RunOptions,
  work: (transaction: Transaction) => Awaitable<Result>,
): Promise<CommittedRun<Result>> {
  const { check } = options;
  return retryOnConflict(store, options, async (begin) => {
    const transaction = begin(options);
    const result = await work(transaction);
    check?.();
    return { result, timestamp: await transaction.commit() };
  });
}

/**
 * Returns the error that a failed transaction should report. An error such as ENTITY_NOT_FOUND depends on
 * the reads, so it counts only if they validate; otherwise the validation's error replaces it.
 */
export async function validatedError(transaction: Transaction, error: unknown): Promise<unknown> {
  if (isThemisError(error) && !revealsState(error)) return error;
  try {
    await transaction.validate();
    return error;
  } catch (failure) {
    return failure;
  }
}
