/** The SQL of the HTTP and embedded APIs: a session for each request, or for each transaction that a client has begun. */
import { isThemisError, ThemisError, type Awaitable, type Value } from '@themisdb/base';
import {
  Collections,
  embeddedCaller,
  needsSql,
  refuseIdempotencyKey,
  refuseTransaction,
  runAtMostOnce,
  Session,
  unrestricted,
  type CollectionChange,
  type SqlRunner,
  type Written,
} from '@themisdb/database';
import { parseJson, stringifyJson, type SqlResponse } from '@themisdb/protocol';
import { notReadOnly } from '@themisdb/query';
import { sqlError, unsupported, type ParsedStatement } from '@themisdb/sql';
import { type CollectionInfo, collectionNameOf, sqlSchemaOf } from '@themisdb/catalog';
import type { Transaction } from '@themisdb/storage';
import { schemaChangeOf } from '../ddl/run-ddl.ts';
import { needsOwnTransaction } from '../routines/execution.ts';
import { Portal, type SessionStatement } from '../statement/portal.ts';
import type { SqlEngine } from './engine.ts';
import { discardTemporary, type TemporarySchema } from './temporary-objects.ts';
import type { ResultSink } from './delivery.ts';
import { alterStatements } from '../ddl/alter-statements.ts';
import { boundaryOf, mustBeStreamable, runScript, statementsOf } from './json-script.ts';
import { execute, paramsOf, withSqlFacts } from './json-values.ts';
import { RequestSession, settingsOf, type SqlRequest } from './request-session.ts';
import { TransactionSession } from './transaction-session.ts';

/** Whether a statement changes the schema. `runJsonStatement` must run it on the leader of shard 1. */
export function isSchemaChange({ tree }: ParsedStatement): boolean {
  return schemaChangeOf(tree) !== undefined;
}

/** These commands have no effect beyond their session. */
const sessionCommands =
  /^(Transaction|ConstraintsSet|VariableSet|Discard|Prepare|Execute|Deallocate|DeclareCursor|Fetch|ClosePortal)Stmt$/;

/**
 * Runs a statement or a script in the caller's open transaction, or else in a new one. The response of a write is
 * stored under the caller's idempotency key.
 */
export async function runJsonStatement(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  try {
    return await (given.isInClientTransaction ? inTransaction : inOwnSession)(
      engine,
      given,
      request,
    );
  } catch (error) {
    throw withSqlFacts(error, request.text);
  }
}

/** Like `Collections.alter`, but also for a table that SQL has defined. */
export async function alterCollection(
  engine: SqlEngine,
  given: Session,
  name: string,
  change: CollectionChange,
): Promise<CollectionInfo> {
  const collections = new Collections(given);
  const table = given.catalog.find(given.namespace, name);
  if (table === undefined || !needsSql(table, change)) return await collections.alter(name, change);
  refuseTransaction(given);
  const text = alterStatements(collections.get(name), change, given.catalog).join(';');
  const own = new RequestSession(engine, given.caller, { text }, []);
  await own
    .serve(given.caller, undefined, () => own.session.query(text, noResults))
    .finally(() => own.close());
  const isRenamed = (change.name ?? name) !== name;
  return collections.get(isRenamed ? collectionNameOf(change.name!, sqlSchemaOf(table)) : name);
}

const noResults: ResultSink = { rows() {}, complete() {} };

async function inTransaction(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  refuseIdempotencyKey(given.caller);
  const value = await given.inTurn(async (transaction, client) => {
    client.sql ??= new TransactionSession(engine, transaction, client, request);
    return await (client.sql as TransactionSession).runSql(given.caller, request);
  });
  return { value, commit: undefined, isLeadershipConfirmed: false, isReplayed: false };
}

async function inOwnSession(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  const own = new RequestSession(engine, given.caller, request, settingsOf(request));
  try {
    return await own.serve(given.caller, request, async () => {
      const all = await statementsOf(own.session, request);
      mustBeSelfContained(all);
      return await (all.length === 1
        ? runStatement(own, given, all[0]!, request)
        : runScriptOnce(own, given, all, request));
    });
  } finally {
    own.close();
  }
}

/** Refuses a request whose author expects its session to last. */
function mustBeSelfContained(all: readonly ParsedStatement[]): void {
  const isForSession = ({ tree }: ParsedStatement): boolean =>
    sessionCommands.test(Object.keys(tree)[0]!);
  const isSetting = ({ tree }: ParsedStatement): boolean => 'VariableSetStmt' in tree;
  if (all.every(all.length === 1 ? isForSession : isSetting))
    throw unsupported(
      'a session command on its own',
      'The session ends with the request. Run the command in a transaction of this API, or in one script with the statements that need it.',
    );
  const last = all.findLast(boundaryOf);
  if (last !== undefined && boundaryOf(last) === 'begin')
    throw sqlError('25001', 'the script begins a transaction that it does not end', {
      location: last.offset,
      hint: 'Add COMMIT or ROLLBACK. No statement has run.',
    });
}

/** A script can commit several times, so a change of leader must not make it run again. */
function runScriptOnce(
  own: RequestSession,
  given: Session,
  all: readonly ParsedStatement[],
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  const run = (): Promise<SqlResponse> => runScript(own, all, request);
  const done = { isLeadershipConfirmed: true, isReplayed: false };
  return given.database.idempotency.once<Written<SqlResponse>>(
    given.caller,
    async (key) => {
      if (key === undefined || !given.mayWrite)
        return { ...done, value: await run(), commit: undefined };
      const { text, commit } = await runAtMostOnce(given, key, async () =>
        stringifyJson(await run().catch(failForGood)),
      );
      return { ...done, value: responseOf(text), commit };
    },
    ({ text, commit }) => ({ ...done, value: responseOf(text), commit, isReplayed: true }),
  );
}

/** A script has used up its idempotency key, so a repetition could only hide its error. */
function failForGood(error: unknown): never {
  if (!isThemisError(error)) throw error;
  const { code, kind, message, details } = error;
  throw new ThemisError({
    code,
    kind,
    message,
    details: { committed: 0, ...details },
    retryable: false,
    cause: error,
  });
}

const responseOf = (text: string): SqlResponse => parseJson(text) as unknown as SqlResponse;

async function runStatement(
  { session, notices }: RequestSession,
  given: Session,
  parsed: ParsedStatement,
  { text, params: values = [], stream, onRows, liveRowsMax, notation }: SqlRequest,
): Promise<Written<SqlResponse>> {
  const { caller } = given;
  const isJoined = given.joined !== undefined;
  const within = async <Result>(
    transaction: Transaction,
    work: () => Awaitable<Result>,
  ): Promise<Result> => {
    session.block.joined = transaction;
    return await work();
  };
  const read = <Result>(work: () => Awaitable<Result>): Awaitable<Result> =>
    isJoined ? given.read((transaction) => within(transaction, work)) : work();
  let statement: SessionStatement;
  let params: Value[];
  try {
    statement = await read(() => session.prepareAdHoc(text, [parsed], 0));
    params = paramsOf(statement.prepared, values, session.context, liveRowsMax !== undefined);
  } catch (error) {
    if (isJoined || stream || caller.idempotency === undefined) throw error;
    // The schema may have changed since an earlier request with this key. If there was one, its response is replayed.
    return await given.write<SqlResponse>(() => Promise.reject(error as Error));
  }
  const run = async (): Promise<SqlResponse> => ({
    ...(await execute(session, new Portal(statement, params), {
      stream,
      liveRowsMax,
      notation,
      onRows: kind === 'read' ? onRows : undefined,
    })),
    notices,
  });
  const { kind } = statement.prepared;
  if (liveRowsMax !== undefined && kind !== 'read') throw notReadOnly();
  if (stream) mustBeStreamable(statement.prepared);
  const runAlone = async (): Promise<Written<SqlResponse>> => {
    const value = await read(run);
    await session.finish();
    // A schema change has committed, so a change of leader must not make the request run again.
    return {
      value,
      commit: undefined,
      isLeadershipConfirmed: kind === 'ddl' || kind === 'call',
      isReplayed: false,
    };
  };
  if (kind !== 'write' && (kind !== 'call' || stream)) return await runAlone();
  const writing = given.write(async (transaction) => {
    const response = await within(transaction, run);
    return () => response;
  });
  return await writing.catch((error: unknown) => {
    if (isJoined || !needsOwnTransaction(error)) throw error;
    // Stored code that changes the schema or commits runs as on a connection. The first attempt has left nothing.
    session.block.joined = undefined;
    session.fail();
    return runAlone();
  });
}

/** Implements the SQL of the embedded API and of live queries. */
export function embeddedSql(engine: SqlEngine): SqlRunner {
  return {
    run: async (session, text, params, liveRowsMax) =>
      (await runJsonStatement(engine, session, { text, params, liveRowsMax })).value,
    alter: (session, name, change) => alterCollection(engine, session, name, change),
  };
}

/** Drops the temporary schema of a session that has ended. */
export async function dropTemporarySchema(
  engine: SqlEngine,
  { namespace, schema }: TemporarySchema,
): Promise<void> {
  const session = new Session(engine.database, embeddedCaller(namespace, unrestricted));
  await runJsonStatement(engine, session, { text: discardTemporary, temporarySchema: schema });
}
