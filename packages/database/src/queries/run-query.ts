import { merge, replaceText, type Value } from '@themisdb/base';
import { isBatchedInTransaction, type QueryRequest, type QueryRun } from '@themisdb/query';
import {
  formatTimestamp,
  runTransaction,
  type Timestamp,
  type Transaction,
} from '@themisdb/storage';
import type { Explanation } from '@themisdb/planner';
import type { IdempotentWrite } from '../idempotency/idempotency.ts';
import { refuseIdempotencyKey, type Session, type Written } from '../session/session.ts';
import { holderOf } from '../access/principal.ts';

/**
 * Converts the results of a query into the form the caller wants. `begin` and `whole` take ownership of
 * the run and close it.
 */
export interface ResultFormat<Result> {
  /** Starts the response. Further rows may follow through a cursor or a stream. */
  begin(run: QueryRun): Promise<Result>;
  /**
   * Serializes all rows. Used inside a transaction, where cursors are unavailable, and with an
   * idempotency key, which stores the whole response. Provisional versions in the text are replaced
   * after the commit.
   */
  whole(run: QueryRun): Promise<string>;
  /** Converts a text produced by `whole` back into a result. */
  read(text: string): Result;
}

export type SessionQuery = Omit<
  QueryRequest,
  'namespace' | 'user' | 'holder' | 'transaction' | 'signal' | 'authorize' | 'visibleCatalog'
>;

/** Completes a query with the identity, permissions and deadline of the caller. */
export function requestOf(session: Session, query: SessionQuery): QueryRequest {
  const { caller, namespace } = session;
  const { authorize, visibleCatalog: see, caller: acting } = session.acting;
  const { principal } = acting;
  const { consistency } = caller;
  // An SQL session passes on the cancellation of its request, and adds `statement_timeout`.
  const signal = acting.cancellation ?? acting.signal;
  const user = 'name' in principal ? principal.name : null;
  return merge(query, {
    namespace,
    user,
    holder: holderOf(principal),
    consistency,
    signal,
    authorize,
    visibleCatalog: see,
  });
}

/** Plans a query with the role and the schema of the caller's open transaction, if there is one. */
export function explainQuery(session: Session, query: SessionQuery): Promise<Explanation> {
  const plan = (transaction?: Transaction): Promise<Explanation> =>
    session.database.queries.plan(merge(requestOf(session, query), { transaction }));
  return session.isInClientTransaction ? session.read(plan) : plan();
}

/** Yields the rows of an AQL query that runs in the transaction which the session has joined. */
export async function* joinedBatches(
  session: Session,
  query: SessionQuery,
  { hasSqlComparisons }: Pick<QueryRequest, 'hasSqlComparisons'> = {},
): AsyncGenerator<Value[]> {
  const run = await session.database.queries.start(
    merge(requestOf(session, query), { transaction: session.joined, hasSqlComparisons }),
  );
  try {
    for (let batch = await run.next(); batch !== undefined; batch = await run.next()) yield batch;
  } finally {
    await run.close();
  }
}

/**
 * Runs an AQL query in the caller's open transaction, or else in a new one. If the query modifies data,
 * its response is stored under the caller's idempotency key.
 */
export async function runQuery<Result>(
  session: Session,
  query: SessionQuery,
  form: ResultFormat<Result>,
): Promise<Written<Result>> {
  const { database, caller, joined } = session;

  if (joined !== undefined || caller.transactionId !== undefined) {
    refuseIdempotencyKey(caller);
    return session.read(async (transaction) => {
      const text = await form.whole(
        await database.queries.execute(merge(requestOf(session, query), { transaction })),
      );
      return {
        value: form.read(text),
        commit: undefined,
        isLeadershipConfirmed: false,
        isReplayed: false,
      };
    });
  }
  const request = requestOf(session, query);
  const reading = database.queries.preparse(request);
  if (reading !== undefined) await reading;
  const modifies = database.queries.modifies(request.text);
  if (modifies && caller.idempotency !== undefined && session.mayWrite) {
    return database.idempotency.once(
      caller,
      (key) =>
        runIdempotent(session, request, form, key!).catch((error: unknown) => {
          if (!isBatchedInTransaction(error)) throw error;
          return runIdempotentBatches(session, request, form, key!);
        }),
      ({ text, commit }) => {
        return { value: form.read(text), commit, isLeadershipConfirmed: true, isReplayed: true };
      },
    );
  }
  if (modifies) caller.checkDeadline();
  const run = await database.queries.execute(request);
  const commit = run.commitTimestamp;
  const isLeadershipConfirmed = commit !== undefined && run.stats.writesExecuted > 0;
  return { value: await form.begin(run), commit, isLeadershipConfirmed, isReplayed: false };
}

/**
 * Runs the query and stores its response in the same transaction, so all rows are computed before the
 * commit.
 */
async function runIdempotent<Result>(
  session: Session,
  request: QueryRequest,
  form: ResultFormat<Result>,
  key: IdempotentWrite,
): Promise<Written<Result>> {
  const { database } = session;

  const options = { ...session.retryOptions, isolation: request.options?.isolation };
  const { result, timestamp } = await runTransaction(session, options, async (transaction) => {
    await key.check(transaction);
    const text = await form.whole(await database.queries.execute(merge(request, { transaction })));
    key.putRecord(transaction, text);
    return { text, provisional: formatTimestamp(transaction.provisionalVersion) };
  });
  const text = replaceText(result.text, result.provisional, formatTimestamp(timestamp));
  return {
    value: form.read(text),
    commit: timestamp,
    isLeadershipConfirmed: true,
    isReplayed: false,
  };
}

/** Runs a query with `commitEvery`. */
async function runIdempotentBatches<Result>(
  session: Session,
  request: QueryRequest,
  form: ResultFormat<Result>,
  key: IdempotentWrite,
): Promise<Written<Result>> {
  let run!: QueryRun;
  const { text, commit } = await runAtMostOnce(session, key, async () => {
    run = await session.database.queries.execute(request);
    return await form.whole(run);
  });
  return {
    value: form.read(text),
    commit: commit ?? run.commitTimestamp,
    isLeadershipConfirmed: true,
    isReplayed: false,
  };
}

/**
 * Runs work that can commit several times, and returns its response. No single transaction holds its writes, so one
 * record marks its start, and another stores the response afterwards.
 */
export async function runAtMostOnce(
  session: Session,
  key: IdempotentWrite,
  work: () => Promise<string>,
): Promise<{ readonly text: string; readonly commit: Timestamp | undefined }> {
  await runTransaction(session, session.retryOptions, (transaction) =>
    key.markStarted(transaction),
  );
  const text = await work();
  // The writes are complete even if their response cannot be stored. A retry then gets QUERY_INCOMPLETE.
  const stored = await runTransaction(session, {}, async (transaction) => {
    await key.check(transaction);
    key.putRecord(transaction, text);
  }).catch(() => undefined);
  return { text, commit: stored?.timestamp };
}
