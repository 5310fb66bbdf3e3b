import {
  backOff,
  hasCode,
  isThemisError,
  retry,
  throwIfAborted,
  toHex,
  type Env,
} from '@themisdb/base';
import type { LockWait, TransactionSchema } from './locks.ts';
import type { Store } from './store.ts';
import type { Transaction } from './transaction.ts';

interface SchemaSource {
  readonly store: Store;
  readonly env: Env;
}

type SchemaWait = LockWait & { readonly namespace?: string; readonly isReplay?: boolean };

const attemptsMax = 5;

/** Runs one statement, which is repeated if the catalog changes while it waits for a lock. */
type RunStatement = <Result>(
  work: (schema: TransactionSchema) => Promise<Result>,
) => Promise<Result>;

/** Runs schema changes in a transaction of their own, as an SQL session does, and commits it. */
export async function inSchemaTransaction<Result>(
  { store, env }: SchemaSource,
  { namespace, isReplay, ...wait }: SchemaWait,
  work: (statement: RunStatement, transaction: Transaction) => Promise<Result>,
): Promise<Result> {
  const lockSession = `schema-${toHex(env.random.bytes(8))}`;
  const transaction = store.begin({
    isolation: 'read committed',
    lockSession,
    namespace,
    isReplay,
  });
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

/**
 * Runs one statement in a transaction of its own. It is repeated after a conflict, as in a change of leader, unless it
 * has staged data: such work can be long, and its job may have been cancelled.
 */
export function runSchemaChange<Result>(
  source: SchemaSource,
  wait: SchemaWait,
  change: (schema: TransactionSchema, transaction: Transaction) => Promise<Result>,
): Promise<Result> {
  let last: TransactionSchema | undefined;
  return retry(
    {
      attemptsMax,
      isTransient: (error) => hasCode(error, 'WRITE_CONFLICT') && last?.hasStaged !== true,
      pause: (_, attempt) => backOff(source.env, attempt, { base: 10, max: 250 }),
    },
    () =>
      inSchemaTransaction(source, wait, (statement, transaction) =>
        statement((schema) => change((last = schema), transaction)),
      ),
  );
}
