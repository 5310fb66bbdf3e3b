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

const attemptsMax = 8;
const interruptions = [
  'WRITE_CONFLICT',
  'NO_LEADER',
  'UNKNOWN_OUTCOME',
  'SNAPSHOT_TOO_OLD',
  'CHANGES_TRIMMED',
] as const;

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

/** An attempt of a schema change that has a transaction to itself. It reports that transaction's schema to `onBegin`. */
type Attempt<Result> = (
  isOnline: boolean,
  onBegin: (schema: TransactionSchema) => void,
) => Promise<Result>;

/**
 * Repeats a schema change whose online rewrite a change of leader or of its table has interrupted. If the change log has not
 * reached back far enough, the next attempt makes the writers wait.
 *
 * @param isShort Whether an attempt that has failed without staging data should be repeated too.
 */
export function repeatInterrupted<Result>(
  env: Env,
  attempt: Attempt<Result>,
  isShort: (error: unknown) => boolean = () => false,
): Promise<Result> {
  let last: TransactionSchema | undefined;
  let isOnline = true;
  let hasCopied = false;
  const isTransient = (error: unknown): boolean => {
    const hasStaged = last?.hasStaged === true;
    if (hasStaged) hasCopied = last!.mayStartAgain;
    if (!hasCopied) return !hasStaged && isShort(error);
    if (hasCode(error, 'CHANGES_TRIMMED')) isOnline = false;
    return hasCode(error, ...interruptions);
  };
  return retry(
    { attemptsMax, isTransient, pause: (_, count) => backOff(env, count, { base: 10, max: 250 }) },
    () => {
      last = undefined;
      return attempt(isOnline, (schema) => (last = schema));
    },
  );
}

/** Runs one statement in a transaction of its own. It is repeated after a conflict, unless it has made writers wait for long work. */
export function runSchemaChange<Result>(
  source: SchemaSource,
  wait: SchemaWait,
  change: (schema: TransactionSchema, transaction: Transaction) => Promise<Result>,
): Promise<Result> {
  const attempt: Attempt<Result> = (isOnline, onBegin) =>
    inSchemaTransaction(source, wait, (statement, transaction) =>
      statement((schema) => {
        onBegin(schema);
        const run = (): Promise<Result> => change(schema, transaction);
        return isOnline ? schema.online(run) : run();
      }),
    );
  return repeatInterrupted(source.env, attempt, (error) => hasCode(error, 'WRITE_CONFLICT'));
}
