// The ways by which a statement can reach a session, apart from a connection.

import { assert, hasCode, type Value } from '@themisdb/base';
import {
  beginTransaction,
  commitTransaction,
  embeddedCaller,
  makeDatabase,
  rollbackTransaction,
  Session,
  unrestricted,
  type Caller,
  type Written,
} from '@themisdb/database';
import { stringifyJson, type SqlResponse } from '@themisdb/protocol';
import { embeddedSql, runJsonStatement } from '../session/json-statement.ts';
import type { SqlRequest } from '../session/request-session.ts';
import { runShipped } from '../session/run-shipped.ts';
import type { SqlSession } from '../session/session.ts';
import { Draws, type DrawnValue } from '../system-catalog/functions/draws.ts';
import { packValues, unpackValues } from '../statement/shipping.ts';
import { transactionModeOf } from '../statement/transaction-mode.ts';

/**
 * Runs one statement, and commits it. Resolves with undefined if the statement has been declined without any effect.
 *
 * @param connection An idle session on the same database, whose engine and settings a shipped statement needs.
 */
export type EntryPoint = (
  connection: SqlSession,
  request: Pick<SqlRequest, 'text' | 'params'>,
) => Promise<Pick<SqlResponse, 'command_tag' | 'rows'> | undefined>;

let lastKey = 0;

export function sendRequest(
  { engine }: SqlSession,
  request: SqlRequest,
  more?: Partial<Caller>,
): Promise<Written<SqlResponse>> {
  const caller = { ...embeddedCaller('default', unrestricted), ...more };
  return runJsonStatement(engine, new Session(engine.database, caller), request);
}

/** Sends a request as an SDK does whose first response is lost. */
const keyedRequest: EntryPoint = async (connection, request) => {
  const idempotency = { key: `key-${++lastKey}`, fingerprint: request.text };
  const first = await sendRequest(connection, request, { idempotency });
  if (!first.isLeadershipConfirmed) return first.value;
  const second = await sendRequest(connection, request, { idempotency });
  assert(second.isReplayed, 'a request with effects is replayed');
  assert(stringifyJson(second.value) === stringifyJson(first.value), 'the replay is the same');
  return first.value;
};

/** Like `transaction` of an SDK, which begins again after a conflict. */
const httpTransaction: EntryPoint = async (connection, request) => {
  const session = new Session(connection.engine.database, embeddedCaller('default', unrestricted));
  for (let retryOf: string | undefined; ;) {
    const { id } = await beginTransaction(session, { retryOf });
    try {
      const { value } = await sendRequest(connection, request, { transactionId: id });
      await commitTransaction(session, id, () => null);
      return value;
    } catch (error) {
      await rollbackTransaction(session, id);
      if (!hasCode(error, 'WRITE_CONFLICT') || retryOf !== undefined) throw error;
      retryOf = id;
    }
  }
};

const shipped: EntryPoint = async (connection, { text, params = [] }) => {
  const { prepared, isSessionCommand } = await connection.preparer.prepareOnce(text, []);
  const { portableSignature: signature, parameterTypes, kind } = prepared;
  const mode = transactionModeOf(prepared, connection, true);
  if (isSessionCommand || signature === undefined || mode === 'locking') return undefined;
  const values = params.map((each, i): Value =>
    each === null ? null : parameterTypes[i]!.input(each as string, connection.context),
  );
  const result = await runShipped(connection.engine, embeddedCaller('default', unrestricted), {
    text,
    isWrite: kind === 'write',
    typeOids: parameterTypes.map(({ oid }) => oid),
    signature,
    values: packValues([values, []]),
    settings: connection.parameters.export(),
    user: connection.roles.loginName,
    isTrusted: connection.roles.isTrusted,
    databaseName: connection.databaseName,
  });
  if (result.error !== undefined) throw result.error;
  const [rows, , , reusable] = unpackValues(result.values) as [
    Value[][],
    Value,
    Value,
    DrawnValue[],
  ];
  // The connection repeats a declined statement with the sequence values that it has drawn.
  connection.sequences.aroundDraw = new Draws(reusable).next;
  return result.commandTag === undefined ? undefined : { command_tag: result.commandTag, rows };
};

function embedded({ engine }: SqlSession): ReturnType<typeof makeDatabase> {
  return makeDatabase(engine.database, 'default', embeddedSql(engine));
}

function asArrays({ command_tag, rows }: SqlResponse<object>): Awaited<ReturnType<EntryPoint>> {
  return { command_tag, rows: rows.map((row) => Object.values(row) as Value[]) };
}

export const entryPoints: Readonly<Record<string, EntryPoint>> = {
  'a request with an idempotency key': keyedRequest,
  // A script has no parameters.
  'a script': (connection, { text, params = [] }) =>
    keyedRequest(connection, { text: params.length > 0 ? text : `SELECT; ${text}`, params }),
  'a transaction over HTTP': httpTransaction,
  'db.sql': async (connection, { text, params }) =>
    asArrays(await embedded(connection).sql(text, params)),
  'db.transaction': async (connection, { text, params }) =>
    asArrays(await embedded(connection).transaction((tx) => tx.sql(text, params))),
  'a shipped statement': shipped,
};
