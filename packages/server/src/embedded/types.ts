import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Value, ValueObject } from '@themisdb/base';
import type { Collection, Database } from '@themisdb/database';
import type { OrmQuery, TokenOptions } from '@themisdb/protocol';
import type { OpenOptions } from '../node/storage/open.ts';

type Async<Method extends (...args: never) => unknown> = (
  ...args: Parameters<Method>
) => Promise<ReturnType<Method>>;

/**
 * An embedded database, to which PostgreSQL's clients can connect too. It may run in another process that has opened the same
 * folder. Its results are ordinary objects, which the caller may modify.
 */
export interface EmbeddedDatabase extends Omit<
  Database,
  'explain' | 'collection' | 'collections' | 'createCollection' | 'graphs' | 'inNamespace' | 'live'
> {
  /** Returns a handle for another namespace of the same database. Closing either handle closes both. */
  inNamespace(namespace: string): EmbeddedDatabase;
  /** Yields what awaiting a query of Drizzle or Kysely yields, and again whenever a commit changes it. It has the database, the settings and by default the role of the ORM's pool. */
  live<Result>(query: OrmQuery<Result>, options?: OrmLiveOptions): AsyncIterableIterator<Result>;
  /** Yields the result of a read-only AQL or SQL query, and a new one whenever a commit changes it. */
  live<Row = Value>(...args: Parameters<Database['live']>): AsyncIterableIterator<Row[]>;
  /** Returns the plan of a query without running it. */
  readonly explain: Async<Database['explain']>;
  /** `T` is the type of the documents. The collection is looked up at the first operation, not here. */
  collection<T extends object = ValueObject>(name: string): EmbeddedCollection<T>;
  readonly collections: Async<Database['collections']>;
  /** @throws COLLECTION_EXISTS unless `ifNotExists` is set. */
  createCollection<T extends object = ValueObject>(
    ...args: Parameters<Database['createCollection']>
  ): Promise<EmbeddedCollection<T>>;
  /** All graphs, sorted by name. */
  readonly graphs: Async<Database['graphs']>;
  /**
   * Returns the options with which node-postgres connects to this namespace, without a port. After `close`, the statements of
   * open connections fail with SQLSTATE 57P01.
   *
   * @param role An SQL role that can log in. It needs no password. Default: the superuser.
   * @example
   * const pool = new pg.Pool(database.pgConfig());
   */
  pgConfig(...role: [] | [role: string]): PgConfig;
  /**
   * Returns a short-lived token with which a browser acts as one of your users in this namespace. Nothing is stored for it.
   *
   * @example
   * const token = await database.tokenFor({ role: 'member', claims: { sub: user.id } });
   */
  tokenFor(options: TokenOptions): Promise<string>;
  /**
   * Returns the handlers with which your own HTTP server serves browsers under a path, such as `/db`. They accept only the
   * tokens of `tokenFor`, and serve neither logins, the console nor the administration.
   */
  mount(path: string): Mount;
  /** Opens a port on 127.0.0.1 with all that a server has: SQL, HTTP, live queries and the console. @throws CONFIG_INVALID */
  listen(options?: ListenOptions): Promise<SqlListener>;
  /** Returns everything that a database in memory has committed, in all namespaces, for the option `image` of `openInMemory`. */
  saveImage(): Promise<Uint8Array>;
}

export type OrmLiveOptions = Omit<
  NonNullable<Parameters<Database['live']>[2]>,
  'language' | 'notation' | 'settings'
>;

export interface EmbeddedCollection<T extends object = ValueObject> extends Omit<
  Collection<T>,
  'info'
> {
  /** Returns the collection's current definition. @throws COLLECTION_NOT_FOUND */
  readonly info: Async<Collection['info']>;
}

export interface InMemoryOptions extends Omit<OpenOptions, 'engine'> {
  /** The result of `saveImage`, with which the database starts. Default: it is empty. */
  readonly image?: Uint8Array | undefined;
}

export interface PgConfig {
  readonly stream: () => Duplex;
  readonly user: string;
  readonly database: string;
  readonly ssl: false;
}

/** Each function can be passed on without its object. */
export interface Mount {
  /** Serves a request of `node:http`. One for another path goes to `next`, or gets 404. Its body must not have been read. */
  readonly handle: (request: IncomingMessage, response: ServerResponse, next?: () => void) => void;
  /**
   * A listener for the event `upgrade` of `node:http`, which serves live queries over WebSockets. Without it, they use HTTP.
   * It returns false if the request is for another path, and leaves it to the other listeners or to its caller. As the
   * only listener, it refuses such a request.
   */
  readonly upgrade: (request: IncomingMessage, socket: Duplex, head: Buffer) => boolean;
  /** Serves a request of the Fetch API, as Next.js and Hono have them. The response is streamed. */
  readonly fetch: (request: Request) => Promise<Response>;
}

export interface ListenOptions {
  /** Default: a free port. */
  readonly port?: number | undefined;
  /** Lets its holder connect as any role, including the superuser. Default: a random one. */
  readonly password?: string | undefined;
  /** The origins of the web pages that may call the port, such as `http://localhost:3000`. Default: none. */
  readonly origins?: readonly string[] | undefined;
}

export interface SqlListener {
  /** A connection string, with the password. */
  readonly url: string;
  /** For `ThemisClient`. A caller logs in as a role, or gives `password` as its token to be the superuser. */
  readonly httpUrl: string;
  /** Opens the console as the superuser. It contains the password. */
  readonly consoleUrl: string;
  readonly password: string;
  /** Closes the port and its connections. Closing the database does so too. */
  close(): Promise<void>;
}
