import type { LockMode, LockWait, Transaction, WaitPolicy } from '@themisdb/storage';
import type { KeyText } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';

/** The services of the transaction to which schema changes belong. */
export interface SchemaHost {
  readonly transaction: Transaction;
  readonly state: TransactionState;
  /** The limits of the running statement's waits. */
  wait(): LockWait;
  /** Resolves with false if the transaction already had the lock. */
  lockTable(id: number, policy?: WaitPolicy): Promise<boolean>;
  /** Locks all of the tables within a time, or none. Resolves with the one that was in the way, if any. */
  tryLockTables(
    ids: readonly number[],
    timeoutMs: number,
  ): Promise<{ readonly id: number; readonly error: unknown } | undefined>;
  /** Whether the transaction has any lock on a table. */
  holdsTable(id: number): boolean;
  /** Locks a key on shard 1 until the commit, and returns the grant. */
  lockKey(key: KeyText, mode: LockMode): Promise<number>;
  /** Waits until nobody else holds a key on shard 1. */
  awaitKey(key: KeyText): Promise<void>;
  /** @throws WRITE_CONFLICT if the locks on shard 1 are lost. */
  confirmLocks(): Promise<void>;
  /** Locks the statement's writes so far, and validates its reads. */
  lockAndValidate(): Promise<void>;
  /** Moves to a snapshot that has everything that was staged. */
  refresh(): Promise<void>;
  checkAborted(): void;
}
