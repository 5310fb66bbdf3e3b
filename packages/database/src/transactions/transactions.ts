import type { Value } from '@themisdb/base';
import { parseJson, stringifyJson, themisError } from '@themisdb/protocol';
import { formatTimestamp, type TransactionOptions } from '@themisdb/storage';
import { replayed, type Session, type Written } from '../session.ts';
import type { OpenTransaction } from './open-transactions.ts';

export interface BeginOptions extends Pick<TransactionOptions, 'isolation' | 'readOnly'> {
  /**
   * Idle time after which the transaction is rolled back; capped by the setting
   * limits.transactionIdleMs.
   */
  readonly idleMs?: number | undefined;
  /**
   * Id of an attempt that ended in WRITE_CONFLICT: the new one gets priority over conflicting
   * transactions.
   */
  readonly retryOf?: string | undefined;
}

/** Opens a transaction that later requests of the caller join by its id. TOO_MANY_REQUESTS. */
export async function beginTransaction(
  { database, caller }: Session,
  { idleMs = Infinity, retryOf, ...options }: BeginOptions,
): Promise<OpenTransaction> {
  database.mustBeOpen();
  const { transactions, limits } = database;
  const restMs = Math.min(idleMs, limits.transactionIdleMs);
  await database.store.refresh();
  if (retryOf === undefined) return transactions.begin(caller, options, restMs);
  return transactions.beginAgain(caller, retryOf, options, restMs);
}

/**
 * Commits an open transaction. `makeResult` makes the result, which must be JSON; it is stored under
 * the caller's idempotency key if the transaction wrote. With a key, a repetition gets the outcome of
 * the first request. TRANSACTION_NOT_FOUND, TRANSACTION_ENDED, WRITE_CONFLICT.
 */
export function commitTransaction<Result>(
  session: Session,
  id: string,
  makeResult: (open: OpenTransaction, rev: string) => Result,
): Promise<Written<Result>> {
  const { database, caller } = session;
  return database.idempotency.once(
    caller,
    async (key) => {
      // An open transaction has no answer yet, and its commit checks the key. Looking would ask every shard.
      if (!database.transactions.isUncommitted(id)) await key?.find();
      caller.checkDeadline();
      const ended = key === undefined ? undefined : endedWithoutEffect(session, id);
      const open =
        ended ??
        (await database.transactions.commit(caller, id, (transaction, entry) => {
          // A stored answer would make a reader a writer, which needs the leader and can conflict.
          if (transaction.writes === 0) return;
          const rev = formatTimestamp(transaction.provisionalVersion);
          key?.remember(transaction, stringifyJson(makeResult(entry, rev) as Value));
        }));
      const commit = open.commitTimestamp!;
      const isProven = open.transaction.writes > 0;
      const value = makeResult(open, formatTimestamp(commit));
      return { value, commit, isProven, isReplayed: ended !== undefined };
    },
    ({ text, commit }) => replayed(parseJson(text) as Result, commit),
  );
}

/** Repeats the outcomes that leave no stored answer: a commit without writes, and WRITE_CONFLICT. */
function endedWithoutEffect(session: Session, id: string): OpenTransaction | undefined {
  const open = findTransaction(session, id);
  if (open.hasConflicted) {
    throw themisError('WRITE_CONFLICT', {
      message: `transaction ${id} was not committed because of a conflict; run it again`,
    });
  }
  return open.state === 'committed' && open.transaction.writes === 0 ? open : undefined;
}

/** Rolls back an open transaction; doing so twice is not an error. TRANSACTION_NOT_FOUND. */
export function rollbackTransaction(
  { database, caller }: Session,
  id: string,
): Promise<OpenTransaction> {
  return database.transactions.rollback(caller, id);
}

/** An open transaction, or one that ended recently. TRANSACTION_NOT_FOUND. */
export function findTransaction({ database, caller }: Session, id: string): OpenTransaction {
  return database.transactions.find(id, caller);
}
