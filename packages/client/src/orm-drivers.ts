// The drivers with which Drizzle and Kysely run live queries. `protocol/src/orm-query.ts` explains the replays.
import {
  asTexts,
  describeOrmSession,
  describeSession,
  mustBeSameSession,
  onConnectionOfOrm,
  parsedRows,
  replayIn,
  withLocalDates,
  type OrmQuery,
  type ReplayConnection,
  type TextResult,
} from '@themisdb/protocol';
import type { Scope } from './scope.ts';

type SqlClient = Pick<Scope, 'sql'>;
type ParserOf = ReplayConnection['parserOf'];

/** The part of a pool of node-postgres that Kysely uses. */
export interface KyselyPool {
  connect(): Promise<{
    // oxlint-disable-next-line no-explicit-any -- Kysely's own type has overloads for rows and for cursors.
    query(statement: any, params?: readonly unknown[]): any;
    release(): void;
  }>;
  end(): Promise<void>;
}

/** Drizzle reads the dates, times and intervals, and the arrays of these and of decimals, from their texts. */
const oidsThatDrizzleParses = new Set([1082, 1114, 1184, 1186, 1182, 1115, 1185, 1187, 1231]);

/**
 * Lets Drizzle run its statements through a client, for example in a browser. Values have the same types as with node-postgres.
 *
 * @param client - The client, or one of its transactions.
 * @example
 * ```ts
 * import { drizzle } from 'drizzle-orm/pg-proxy';
 * const db = drizzle(drizzleProxy(client));
 * ```
 */
export function drizzleProxy(
  client: SqlClient,
): (text: string, params: unknown[], method: 'all' | 'execute') => Promise<{ rows: unknown[] }> {
  return async (text, params, method) => {
    const standard = await standardParsers();
    const parserOf: ParserOf = (oid) => (oidsThatDrizzleParses.has(oid) ? String : standard(oid));
    const result = await run(client, parserOf, text, params);
    return { rows: (method === 'all' ? parsedRows : parsedObjects)(result, parserOf) };
  };
}

/**
 * Returns a pool for Kysely whose queries can be live.
 *
 * @param source - A pool of node-postgres, or a client, for example in a browser. A client runs each statement on its own.
 * @example
 * ```ts
 * const db = new Kysely({ dialect: new PostgresDialect({ pool: kyselyPool(pool) }) });
 * ```
 */
export function kyselyPool(source: KyselyPool | SqlClient): KyselyPool {
  return 'sql' in source ? poolOnClient(source) : replayingPool(source);
}

/** @throws INVALID_FIELD if the query could have another result on the client than on the ORM's own connection. */
export async function mustSuitClient(query: OrmQuery<unknown>, client: SqlClient): Promise<void> {
  const session = await onConnectionOfOrm(query, async (connection) =>
    connection.client === client ? undefined : await describeOrmSession(connection),
  );
  if (session !== undefined)
    mustBeSameSession(session, await describeSession(connectionOf(client)));
}

function poolOnClient(client: SqlClient): KyselyPool {
  const connection = {
    async query(text: string, params: readonly unknown[] = []) {
      const parserOf = await standardParsers();
      const result = await run(client, parserOf, text, params);
      const command = result.command_tag?.split(' ')[0];
      return { command, rowCount: result.row_count, rows: parsedObjects(result, parserOf) };
    },
    release() {},
  };
  return { connect: async () => connection, end: async () => undefined };
}

function replayingPool(pool: KyselyPool): KyselyPool {
  type Connection = Awaited<ReturnType<KyselyPool['connect']>>;
  // Kysely recognizes a connection that it has initialized by its identity.
  const wrappers = new WeakMap<Connection, Connection>();
  const wrap = (real: Connection): Connection => {
    const connection: ReplayConnection = {
      parserOf: (oid) => (real as Connection & { getTypeParser: ParserOf }).getTypeParser(oid),
      selectValue: async (text) => (await real.query(asTexts(text))).rows[0][0],
    };
    const query: Connection['query'] = (statement, params) =>
      replayIn(params)?.(connection).then((result) => ({
        rows: parsedObjects(result, connection.parserOf),
      })) ?? real.query(statement, params);
    return withMembers(real, { query });
  };
  return withMembers(pool, {
    async connect() {
      const real = await pool.connect();
      if (!wrappers.has(real)) wrappers.set(real, wrap(real));
      return wrappers.get(real)!;
    },
  });
}

/** Newer versions of Kysely use further members of a pool and of a connection, which stay those of the original. */
function withMembers<Original extends object>(
  original: Original,
  members: Partial<Original>,
): Original {
  return new Proxy(original, {
    get: (_, name) => Reflect.get(Object.hasOwn(members, name) ? members : original, name),
  });
}

async function run(
  client: SqlClient,
  parserOf: ParserOf,
  text: string,
  params: readonly unknown[],
): Promise<TextResult> {
  const replay = replayIn(params);
  return await (replay?.({ ...connectionOf(client), parserOf }) ??
    send(client, text, params.map(withLocalDates)));
}

function connectionOf(client: SqlClient): Omit<ReplayConnection, 'parserOf'> {
  return { client, selectValue: async (text) => (await send(client, text, [])).rows[0]![0] };
}

async function send(
  client: SqlClient,
  text: string,
  params: readonly unknown[],
): Promise<TextResult> {
  return (await client.sql(text, params, { notation: 'text', rowMode: 'array' })) as TextResult;
}

/** As in node-postgres, the last of several columns with one name wins. */
function parsedObjects(result: TextResult, parserOf: ParserOf): object[] {
  return parsedRows(result, parserOf).map((row) =>
    Object.fromEntries(result.columns.map(({ name }, i) => [name, row[i]])),
  );
}

async function standardParsers(): Promise<ParserOf> {
  return (await import('./pg-parsers.ts')).parserOf;
}
