/** The SQL of the HTTP and embedded APIs: a session for one statement, with parameters and results as JSON. */
import {
  isArray,
  isObject,
  isThemisError,
  ThemisError,
  throwIfAborted,
  type Abortable,
  type Awaitable,
  type Value,
} from '@themisdb/base';
import {
  Collections,
  embeddedCaller,
  needsSql,
  refuseTransaction,
  rollbackTransaction,
  Session,
  unrestricted,
  type CollectionChange,
  type SqlRunner,
  type Written,
} from '@themisdb/database';
import {
  memoryExhausted,
  type SqlResponse,
  stringifyJson,
  themisError,
  tooManyLiveRows,
} from '@themisdb/protocol';
import { notReadOnly, withoutClock } from '@themisdb/query';
import { valueBytes } from '@themisdb/expression';
import {
  formatType,
  plainDocument,
  sqlError,
  toDocument,
  toSqlError,
  types,
  unsupported,
  type ParsedStatement,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import { type CollectionInfo, collectionNameOf, sqlSchemaOf } from '@themisdb/catalog';
import type { Transaction } from '@themisdb/storage';
import { schemaChangeOf } from '../ddl/run-ddl.ts';
import { needsOwnTransaction } from '../routines/execution.ts';
import { Portal, type SessionStatement } from '../statement/portal.ts';
import type { PreparedStatement } from '../statement/statement.ts';
import type { SqlEngine } from './engine.ts';
import type { SqlSessionOptions } from './session-options.ts';
import { SqlSession } from './session.ts';
import { discardTemporary, type TemporarySchema } from './temporary-objects.ts';
import type { ResultSink, RowSink } from './delivery.ts';
import { alterStatements } from '../ddl/alter-statements.ts';

export interface SqlRequest {
  readonly text: string;
  /** The parsing of `text`, if the caller has begun it. */
  readonly parsing?: Promise<readonly ParsedStatement[]>;
  readonly monitor?: SqlSessionOptions['monitor'];
  readonly audited?: SqlSessionOptions['audited'];
  readonly beforeStatement?: SqlSessionOptions['beforeStatement'];
  readonly params?: readonly Value[] | undefined;
  /** Receives the rows in place of the response. The statement must then be a query that does not write. */
  readonly stream?: (
    columns: NonNullable<Portal['columns']>,
    context: SqlContext,
  ) => RowSink['rows'];
  /** Receives the rows of a query that only reads, as they are computed. Those of other statements stay in the response. */
  readonly onRows?:
    ((columns: SqlResponse['columns'], rows: SqlResponse['rows']) => Promise<void>) | undefined;
  /** Set for a live query, which must only read. */
  readonly liveRowsMax?: number | undefined;
  /** Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The setting `search_path`. */
  readonly searchPath?: string | undefined;
  /** The role that the connection has set. */
  readonly role?: string | undefined;
  /** The temporary schema of the connection on whose behalf the statement runs. */
  readonly temporarySchema?: string | undefined;
}

/** Whether a statement changes the schema. `runJsonStatement` must run it on the leader of shard 1. */
export function isSchemaChange({ tree }: ParsedStatement): boolean {
  return schemaChangeOf(tree) !== undefined;
}

const sessionCommands =
  /^(Transaction|ConstraintsSet|Variable(Set|Show)|Discard|Prepare|Execute|Deallocate|DeclareCursor|Fetch|ClosePortal)Stmt$/;

/**
 * Runs a statement in the caller's open transaction, or else in a new one. The response of a write is stored
 * under the caller's idempotency key. A write that fails ends the open transaction, as it does in PostgreSQL.
 */
export function runJsonStatement(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
): Promise<Written<SqlResponse>> {
  return inSession(engine, given, request, runIn);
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
  await inSession(engine, given, { text: '' }, (session) => session.query(text, noResults));
  const isRenamed = (change.name ?? name) !== name;
  return collections.get(isRenamed ? collectionNameOf(change.name!, sqlSchemaOf(table)) : name);
}

const noResults: ResultSink = { rows() {}, complete() {} };

async function inSession<Result>(
  engine: SqlEngine,
  given: Session,
  request: SqlRequest,
  run: (
    session: SqlSession,
    given: Session,
    request: SqlRequest,
    notices: SqlResponse['notices'],
  ) => Awaitable<Result>,
): Promise<Result> {
  const { caller } = given;
  const { namespace, principal } = caller;
  const { timeZone, searchPath, temporarySchema, audited, monitor } = request;
  const notices: SqlResponse['notices'][number][] = [];
  const settings = new Map<string, string>();
  if (timeZone !== undefined) settings.set('timezone', timeZone);
  if (searchPath !== undefined) settings.set('search_path', searchPath);
  if (request.role !== undefined) settings.set('role', request.role);
  const signal: Abortable = caller.cancellation ?? caller.signal;
  throwIfAborted(signal);
  const session = new SqlSession(engine, {
    namespace,
    principal,
    user: 'name' in principal ? principal.name : 'postgres',
    settings,
    request: caller,
    beforeStatement: request.beforeStatement,
    temporarySchema,
    audited,
    monitor,
    onNotice: (severity, sqlstate, message) => void notices.push({ severity, sqlstate, message }),
  });
  const cancel = (): void => session.cancel(signal.reason as Error);
  signal.addEventListener('abort', cancel);
  try {
    return await session.work(() => run(session, given, request, notices));
  } catch (error) {
    throw withPosition(error, request.text);
  } finally {
    signal.removeEventListener('abort', cancel);
    session.close();
  }
}

async function runIn(
  session: SqlSession,
  given: Session,
  { text, parsing, params: values = [], stream, onRows, liveRowsMax }: SqlRequest,
  notices: SqlResponse['notices'],
): Promise<Written<SqlResponse>> {
  const { caller, joined } = given;
  const isJoined = joined !== undefined || caller.transactionId !== undefined;
  const parsed = onlyStatement(await session.parse(text, parsing), isJoined);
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
    statement = await read(() => session.prepareParsed(text, parsed, []));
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
      onRows: kind === 'read' ? onRows : undefined,
    })),
    notices,
  });
  const { kind, columns } = statement.prepared;
  if (liveRowsMax !== undefined && kind !== 'read') throw notReadOnly();
  if (stream && (kind === 'write' || columns === undefined))
    throw themisError('NOT_ACCEPTABLE', {
      message:
        'only a query that does not write can be streamed; accept application/json for this statement',
    });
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
    const response = await within(transaction, run).catch((error: unknown) => {
      // The rollback by id waits for this request, and precedes any later one.
      if (caller.transactionId !== undefined)
        rollbackTransaction(given, caller.transactionId).catch(() => undefined);
      joined?.rollback();
      throw error;
    });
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

function onlyStatement(
  [statement, second]: readonly ParsedStatement[],
  isJoined: boolean,
): ParsedStatement {
  if (statement === undefined || second !== undefined)
    throw sqlError('42601', 'the text must contain exactly one statement', {
      location: second?.offset,
    });
  if (sessionCommands.test(Object.keys(statement.tree)[0]!))
    throw unsupported(
      'a statement that needs a connection',
      'Use the transactions of this API, or connect a PostgreSQL client.',
    );
  if (isJoined && isSchemaChange(statement))
    throw unsupported(
      'DDL in a transaction of this API',
      'Run it outside the transaction, or connect a PostgreSQL client.',
    );
  return statement;
}

function paramsOf(
  { parameterTypes }: PreparedStatement,
  given: readonly Value[],
  context: SqlContext,
  isLive: boolean,
): Value[] {
  if (given.length === parameterTypes.length)
    return parameterTypes.map((type, i) =>
      fromJson(type, given[i]!, isLive ? withoutClock(context, given[i]!) : context),
    );
  throw sqlError(
    '42P02',
    `the statement has ${parameterTypes.length} parameters, but ${given.length} values were given`,
  );
}

function fromJson(type: SqlType, value: Value, context: SqlContext): Value {
  const { element } = type;
  if (value === null) return null;
  if (element !== undefined && isArray(value))
    return value.map((item) => fromJson(element, item, context));
  if (type.fields !== undefined && isObject(value))
    return type.fields.map((field) => fromJson(field.type, value[field.name] ?? null, context));
  if (typeof value !== 'string' || type === types.json || type === types.jsonb)
    return type.input(stringifyJson(value), context);
  return type.input(
    type === types.bytea && !value.startsWith('\\x') ? `\\x${value}` : value,
    context,
  );
}

/** Differs from `to_json` where the rest of the API has a convention: for decimals, bytes and vectors. */
function toJson(type: SqlType, value: Value, context: SqlContext): Value {
  const { element } = type;
  if (value === null || type === types.bytea) return value;
  if (element !== undefined)
    return (value as readonly Value[]).map((item) => toJson(element, item, context));
  if (type === types.numeric) return type.output(value, context);
  return plainDocument(toDocument(type === types.vector ? types._float4 : type, value, context));
}

async function execute(
  session: SqlSession,
  portal: Portal,
  {
    stream,
    onRows,
    liveRowsMax = Infinity,
  }: { [Name in 'stream' | 'onRows' | 'liveRowsMax']: SqlRequest[Name] },
): Promise<Omit<SqlResponse, 'notices'>> {
  const memory = session.lease();
  const rows: Value[][] = [];
  let streamed: RowSink['rows'] | undefined;
  const collect: RowSink['rows'] = (batch, { columns }) => {
    if (columns === undefined) return;
    if (stream) return (streamed ??= stream(columns, session.context))(batch, portal);
    if (rows.length + batch.length > liveRowsMax) throw tooManyLiveRows(liveRowsMax);
    // The rows exist twice: as values, and as the text of the response.
    if (onRows === undefined && !memory.tryAdd(2 * valueBytes(batch)))
      throw memoryExhausted(memory);
    for (const row of batch)
      rows.push(columns.map(({ type }, i) => toJson(type, row[i] ?? null, session.context)));
    return onRows?.(describe(columns), rows.splice(0));
  };
  portal.mayChangeColumns = true;
  try {
    const tag = (await session.execute(portal, Infinity, true, { rows: collect }))!;
    const { columns = [] } = portal;
    if (streamed === undefined) stream?.(columns, session.context);
    return {
      columns: describe(columns),
      rows,
      row_count: Number(/ (\d+)$/.exec(tag)?.[1] ?? rows.length),
      command_tag: tag,
    };
  } finally {
    memory.close();
    portal.close();
  }
}

function describe(columns: NonNullable<Portal['columns']>): SqlResponse['columns'] {
  return columns.map(({ name, type, typmod }) => ({
    name,
    type: formatType(type, typmod < 0 ? undefined : typmod),
  }));
}

/** Adds the line and the column to an error that names a place in `text`. */
function withPosition(error: unknown, text: string): unknown {
  const { position } = toSqlError(error, text);
  if (text === '' || position === undefined || !isThemisError(error)) return error;
  let offset = 0;
  for (let i = 1; i < position; i++) offset += text.codePointAt(offset)! > 0xffff ? 2 : 1;
  const lines = text.slice(0, offset).split('\n');
  const { code, kind, message, retryable, details } = error;
  return new ThemisError({
    code,
    kind,
    message,
    retryable,
    details,
    position: { line: lines.length, column: lines.at(-1)!.length + 1, offset },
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
