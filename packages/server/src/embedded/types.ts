import type { Duplex } from 'node:stream';
import type { Database } from '@themisdb/database';
import type { OpenOptions } from '../node/storage/open.ts';

/** A database in this process, to which PostgreSQL's clients can connect too. */
export interface EmbeddedDatabase extends Database {
  inNamespace(namespace: string): EmbeddedDatabase;
  /**
   * Returns the options with which node-postgres connects to this namespace, without a port. After `close`, the statements of
   * open connections fail with SQLSTATE 57P01.
   *
   * @param role An SQL role that can log in. It needs no password. Default: the superuser.
   * @example
   * const pool = new pg.Pool(database.pgConfig());
   */
  pgConfig(role?: string): PgConfig;
  /** Accepts PostgreSQL clients on 127.0.0.1, for programs such as psql and migration tools. @throws CONFIG_INVALID */
  listen(options?: ListenOptions): Promise<SqlListener>;
  /** Returns everything that a database in memory has committed, in all namespaces, for the option `image` of `openInMemory`. */
  saveImage(): Promise<Uint8Array>;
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

export interface ListenOptions {
  /** Default: a free port. */
  readonly port?: number | undefined;
  /** Lets its holder connect as any role, including the superuser. Default: a random one. */
  readonly password?: string | undefined;
}

export interface SqlListener {
  /** A connection string, with the password. */
  readonly url: string;
  /** Closes the port and its connections. Closing the database does so too. */
  close(): Promise<void>;
}
