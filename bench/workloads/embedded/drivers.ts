// Each system, as a program that uses it would open it. The peers and Drizzle are installed at run time, so their types are declared here.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { EmbeddedDatabase, open } from '@themisdb/server/embedded';
import type { Query } from './tracker.ts';

export interface Place {
  readonly system: 'ThemisDB' | 'PostgreSQL' | 'PGlite' | 'SQLite';
  /** A folder, a file or a URL. */
  readonly location: string;
  /** The entry point of ThemisDB, or the folder in which the peers are installed. */
  readonly library: string;
}

export interface Driver {
  readonly query: Query;
  transaction(work: (query: Query) => Promise<void>): Promise<void>;
  /** Returns the name of Drizzle's adapter, and the client that it takes. */
  forDrizzle(): Promise<[adapter: string, client: unknown]>;
  readonly live?: EmbeddedDatabase['live'];
  close(): Promise<void>;
}

interface PGlite {
  query(text: string, params?: readonly unknown[]): Promise<{ rows: unknown[] }>;
  close(): Promise<void>;
}

interface SqliteStatement {
  readonly reader: boolean;
  all(params: readonly unknown[]): unknown[];
  run(params: readonly unknown[]): void;
}

interface Sqlite {
  prepare(text: string): SqliteStatement;
  pragma(text: string): void;
  close(): void;
}

export function loadFrom(folder: string, name: string): unknown {
  return createRequire(join(folder, 'index.js'))(name);
}

function withTransactions(driver: Omit<Driver, 'transaction'>): Driver {
  const { query } = driver;
  return {
    ...driver,
    async transaction(work) {
      await query('BEGIN');
      await work(query);
      await query('COMMIT');
    },
  };
}

export const drivers: Record<Place['system'], (place: Place) => Promise<Driver>> = {
  async ThemisDB({ location, library }) {
    const themisdb = (await import(pathToFileURL(library).href)) as { open: typeof open };
    const db = await themisdb.open(location);
    const queryOf =
      ({ sql }: Pick<EmbeddedDatabase, 'sql'>): Query =>
      async (text, params) =>
        (await sql(text, params)).rows;
    let pool: { end(): Promise<void> } | undefined;
    return {
      query: queryOf(db),
      transaction: (work) => db.transaction((tx) => work(queryOf(tx))),
      forDrizzle: async () => [
        'node-postgres',
        (pool = new (await import('pg')).Pool(db.pgConfig())),
      ],
      live: db.live,
      async close() {
        await pool?.end();
        await db.close();
      },
    };
  },

  async PostgreSQL({ location }) {
    const client = new (await import('pg')).Client(location);
    await client.connect();
    return withTransactions({
      query: async (text, params) => (await client.query<object>(text, params as unknown[])).rows,
      forDrizzle: () => Promise.resolve(['node-postgres', client]),
      close: () => client.end(),
    });
  },

  async PGlite({ location, library }) {
    const { PGlite } = loadFrom(library, '@electric-sql/pglite') as {
      PGlite: { create(folder: string): Promise<PGlite> };
    };
    const db = await PGlite.create(location);
    return withTransactions({
      query: async (text, params) => (await db.query(text, params)).rows,
      forDrizzle: () => Promise.resolve(['pglite', db]),
      close: () => db.close(),
    });
  },

  SQLite({ location, library }) {
    const Database = loadFrom(library, 'better-sqlite3') as new (file: string) => Sqlite;
    const db = new Database(location);
    for (const each of ['journal_mode = WAL', 'synchronous = FULL']) db.pragma(each);
    const prepared = new Map<string, SqliteStatement>();
    const query: Query = (text, params = []) => {
      if (!prepared.has(text)) prepared.set(text, db.prepare(text.replaceAll(/\$\d+/g, '?')));
      const statement = prepared.get(text)!;
      if (statement.reader) return Promise.resolve(statement.all(params));
      statement.run(params);
      return Promise.resolve([]);
    };
    return Promise.resolve(
      withTransactions({
        query,
        forDrizzle: () => Promise.resolve(['better-sqlite3', db]),
        close: () => Promise.resolve(db.close()),
      }),
    );
  },
};
