import type { QueryRequest, QueryRun } from '@themisdb/query';
import { formatTimestamp, runTransaction } from '@themisdb/storage';
import type { KeyedWrite } from '../idempotency/idempotency.ts';
import { refuseIdempotencyKey, type Session, type Written } from '../session.ts';

/**
 * Converts the results of a query into the form the caller wants. `begin` and `whole` take ownership of
 * the run and close it.
 */
export interface ResultForm<Result> {
  /** Starts the answer; later results may follow through a cursor or a stream. */
  begin(run: QueryRun): Promise<Result>;
  /**
   * All results as one text. Used inside a transaction, where cursors are not possible, and with an
   * idempotency key, which stores the whole answer. Provisional versions in the text are replaced after
   * the commit.
   */
  whole(run: QueryRun): Promise<string>;
  /** Turns a text made by `whole` back into the result. */
  read(text: string): Result;
}

export type SessionQuery = Omit<
  QueryRequest,
  'namespace' | 'user' | 'transaction' | 'signal' | 'gate' | 'see'
>;

/**
 * Runs a query in the transaction the caller joins, or in one of its own. The answer of a query that
 * modifies data is stored under the caller's idempotency key.
 */
export async function runQuery<Result>(
  session: Session,
  query: SessionQuery,
  form: ResultForm<Result>,
): Promise<Written<Result>> {
  const { database, caller, namespace, joined } = session;
  const { gate, see } = session;
  const { arrivedMs, principal } = caller;
  const signal = caller.cancellation ?? caller.signal;
  const user = 'name' in principal ? principal.name : null;
  const request: QueryRequest = { ...query, namespace, user, arrivedMs, signal, gate, see };
  if (joined !== undefined || caller.transactionId !== undefined) {
    refuseIdempotencyKey(caller);
    return session.read(async (transaction) => {
      const text = await form.whole(await database.queries.execute({ ...request, transaction }));
      return { value: form.read(text), commit: undefined, isProven: false, isReplayed: false };
    });
  }
  const reading = database.queries.read(request);
  if (reading !== undefined) await reading;
  const modifies = database.queries.modifies(request.text);
  if (modifies && caller.idempotency !== undefined) {
    return database.idempotency.once(
      caller,
      (key) => runKeyed(session, request, form, key!),
      ({ text, commit }) => {
        return { value: form.read(text), commit, isProven: true, isReplayed: true };
      },
    );
  }
  if (modifies) caller.checkDeadline();
  const run = await database.queries.execute(request);
  const commit = run.commitTimestamp;
  const isProven = commit !== undefined && run.stats.writesExecuted > 0;
  return { value: await form.begin(run), commit, isProven, isReplayed: false };
}

/**
 * Runs the query and stores its answer in one transaction, so all results must be complete before the
 * commit.
 */
async function runKeyed<Result>(
  session: Session,
  request: QueryRequest,
  form: ResultForm<Result>,
  key: KeyedWrite,
): Promise<Written<Result>> {
  const { database } = session;
  await key.find();
  const options = { ...session.retryOptions, isolation: request.options?.isolation };
  const { result, timestamp } = await runTransaction(session, options, async (transaction) => {
    const text = await form.whole(await database.queries.execute({ ...request, transaction }));
    key.remember(transaction, text);
    return { text, provisional: formatTimestamp(transaction.provisionalVersion) };
  });
  const text = result.text.replaceAll(result.provisional, formatTimestamp(timestamp));
  return { value: form.read(text), commit: timestamp, isProven: true, isReplayed: false };
}
