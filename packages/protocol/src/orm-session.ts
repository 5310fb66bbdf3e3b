// A live query does not run on the ORM's connection. So before its first result, we ask both that connection and the place where
// the live query runs for everything on which a result can depend, and refuse the query if the answers differ.
import { themisError } from './errors.ts';
import type { ReplayConnection } from './orm-query.ts';

/** The result of the SQL function `describe_session`. */
export interface SessionDescription {
  /** Identifies the cluster, or the running instance of an embedded database. */
  readonly server: string;
  readonly database: string;
  readonly sessionUser: string;
  readonly currentUser: string;
  /** Those that differ from their built-in defaults, by name in lower case, without the role and the modes of transactions. */
  readonly settings: Readonly<Record<string, string>>;
  readonly isInTransaction: boolean;
  readonly hasTemporaryObjects: boolean;
}

type Connection = Pick<ReplayConnection, 'selectValue'>;

const settingsWithoutEffectOnRows =
  /^(application_name|client_\w+|\w+_timeout|themis\.consistency)$/;

export async function describeSession({ selectValue }: Connection): Promise<SessionDescription> {
  const text = await selectValue('SELECT pg_catalog.describe_session() AS description');
  return JSON.parse(text as string) as SessionDescription;
}

/** @throws INVALID_FIELD if the ORM's connection sees rows that no other session can see. */
export async function describeOrmSession(connection: Connection): Promise<SessionDescription> {
  const session = await describeSession(connection);
  if (session.isInTransaction)
    throw refusal(
      'is in a transaction, which a live query cannot join; build the query outside it',
    );
  if (session.hasTemporaryObjects)
    throw refusal('has temporary objects, which a live query cannot see; use another connection');
  return session;
}

/** @throws INVALID_FIELD */
export function mustBeSameServer(orm: SessionDescription, live: SessionDescription): void {
  if (orm.server !== live.server)
    throw refusal('leads to another server or embedded database; call live() on that one');
}

/** @throws INVALID_FIELD if one query could have different results in the two sessions. */
export function mustBeSameSession(orm: SessionDescription, live: SessionDescription): void {
  mustBeSameServer(orm, live);
  const compare = (what: string, wanted?: string, actual?: string): void => {
    if (wanted === actual) return;
    throw refusal(
      `has ${quoted(wanted)} as its ${what}, but the live query would have ${quoted(actual)}; build the query on the client that runs it, with drizzleProxy(client) or kyselyPool(client), or make the two agree`,
    );
  };
  compare('database', orm.database, live.database);
  compare('role', orm.currentUser, live.currentUser);
  compare('session user', orm.sessionUser, live.sessionUser);
  for (const name of Object.keys({ ...orm.settings, ...live.settings }))
    if (!settingsWithoutEffectOnRows.test(name))
      compare(`setting ${name}`, orm.settings[name], live.settings[name]);
}

function quoted(value: string | undefined): string {
  return value === undefined ? 'the default' : `'${value}'`;
}

function refusal(problem: string): Error {
  return themisError('INVALID_FIELD', { message: `the ORM's connection ${problem}` });
}
