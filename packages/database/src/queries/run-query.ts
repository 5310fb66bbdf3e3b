import { limitsOf } from '@themisdb/catalog';
import { merge, type Awaitable, type Value } from '@themisdb/base';
import type { QueryRequest, QueryRun } from '@themisdb/query';
import { formatTimestamp, type Transaction } from '@themisdb/storage';
import type { Explanation } from '@themisdb/planner';
import type { IdempotentWrite } from '../idempotency/idempotency.ts';
import { refuseIdempotencyKey, replayed, type Session, type Written } from '../session/session.ts';
import { holderOf } from '../access/principal.ts';
import { writeInBatches } from './batched-write.ts';
import { storedText, textWithRevision, type ResultText } from './result-text.ts';
import { writeQuery } from './write-query.ts';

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
  whole(run: QueryRun): Promise<ResultText>;
  /** Converts a text produced by `whole` back into a result. */
  read(text: ResultText): Awaitable<Result>;
}

export type SessionQuery = Omit<
  QueryRequest,
  | 'namespace'
  | 'user'
  | 'holder'
  | 'runtimeMsMax'
  | 'hasTokenLimits'
  | 'transaction'
  | 'signal'
  | 'authorize'
  | 'visibleCatalog'
>;

/** Completes a query with the identity, permissions and deadline of the caller. */
export function requestOf(session: Session, query: SessionQuery): QueryRequest {
  const { caller, namespace, database } = session;
  const { authorize, visibleCatalog: see, caller: acting } = session.acting;
  const { principal } = acting;
  const { consistency } = caller;
  // An SQL session passes on the cancellation of its request, and adds `statement_timeout`.
  const signal = acting.cancellation ?? acting.signal;
  const user = 'name' in principal ? principal.name : null;
  const tokenLimits = database.tokenLimitsOf(caller);
  // An option of the query replaces the default, as SET does in SQL.
  const hasOwnTimeout =
    caller.hasSession === true ||
    (query.options?.maxRuntimeMs ?? query.options?.maxRuntime) !== undefined;
  const defaultMs = hasOwnTimeout ? undefined : database.defaultTimeoutMs(caller);
  return merge(query, {
    namespace,
    user,
    holder: holderOf(principal),
    owner: caller,
    runtimeMsMax: Math.min(
      tokenLimits?.tokenStatementMs ?? Infinity,
      limitsOf(database.store.catalog(), namespace)?.runtimeMsMax ?? Infinity,
      defaultMs ?? Infinity,
    ),
    hasTokenLimits: tokenLimits !== undefined,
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
        value: await form.read(text),
        commit: undefined,
        isLeadershipConfirmed: false,
        isReplayed: false,
      };
    });
  }
  const request = requestOf(session, query);
  const parsing = database.queries.preparse(request);
  if (parsing !== undefined) await parsing;
  if (
    database.queries.modifies(request.text) &&
    caller.idempotency !== undefined &&
    session.mayWrite
  ) {
    const written = await database.idempotency.once(
      caller,
      (key) => runIdempotent(session, request, form, key!),
      ({ text, commit }) => replayed(text, commit),
    );
    return { ...written, value: await form.read(written.value) };
  }
  const run = await startQuery(session, request);
  const commit = run.commitTimestamp;
  const isLeadershipConfirmed = commit !== undefined && run.stats.writesExecuted > 0;
  return { value: await form.begin(run), commit, isLeadershipConfirmed, isReplayed: false };
}

/** Starts a parsed query outside any transaction. One that modifies data has committed when the promise resolves. */
export function startQuery(session: Session, request: QueryRequest): Promise<QueryRun> {
  const { queries } = session.database;
  return queries.modifies(request.text) ? startWrite(session, request) : queries.execute(request);
}

async function startWrite(session: Session, request: QueryRequest): Promise<QueryRun> {
  const planning = session.database.queries.batchesOf(request);
  const batches = planning instanceof Promise ? await planning : planning;
  if (batches !== undefined) return await writeInBatches(session, request, batches);
  return (await writeQuery(session, request, (run) => () => run)).value;
}

/** Returns the whole response, which is stored with the commit. All rows are therefore computed before it. */
async function runIdempotent(
  session: Session,
  request: QueryRequest,
  form: Pick<ResultFormat<unknown>, 'whole'>,
  key: IdempotentWrite,
): Promise<Written<ResultText>> {
  const planning = session.database.queries.batchesOf(request);
  const batches = planning instanceof Promise ? await planning : planning;
  if (batches === undefined) {
    let text: ResultText = '';
    const respond = async (run: QueryRun, transaction: Transaction) => {
      const provisional = formatTimestamp(transaction.provisionalVersion);
      text = await form.whole(run);
      return (rev: string) => textWithRevision(text, provisional, rev);
    };
    return await writeQuery(session, request, respond, {
      key,
      beforeCommit: () => ({ key, text: storedText(text) }),
    });
  }
  await session.markBegun(key);
  const run = await writeInBatches(session, request, batches);
  const value = await form.whole(run);
  await session.storeLateResponse({ key, text: storedText(value), quotes: 'namespace' });
  return { value, commit: run.commitTimestamp, isLeadershipConfirmed: true, isReplayed: false };
}
