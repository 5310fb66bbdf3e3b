/** The SQL of the HTTP and embedded APIs: a session for each request, or for each transaction that a client has begun. */
import { andThen, backOff, hasCode, isThemisError } from '@themisdb/base';
import {
  Collections,
  embeddedCaller,
  needsSql,
  refuseIdempotencyKey,
  refuseTransaction,
  replayed,
  Session,
  storedResponseIn,
  unrestricted,
  withoutAuthorization,
  type CollectionChange,
  type SqlRunner,
  type Written,
} from '@themisdb/database';
import { parseTableName, parseJson, themisError, type SqlResponse } from '@themisdb/protocol';
import { sqlError, sqlstateOf, unsupported, type ParsedStatement } from '@themisdb/sql';
import { type CollectionInfo, collectionNameOf, sqlSchemaOf } from '@themisdb/catalog';
import { schemaChangeOf } from '../ddl/run-ddl.ts';
import type { SqlEngine } from './engine.ts';
import { discardTemporary, type TemporarySchema } from './temporary-objects.ts';
import type { ResultSink } from '../statement/run-statement.ts';
import { alterStatements } from '../ddl/alter-statements.ts';
import { boundaryOf, runScript, statementsOf } from './json-script.ts';
import { withSqlFacts } from './json-values.ts';
import { RequestCommits } from './request-commits.ts';
import { RequestSession, settingsOf, type SqlRequest } from './request-session.ts';
import { TransactionSession } from './transaction-session.ts';

/** A request is run this often if its transaction block ends in a deadlock or a serialization failure. */
const attemptsMax = 20;
const backOffMs = { base: 1, max: 250 };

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
export function runJsonStatement(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  const run = given.isInClientTransaction
    ? inTransaction
    : given.joined === undefined
      ? inOwnTransactions
      : inOperation;
  return run(engine, given, request).catch((error: unknown) => replayOrThrow(error, request));
}

function replayOrThrow(error: unknown, request: SqlRequest): Written<SqlResponse> {
  const stored = storedResponseIn(error);
  if (stored === undefined) throw withSqlFacts(error, request.text);
  if (request.stream !== undefined)
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message:
        'this Idempotency-Key was used before with a request for JSON; accept application/json to get its response',
      details: { header: 'Idempotency-Key' },
    });
  return replayed(parseJson(stored.text) as unknown as SqlResponse, stored.commit);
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
  const renamed =
    change.name === undefined || change.name === name
      ? undefined
      : nameInSchemaOf(table, change.name);
  const { name: _name, ...others } = change;
  const wanted = renamed === undefined ? others : { ...others, name: renamed };
  const text = alterStatements(collections.get(name), wanted, given.catalog).join(';');
  const own = new RequestSession(engine, given.caller, { text }, []);
  await own
    .serve(given.caller, undefined, () => own.session.query(text, noResults))
    .finally(() => own.close());
  return collections.get(
    renamed === undefined ? name : collectionNameOf(renamed, sqlSchemaOf(table)),
  );
}

/** The new name of a table may begin with its schema, as its present name is shown. */
function nameInSchemaOf(table: CollectionInfo, shown: string): string {
  const { schema, name } = parseTableName(shown);
  return schema === sqlSchemaOf(table) ? name : shown;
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
  return uncommitted(value);
}

/** Runs the query of a live subscription, in the transaction that watches its reads. */
async function inOperation(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  return await given.read(async (transaction) => {
    const own = new RequestSession(engine, given.caller, request, settingsOf(request));
    own.session.block.borrow(withoutAuthorization(transaction), { type: 'operation' });
    return uncommitted(await serve(own, given, request).finally(() => own.close()));
  });
}

function uncommitted(value: SqlResponse): Written<SqlResponse> {
  return { value, commit: undefined, isLeadershipConfirmed: false, isReplayed: false };
}

/** Runs the request as a new connection would. Where its client would have to try again, this function does. */
async function inOwnTransactions(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  for (let attempt = 1; ; attempt++) {
    const commits = new RequestCommits(given);
    const own = RequestSession.acquire(engine, given.caller, request, commits);
    try {
      const value = await serve(own, given, request);
      const storing = commits.end(value);
      if (storing !== undefined) await storing;
      // After any effect, a change of leader must not make the request run again.
      const { lastCommit: commit, hasEffects: isLeadershipConfirmed } = commits;
      return { value, commit, isLeadershipConfirmed, isReplayed: false };
    } catch (error) {
      const hasLeftTraces = commits.hasEffects || own.isAudited || request.stream !== undefined;
      const mayRepeat = commits.hasTakenLocks && !hasLeftTraces;
      if (!mayRepeat || !isLostRace(error) || attempt === attemptsMax) throw error;
    } finally {
      own.release();
      commits.close();
      const releasing = own.session.awaitReleases();
      if (releasing !== undefined) await releasing;
    }
    await given.caller.wait(backOff(given.database.env, attempt, backOffMs));
  }
}

function isLostRace(error: unknown): boolean {
  return (
    hasCode(error, 'WRITE_CONFLICT') || (isThemisError(error) && sqlstateOf(error) === '40P01')
  );
}

function serve(
  own: RequestSession,
  { caller }: Session,
  request: SqlRequest,
): Promise<SqlResponse> {
  return own.serve(caller, request, () =>
    andThen(statementsOf(own.session, request), (all) => {
      mustBeSelfContained(all);
      return runScript(own, all, request);
    }),
  );
}

const isForSession = ({ tree }: ParsedStatement): boolean =>
  sessionCommands.test(Object.keys(tree)[0]!);
const isSetting = ({ tree }: ParsedStatement): boolean => 'VariableSetStmt' in tree;

/** Refuses a request whose author expects its session to last. */
function mustBeSelfContained(all: readonly ParsedStatement[]): void {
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

const valueOf = ({ value }: Written<SqlResponse>): SqlResponse => value;

/** Implements the SQL of the embedded API and of live queries. */
export function embeddedSql(engine: SqlEngine): SqlRunner {
  return {
    run: (session, text, params, options) =>
      runJsonStatement(engine, session, { text, params, ...options }).then(valueOf),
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
