import { themisError } from './errors.ts';
import { isOrmQuery, withLocalDates, type OrmQuery } from './orm-query.ts';
import { sqlParameters } from './sql-values.ts';

export const defaultTokenSeconds = 900;

/** The user for whom an application vouches. */
export interface TokenOptions {
  /** The SQL role whose privileges and policies apply. It must not administer, own objects or bypass policies. */
  readonly role: string;
  /** Policies read them from the setting `request.jwt.claims`, and the holder can read them too. `sub` is the user's id. */
  readonly claims: { readonly sub: string; readonly [name: string]: unknown };
  /** At most a day. Default: 900, which is 15 minutes. */
  readonly lifeSeconds?: number | undefined;
  /** The only queries that the holder can run or subscribe to; at most 30. Default: any that the role allows. */
  readonly queries?: readonly (OrmQuery<unknown> | AllowedQuery)[] | undefined;
}

/** A query that a token allows. The holder must send the same text and the same parameters. */
export interface AllowedQuery {
  /** A text of SQL or AQL, or a query of Drizzle or Kysely, which has its own parameters. */
  readonly query: string | OrmQuery<unknown>;
  /** By default, the first words of the text decide. */
  readonly language?: 'aql' | 'sql' | undefined;
  /** An array for SQL, and an object for AQL. A free parameter needs an example. */
  readonly params?: readonly unknown[] | Readonly<Record<string, unknown>> | undefined;
  /** The parameters that the holder chooses: 2 for `$2`, or `'name'` for `@name`. Default: none. */
  readonly free?: readonly (number | string)[] | undefined;
}

/** Implements `tokenFor` by means of the `sql` of a client or an embedded database. @throws INVALID_FIELD */
export async function requestToken(
  options: TokenOptions,
  sql: (text: string, params: unknown[]) => Promise<{ readonly rows: readonly unknown[] }>,
): Promise<string> {
  const { role, claims, lifeSeconds = defaultTokenSeconds, queries, ...others } = { ...options };
  const [unknown] = Object.keys(others);
  // An option that is ignored could make a token more powerful than its maker believes.
  if (unknown !== undefined) throw invalid(`has no option ${unknown}`);
  if (typeof role !== 'string' || !claims)
    throw invalid("needs a role, and claims such as { sub: 'id of the user' }");
  if (!Number.isInteger(lifeSeconds)) throw invalid('needs a whole number as lifeSeconds');
  if (queries !== undefined && !Array.isArray(queries)) throw invalid('needs an array as queries');
  const params = [role, claims, lifeSeconds];
  const { rows } = await (queries === undefined
    ? sql('SELECT themis_token($1, $2, $3) AS token', params)
    : sql('SELECT themis_token($1, $2, $3, $4) AS token', [...params, queries.map(asSent)]));
  return (rows[0] as { token: string }).token;
}

/** Returns a query in the form in which a client sends it. The database checks it. */
function asSent(given: OrmQuery<unknown> | AllowedQuery): object {
  const allowed: AllowedQuery =
    isOrmQuery(given) || typeof given === 'string' ? { query: given } : given;
  const { query, params } = allowed;
  if (!isOrmQuery(query))
    return { ...allowed, ...(Array.isArray(params) && sqlParameters(params)) };
  if (!('toSQL' in query || 'compile' in query))
    throw invalid('takes the queries of Drizzle that have toSQL(); give any other as a text');
  const compiled = 'toSQL' in query ? query.toSQL() : query.compile();
  const values = 'params' in compiled ? compiled.params : compiled.parameters;
  return {
    ...allowed,
    query: compiled.sql,
    language: 'sql',
    ...sqlParameters(values.map(withLocalDates)),
  };
}

const invalid = (problem: string): Error =>
  themisError('INVALID_FIELD', { message: `tokenFor() ${problem}` });
