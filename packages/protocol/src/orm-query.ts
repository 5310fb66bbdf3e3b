// The live queries of Drizzle and Kysely, in the client and in the embedded API.
//
// We do not imitate an ORM's conversions. The statement is subscribed to in the notation `text`, in which PostgreSQL's protocol
// sends values. For each result, the ORM executes its query once more, and its driver answers with that result instead of asking
// the database. So the driver's type parsers, the ORM's mapping and its plugins all apply, as they do when the query is awaited.
import { themisError } from './errors.ts';
import type { TextResult } from './sql.ts';

/** A query of Drizzle or a SELECT of Kysely, whose execution yields `Result`. */
export type OrmQuery<Result> = { execute(): Promise<Result> } & (
  | { toSQL(): { readonly sql: string; readonly params: readonly unknown[] } }
  | { compile(): { readonly sql: string; readonly parameters: readonly unknown[] } }
);

/** What a `Replay` needs from the connection on which the ORM executes it. */
export interface ReplayConnection {
  /** The client through which the ORM runs its statements, unless it has a pool. */
  readonly client?: object;
  parserOf(oid: number): (text: string) => unknown;
  /** Returns the only value of a query. */
  readonly selectValue: (text: string) => Promise<unknown>;
}

export type Replay = (connection: ReplayConnection) => Promise<TextResult>;

/** Another copy of this module must recognize it too. */
const replayKey = Symbol.for('themisdb.replay');
const drizzleKind = Symbol.for('drizzle:entityKind');

interface DrizzleQuery {
  readonly session?: object;
  toSQL(): { readonly sql: string; readonly params: readonly unknown[] };
  prepare(name: string | undefined): DrizzleStatement;
}

interface DrizzleStatement {
  readonly client: unknown;
  execute(): Promise<unknown>;
}

interface KyselyQuery {
  readonly isSelectQueryBuilder: true;
  compile(): { readonly sql: string; readonly parameters: readonly unknown[] };
  withPlugin(plugin: object): { execute(): Promise<unknown> };
}

/** Also true for the other objects of Drizzle, such as that of `$count()`, so that they are refused with the way out. */
export function isOrmQuery(query: unknown): query is OrmQuery<unknown> {
  const { execute } = (query ?? {}) as Partial<OrmQuery<unknown>>;
  return typeof execute === 'function' || kindOf(query) !== undefined;
}

/** @throws INVALID_FIELD if the query cannot be live. */
export function statementOfOrm(query: OrmQuery<unknown>): { text: string; params: unknown[] } {
  if (isKysely(query)) {
    const { sql, parameters } = query.compile();
    return { text: sql, params: parameters.map(withLocalDates) };
  }
  if (!isDrizzle(query))
    throw invalid(
      'live() takes select(), findMany() or findFirst() of Drizzle, on drizzle-orm/node-postgres or drizzle-orm/pg-proxy, or selectFrom() of Kysely; write $count() as select({ count: count() }), and give any other query as SQL',
    );
  const { sql, params } = query.toSQL();
  if (params.some((value) => kindOf(value) === 'Placeholder' || kindOf(value) === 'Param'))
    throw invalid('a live query cannot have a placeholder; put the value into the query');
  return { text: sql, params: params.map(withLocalDates) };
}

/** The options of an ORM's query follow it directly. Those in the third place would be ignored, and with them a role. */
export function optionsOfOrm<Options>(second: unknown, third: unknown): Partial<Options> {
  if (!Array.isArray(second) && third === undefined) return second ?? {};
  throw invalid('the query of an ORM has its own parameters; give the options directly after it');
}

/** Calls `work` with the connection on which the ORM would run the query. */
export async function onConnectionOfOrm<Result>(
  query: OrmQuery<unknown>,
  work: (connection: ReplayConnection) => Promise<Result>,
): Promise<Result> {
  let outcome: Promise<Result> | undefined;
  await executeWith(query, async (connection) => {
    outcome = work(connection);
    // Drizzle would hide an error behind its own.
    await outcome.catch(() => undefined);
    return { columns: [], rows: [] };
  });
  return await outcome!;
}

/** Returns what awaiting the query yields for a live result in the notation `text`, whose first row holds the columns. */
export function resultOfOrm<Result>(
  query: OrmQuery<Result>,
  [columns, ...rows]: readonly unknown[],
): Promise<Result> {
  return executeWith(query, async () => ({ columns, rows }) as TextResult) as Promise<Result>;
}

/** For a driver: returns the replay that it has been given in place of the parameters of a statement. */
export function replayIn(params: readonly unknown[] | undefined): Replay | undefined {
  return (params?.[0] as { [replayKey]?: Replay } | null | undefined)?.[replayKey];
}

/** For node-postgres: a query whose rows are arrays of texts, whichever parsers the pool has. */
export function asTexts(text: string): PoolQuery {
  return { text, rowMode: 'array', types: { getTypeParser: () => String } };
}

export function parsedRows(
  { columns, rows }: TextResult,
  parserOf: ReplayConnection['parserOf'],
): unknown[][] {
  const parsers = columns.map(({ oid }) => parserOf(oid));
  return rows.map((row) => row.map((text, i) => (text === null ? null : parsers[i]!(text))));
}

async function executeWith(query: OrmQuery<unknown>, replay: Replay): Promise<unknown> {
  let isUsed = false;
  const use: Replay = (connection) => {
    isUsed = true;
    return replay(connection);
  };
  const result = await (isKysely(query)
    ? executeKysely(query, use)
    : executeDrizzle(query as unknown as DrizzleQuery, use));
  if (isUsed) return result;
  throw invalid(
    isKysely(query)
      ? 'a live query of Kysely needs new PostgresDialect({ pool: kyselyPool(pool) }), with kyselyPool from themisdb'
      : 'a live query on drizzle-orm/pg-proxy needs drizzle(drizzleProxy(client)), with drizzleProxy from themisdb',
  );
}

/** A driver that does not know this parameter runs the harmless statement `select limit 0`. */
function parameterOf(replay: Replay): object {
  return { [replayKey]: replay, toPostgres: () => '0' };
}

/** Kysely's connections are private, so a last plugin replaces the statement by one whose parameter is the replay. */
function executeKysely(query: KyselyQuery, replay: Replay): Promise<unknown> {
  const limit = { kind: 'LimitNode', limit: { kind: 'ValueNode', value: parameterOf(replay) } };
  const plugin = {
    transformQuery: () => ({ kind: 'SelectQueryNode', limit }),
    transformResult: async ({ result }: { result: unknown }) => result,
  };
  return query.withPlugin(plugin).execute();
}

/** A prepared statement is a new object, whose client can be replaced. Drizzle's cache would hide the new result. */
function executeDrizzle(query: DrizzleQuery, replay: Replay): Promise<unknown> {
  const statement = query.prepare(undefined);
  const client =
    kindOf(query.session) === 'PgRemoteSession'
      ? replayingProxy(statement.client as RemoteCallback, replay)
      : replayingPool(statement.client as Pool, replay);
  return Object.assign(statement, { client, cache: undefined }).execute();
}

type RemoteCallback = (text: string, params: unknown[], method: string) => unknown;

interface PoolQuery {
  readonly text: string;
  readonly rowMode: 'array';
  readonly types: { getTypeParser(oid: number, format: 'text'): (text: string) => unknown };
}

interface Pool {
  query(query: PoolQuery): Promise<{ rows: unknown[][] }>;
}

function replayingProxy(proxy: RemoteCallback, replay: Replay): RemoteCallback {
  return (_text, _params, method) => proxy('select limit $1', [parameterOf(replay)], method);
}

function replayingPool(pool: Pool, replay: Replay): Pool {
  return {
    async query({ types }) {
      const connection: ReplayConnection = {
        parserOf: (oid) => types.getTypeParser(oid, 'text'),
        selectValue: async (text) => (await pool.query(asTexts(text))).rows[0]![0],
      };
      return { rows: parsedRows(await replay(connection), connection.parserOf) };
    },
  };
}

/** node-postgres writes a date in the local time zone, which decides the value of a `date` or a `timestamp`. */
export function withLocalDates(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withLocalDates);
  /* oxlint-disable no-restricted-globals -- This does not read the clock. */
  if (!(value instanceof Date) || Number.isNaN(value.getTime())) return value;
  const minutes = -value.getTimezoneOffset();
  const local = new Date(value.getTime() + minutes * 60_000).toISOString().slice(0, -1);
  const offset = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  /* oxlint-enable no-restricted-globals */
  return `${local}${minutes < 0 ? '-' : '+'}${offset}`;
}

function isKysely(query: object): query is KyselyQuery {
  return (query as Partial<KyselyQuery>).isSelectQueryBuilder === true;
}

function isDrizzle(query: object): query is DrizzleQuery {
  const { session } = query as Partial<DrizzleQuery>;
  return (
    ['PgSelect', 'PgRelationalQuery'].includes(kindOf(query)!) &&
    ['NodePgSession', 'PgRemoteSession'].includes(kindOf(session)!)
  );
}

function kindOf(value: unknown): string | undefined {
  return (value as { constructor?: { [drizzleKind]?: string } } | null | undefined)?.constructor?.[
    drizzleKind
  ];
}

function invalid(message: string): Error {
  return themisError('INVALID_FIELD', { message });
}
