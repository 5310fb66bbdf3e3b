import { merge, type Value } from '@themisdb/base';
import { parseJson, stringifyJson, themisError } from '@themisdb/protocol';
import { formatTimestamp, type TransactionOptions } from '@themisdb/storage';
import { replayed, type Session, type Written } from '../session/session.ts';
import type { OpenTransaction } from '../session/open-transactions.ts';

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

/**
 * Opens a transaction that the caller's later requests join by its id.
 *
 * @throws TOO_MANY_REQUESTS if too many transactions are open.
 */
export async function beginTransaction(
  { database, caller }: Session,
  { idleMs = Infinity, retryOf, ...options }: BeginOptions,
): Promise<OpenTransaction> {
  database.mustBeOpen();
  const { transactions, limits } = database;
  const restMs = Math.min(idleMs, limits.transactionIdleMs);
  const demanded = merge(caller.consistency, options);
  if (retryOf === undefined) return transactions.begin(caller, demanded, restMs);
  return transactions.beginRetry(caller, retryOf, demanded, restMs);
}

/**
 * Commits an open transaction. `makeResult` builds the result, which must be JSON. If the transaction wrote
 * anything, the result is stored under the caller's idempotency key, and a retry with that key gets the
 * outcome of the original request.
 *
 * @throws TRANSACTION_NOT_FOUND, TRANSACTION_ENDED or WRITE_CONFLICT.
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
      // If the transaction is still open, skip looking up the idempotency record, which would query
      // every shard. The transaction cannot have stored a record yet, and its commit checks the key
      // anyway.
      if (!database.transactions.isUncommitted(id)) await key?.find();
      caller.checkDeadline();
      const ended = key === undefined ? undefined : endedWithoutEffect(session, id);
      const open =
        ended ??
        (await database.transactions.commit(caller, id, (transaction, entry) => {
          // Store no idempotency record for a read-only transaction. The record would turn it into a
          // writing transaction, which needs the leader and can conflict.
          if (key === undefined || !entry.hasEffects) return session.commit(transaction);
          const rev = formatTimestamp(transaction.provisionalVersion);
          const text = stringifyJson(makeResult(entry, rev) as Value);
          return session.commit(transaction, { key, text, quotes: 'nothing' });
        }));
      const commit = open.commitTimestamp!;
      const isLeadershipConfirmed = open.hasEffects;
      const value = makeResult(open, formatTimestamp(commit));
      return { value, commit, isLeadershipConfirmed, isReplayed: ended !== undefined };
    },
    ({ text, commit }) => replayed(parseJson(text) as Result, commit),
  );
}

/**
 * Handles a repeated commit request for a transaction that left no idempotency record, because it either
 * wrote nothing or ended in WRITE_CONFLICT. The original outcome is reported again.
 */
function endedWithoutEffect(session: Session, id: string): OpenTransaction | undefined {
  const open = findTransaction(session, id);
  if (open.hasConflicted) {
    throw themisError('WRITE_CONFLICT', {
      message: `transaction ${id} was not committed because of a conflict; run it again`,
    });
  }
  return open.state === 'committed' && !open.hasEffects ? open : undefined;
}

/** Rolls back an open transaction. Doing so twice is not an error. @throws TRANSACTION_NOT_FOUND */
export function rollbackTransaction(
  { database, caller }: Session,
  id: string,
): Promise<OpenTransaction> {
  return database.transactions.rollback(caller, id);
}

/** Finds an open or recently ended transaction. @throws TRANSACTION_NOT_FOUND */
export function findTransaction({ database, caller }: Session, id: string): OpenTransaction {
  return database.transactions.find(id, caller);
}
