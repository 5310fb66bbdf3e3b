/** Runs the statements of a request one after the other in a session, as the simple query protocol does. */
import { isThemisError, type Awaitable } from '@themisdb/base';
import { themisError, type SqlResponse } from '@themisdb/protocol';
import { sqlError, sqlstateOf, type ParsedStatement, type pg } from '@themisdb/sql';
import { hasStoredCode } from '@themisdb/storage';
import { needsLocks } from '../routines/execution.ts';
import { Portal } from '../statement/portal.ts';
import type { PreparedStatement } from '../statement/statement.ts';
import type { AdHocStatement } from '../statement/statement-cache.ts';
import type { SqlEngine } from './engine.ts';
import { execute, paramsOf } from './json-values.ts';
import type { RequestSession, SqlRequest } from './request-session.ts';
import type { SqlSession } from './session.ts';

const boundaries: Partial<Record<pg.TransactionStmtKind, 'begin' | 'end'>> = {
  TRANS_STMT_BEGIN: 'begin',
  TRANS_STMT_START: 'begin',
  TRANS_STMT_COMMIT: 'end',
  TRANS_STMT_ROLLBACK: 'end',
};

/** Whether a transaction block begins or ends with a statement. */
export function boundaryOf({ tree }: ParsedStatement): 'begin' | 'end' | undefined {
  if (!('TransactionStmt' in tree)) return undefined;
  return tree.TransactionStmt.chain === true ? 'begin' : boundaries[tree.TransactionStmt.kind!];
}

/** A text with parameters has no template, and is not searched for literals. */
export function parseRequest(
  { cache }: SqlEngine,
  text: string,
  params: readonly unknown[] = [],
): Awaitable<readonly AdHocStatement[]> {
  return params.length > 0 ? cache.parse(text) : cache.parseAdHoc(text);
}

/** @throws 42601 if there is no statement, or if a script has parameters. */
export async function statementsOf(
  session: SqlSession,
  { text, parsing, params = [], stream, liveRowsMax }: SqlRequest,
): Promise<readonly AdHocStatement[]> {
  const all = await session.parse(text, parsing ?? parseRequest(session.engine, text, params));
  if (all.length === 0) throw sqlError('42601', 'the text contains no statement');
  if (all.length > 1 && (params.length > 0 || (stream ?? liveRowsMax) !== undefined))
    throw sqlError(
      '42601',
      `${params.length > 0 ? 'a text with parameters' : 'a streamed or live query'} must be one statement`,
      {
        location: all[1]!.offset,
        hint: 'Send the statements one by one, in a transaction.',
      },
    );
  return all;
}

export function mustBeStreamable({ kind, columns }: PreparedStatement): void {
  if (kind !== 'write' && columns !== undefined) return;
  throw themisError('NOT_ACCEPTABLE', {
    message:
      'only a query that does not write can be streamed; accept application/json for this statement',
  });
}

/**
 * Returns the result of the last statement, passing over commands such as COMMIT and RESET.
 *
 * @throws QUERY_INCOMPLETE for an error that follows a COMMIT, so that nobody repeats the script.
 */
export async function runScript(
  { session, notices }: RequestSession,
  all: readonly AdHocStatement[],
  request: SqlRequest,
): Promise<SqlResponse> {
  const { text, params = [], stream, notation } = request;
  const slice = session.access.timeSlice();
  let last: Omit<SqlResponse, 'notices'> | undefined;
  let hasResult = false;
  let committed = 0;
  try {
    for (const i of all.keys()) {
      session.timeout.restart();
      if (slice.isOver) await slice.next();
      const statement = await session.prepareAdHoc(text, all, i);
      const { prepared } = statement;
      if (stream) mustBeStreamable(prepared);
      const values = paramsOf(prepared, params, session.context, false);
      const onRows = all.length === 1 && prepared.kind === 'read' ? request.onRows : undefined;
      const { hasWritten } = session.runner;
      const result = await escalating(session, prepared, () =>
        execute(session, new Portal(statement, values), {
          stream,
          onRows,
          notation,
          isLast: all.length === 1,
        }),
      );
      if (hasWritten && result.command_tag === 'COMMIT') committed = i + 1;
      const isResult = !statement.isSessionCommand || prepared.columns !== undefined;
      if (isResult || !hasResult) last = result;
      hasResult ||= isResult;
    }
    await session.finish();
  } catch (error) {
    if (committed === 0 || !isThemisError(error)) throw error;
    throw themisError('QUERY_INCOMPLETE', {
      message: `${error.message}; the script has committed its work up to statement ${committed}`,
      details: { ...error.details, sqlstate: sqlstateOf(error), committed },
      cause: error,
    });
  }
  return { ...last!, notices };
}

/** If stored code turns out to change the schema in an optimistic transaction, its statement is undone and repeated with locks. */
async function escalating<Result>(
  { block, access }: SqlSession,
  { kind }: PreparedStatement,
  run: () => Promise<Result>,
): Promise<Result> {
  if (!block.isBorrowed || block.locks !== undefined) return await run();
  const runsCode =
    kind === 'call' ||
    (kind === 'write' && hasStoredCode(block.transaction!.catalog, access.namespace));
  if (!runsCode) return await run();
  // No identifier is empty.
  block.addSavepoint('');
  try {
    return await run();
  } catch (error) {
    if (!needsLocks(error)) throw error;
    block.rollbackTo('');
    block.escalate();
    return await run();
  } finally {
    if (block.hasBegun) block.release('');
  }
}
