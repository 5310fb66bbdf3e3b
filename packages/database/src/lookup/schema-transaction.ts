import { isThemisError, throwIfAborted, toHex, type Env } from '@themisdb/base';
import type { LockWait, Store, Transaction, TransactionSchema } from '@themisdb/storage';

/** Runs one statement, which is repeated if the catalog changes while it waits for a lock. */
type RunStatement = <Result>(
  work: (schema: TransactionSchema) => Promise<Result>,
) => Promise<Result>;

/** Runs schema changes in a transaction of their own, as an SQL session does, and commits it. */
export async function inSchemaTransaction<Result>(
  { store, env }: { readonly store: Store; readonly env: Env },
  { namespace, ...wait }: LockWait & { readonly namespace?: string },
  work: (statement: RunStatement, transaction: Transaction) => Promise<Result>,
): Promise<Result> {
  const lockSession = `schema-${toHex(env.random.bytes(8))}`;
  const transaction = store.begin({ isolation: 'read committed', lockSession, namespace });
  try {
    const result = await work(
      async (run) => await transaction.locks!.runStatement(() => run(transaction.schema!), wait),
      transaction,
    );
    throwIfAborted(wait.signal);
    await transaction.commit();
    return result;
  } catch (error) {
    transaction.rollback();
    // Writers need not wait for the periodic recovery.
    await store.recoverSchema().catch((failure: unknown) => {
      if (!isThemisError(failure)) throw failure;
    });
    throw error;
  }
}
