/** Runs one SQL statement without a connection, with parameters and results as JSON. */
import { isArray, isThemisError, ThemisError, type Abortable, type Value } from '@themisdb/base';
import { holderOf, rollbackTransaction, Session, type Written } from '@themisdb/database';
import { temporaryOwnerOf } from '@themisdb/models';
import { memoryExhausted, stringifyJson, type SqlResponse } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/query';
import {
  formatType,
  plainDocument,
  sqlError,
  toDocument,
  toSqlError,
  types,
  unsupported,
  type ParsedStatement,
  type pg,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { Transaction } from '@themisdb/storage';
import { isImmediate, schemaChangeOf } from '../ddl/run-ddl.ts';
import { SqlSettings } from '../settings/settings.ts';
import {
  prepareStatement,
  sqlCatalogOf,
  type PreparedStatement,
  type SqlScope,
} from '../statement/statement.ts';
import { TransactionBlock } from '../statement/transaction-block.ts';

export interface SqlRequest {
  readonly text: string;
  /** The result of parsing `text`. */
  readonly statements: readonly ParsedStatement[];
  readonly params?: readonly Value[] | undefined;
  /** Default: UTC. */
  readonly timeZone?: string | undefined;
  /** The setting `search_path`. */
  readonly searchPath?: string | undefined;
  /** The temporary schema of the connection on whose behalf the statement runs. */
  readonly temporarySchema?: string | undefined;
}

/** Whether a statement changes the schema. `runSql` must run it on the leader of shard 1. */
export function isSchemaChange({ tree }: ParsedStatement): boolean {
  return schemaChangeOf(tree) !== undefined;
}

const sessionCommands =
  /^(Transaction|Variable(Set|Show)|Discard|Prepare|Execute|Deallocate|DeclareCursor|Fetch|ClosePortal)Stmt$/;

/**
 * Runs a statement in the caller's open transaction, or else in a new one. The response of a write is stored
 * under the caller's idempotency key. A write that fails ends the open transaction, as it does in PostgreSQL.
 */
export async function runSql(given: Session, request: SqlRequest): Promise<Written<SqlResponse>> {
  const { caller, joined } = given;
  // Concurrent calls may share the given session, but not its schema transaction.
  const session = new Session(given.database, caller, joined);
  const [statement, second] = request.statements;
  if (statement === undefined || second !== undefined)
    throw sqlError('42601', 'the text must contain exactly one statement', {
      location: second?.offset,
    });
  if (sessionCommands.test(Object.keys(statement.tree)[0]!))
    throw unsupported(
      'a statement that needs a connection',
      'Use the transactions of this API, or connect a PostgreSQL client.',
    );
  const isJoined = joined !== undefined || caller.transactionId !== undefined;
  if (isJoined && isSchemaChange(statement))
    throw unsupported(
      'DDL in a transaction of this API',
      'Run it outside the transaction, or connect a PostgreSQL client.',
    );
  const notices: SqlResponse['notices'][number][] = [];
  const scope = scopeOf(session, request, notices);
  const inScope = <Result>(
    work: (transaction: Transaction | undefined) => Promise<Result>,
  ): Promise<Result> => (isJoined ? session.read(work) : work(undefined));
  const prepared = await inScope((transaction) =>
    prepareStatement(scope, statement, [], transaction),
  );
  const params = paramsOf(prepared, request.params ?? [], scope.context);
  const run = async (transaction: Transaction | undefined): Promise<SqlResponse> => ({
    ...(await execute(scope, prepared, params, transaction)),
    notices,
  });
  if (prepared.kind !== 'write') {
    const value = await (prepared.kind === 'ddl'
      ? changeSchema(scope, statement.tree, caller.cancellation ?? caller.signal, run)
      : inScope(run));
    // A schema change has committed, so a change of leader must not make the request run again.
    const isLeadershipConfirmed = prepared.kind === 'ddl';
    return { value, commit: undefined, isLeadershipConfirmed, isReplayed: false };
  }
  return session.write(async (transaction) => {
    const response = await run(transaction).catch((error: unknown) => {
      // The rollback by id waits for this request, and precedes any later one.
      if (caller.transactionId !== undefined)
        rollbackTransaction(session, caller.transactionId).catch(() => undefined);
      joined?.rollback();
      throw error;
    });
    return () => response;
  });
}

/** Runs one statement of DDL in a transaction of its own, unless it takes effect at once. */
export async function changeSchema<Result>(
  scope: SqlScope,
  tree: pg.Node,
  signal: Abortable,
  run: (transaction: Transaction | undefined) => Promise<Result>,
): Promise<Result> {
  const { session } = scope;
  if (isImmediate(tree, sqlCatalogOf(scope), true)) return await run(undefined);
  const { beforeErasure } = session.database;
  const block = new TransactionBlock({ session, settings: new SqlSettings('', []), beforeErasure });
  try {
    await block.begin(true);
    const result = await block.run(run, { signal, isDdl: true });
    await block.commit();
    return result;
  } finally {
    block.rollback();
  }
}

function scopeOf(
  session: Session,
  { timeZone, searchPath, temporarySchema }: SqlRequest,
  notices: SqlResponse['notices'][number][],
): SqlScope {
  const {
    database,
    caller: { principal },
  } = session;
  const { clock, random } = database.env;
  const settings = new SqlSettings(
    'name' in principal ? principal.name : 'postgres',
    timeZone === undefined ? [] : [['timezone', timeZone]],
  );
  if (searchPath !== undefined) settings.set('search_path', searchPath, false);
  if (
    temporarySchema !== undefined &&
    temporaryOwnerOf(temporarySchema)?.schema !== temporarySchema
  )
    throw sqlError('3F000', `"${temporarySchema}" is not the name of a temporary schema`);
  const names = { session, temporarySchema, setting: (name: string) => settings.get(name) };
  return {
    ...names,
    backendPid: 0,
    setSetting: (name, value, isLocal) => settings.set(name, value, isLocal),
    settings: () => settings.all(),
    notice: (severity, sqlstate, message) => void notices.push({ severity, sqlstate, message }),
    context: {
      timeZone: settings.get('timezone')!,
      nowMs: Math.floor(clock.nowMs()),
      clockMs: () => clock.nowMs(),
      random: () => random.float(),
      charge(bytes) {
        if (bytes > database.queries.memory.leaseMax) throw sqlError('53200', 'out of memory');
      },
      catalog: sqlCatalogOf(names),
    },
  };
}

function paramsOf(
  { parameterTypes }: PreparedStatement,
  given: readonly Value[],
  context: SqlContext,
): Value[] {
  if (given.length === parameterTypes.length)
    return parameterTypes.map((type, i) => fromJson(type, given[i]!, context));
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
  { session, context }: SqlScope,
  prepared: PreparedStatement,
  params: readonly Value[],
  transaction: Transaction | undefined,
): Promise<Omit<SqlResponse, 'notices'>> {
  const { caller, database } = session;
  const { columns = [] } = prepared;
  const result = await prepared.execute(params, {
    transaction,
    signal: caller.cancellation ?? caller.signal,
  });
  const memory = database.queries.memory.lease(holderOf(caller.principal));
  const rows: Value[][] = [];
  try {
    for (let batch = await result.next(); batch !== undefined; batch = await result.next()) {
      if (prepared.columns === undefined) continue;
      // The rows exist twice: as values, and as the text of the response.
      if (!memory.tryAdd(2 * valueBytes(batch))) throw memoryExhausted(memory);
      for (const row of batch)
        rows.push(columns.map(({ type }, i) => toJson(type, row[i] ?? null, context)));
    }
    const tag = result.commandTag;
    return {
      columns: columns.map(({ name, type, typmod }) => ({
        name,
        type: formatType(type, typmod < 0 ? undefined : typmod),
      })),
      rows,
      row_count: Number(/ (\d+)$/.exec(tag)?.[1] ?? rows.length),
      command_tag: tag,
    };
  } finally {
    memory.close();
    result.close();
  }
}

/** Adds the line and the column to an error that names a place in `text`. */
export function withPosition(error: unknown, text: string): unknown {
  const { position } = toSqlError(error, text);
  if (position === undefined || !isThemisError(error)) return error;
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

/** Implements `sql` of the embedded API. */
export async function runEmbeddedSql(
  session: Session,
  text: string,
  params: Value[],
): Promise<SqlResponse> {
  try {
    const statements = (await session.database.sqlParser()).parse(text);
    return (await runSql(session, { text, statements, params })).value;
  } catch (error) {
    throw withPosition(error, text);
  }
}
