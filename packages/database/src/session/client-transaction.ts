import type { Awaitable } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { Isolation, SessionSettings, Timestamp, Transaction } from '@themisdb/storage';
import type { Caller } from '../access/caller.ts';
import type { Owner } from '../access/principal.ts';

/** A transaction that a client has begun through the HTTP or the embedded API, and uses in several calls. */
export interface ClientTransaction {
  readonly owner: Owner;
  readonly isolation: Isolation | undefined;
  /** Set by the first SQL statement, or once stored code has changed a setting. All later calls go through it, whatever their language. */
  sql: TransactionSql | undefined;
}

/** The SQL session of a `ClientTransaction`, which has its role, settings and savepoints. Calls must not overlap. */
export interface TransactionSql {
  /** Acts as the current role. */
  readonly caller: Caller;
  /** See `Session.schemaTransaction`. */
  readonly schemaTransaction: Transaction | undefined;
  /** Runs a call that is not SQL as one statement, which may be repeated. Its error does not abort the transaction. */
  run<Result>(
    caller: Caller,
    work: (transaction: Transaction) => Awaitable<Result>,
  ): Promise<Result>;
  /** Does the work that SQL has deferred, and then calls `commit`. */
  commit(caller: Caller, commit: () => Promise<Timestamp>): Promise<Timestamp>;
  /** Called when the transaction has ended, which can be during a call. */
  close(): void;
  /** Waits briefly until other nodes can take the locks that the transaction has given up. */
  awaitReleases(): Promise<void> | undefined;
}

/** Opens the SQL session of a client's transaction, with the settings that its stored code has made so far. */
export type OpenTransactionSql = (
  transaction: Transaction,
  client: ClientTransaction,
  settings: SessionSettings,
) => TransactionSql;

/** The error of the calls that follow a failed SQL statement. */
export function abortedTransaction(): Error {
  return themisError('TRANSACTION_ENDED', {
    message:
      'the transaction was rolled back, because an SQL statement has failed; to continue after an error, use SAVEPOINT and ROLLBACK TO',
    details: { state: 'rolled-back', sqlstate: '25P02' },
  });
}
