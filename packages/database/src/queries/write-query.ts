import { andThen, merge, type Awaitable } from '@themisdb/base';
import type { QueryRequest, QueryRun } from '@themisdb/query';
import type { Transaction } from '@themisdb/storage';
import type { AutocommitOptions, ResultForRev, Session, Written } from '../session/session.ts';

/**
 * Runs a modifying AQL query in a transaction of its own, and commits it.
 *
 * @param respond Called for each attempt that has made its writes. The rows that it leaves unread get their final revisions.
 */
export function writeQuery<Result>(
  session: Session,
  request: QueryRequest,
  respond: (run: QueryRun, transaction: Transaction) => Awaitable<ResultForRev<Result>>,
  options?: Omit<AutocommitOptions<Result>, 'query'>,
): Promise<Written<Result>> {
  const { queries } = session.database;
  const write = queries.beginWrite({ signal: request.signal });
  const attempt = (transaction: Transaction): Awaitable<ResultForRev<Result>> =>
    andThen(queries.start(merge(request, { transaction, write })), (run) =>
      respond(run, transaction),
    );
  const transaction = merge(options?.transaction, { isolation: request.options?.isolation });
  return session.autocommit(attempt, merge(options, { query: write, transaction }));
}
