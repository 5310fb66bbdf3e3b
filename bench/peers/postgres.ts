import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import pg from 'pg';

/** A dedicated PostgreSQL server with its own folder and port, and with fsync and synchronous_commit on. */
export interface Postgres {
  readonly url: string;
  readonly pid: number;
  readonly pool: pg.Pool;
  copyFile(table: string, path: string): void;
  /** Starts a streaming standby, which `stop` stops too. */
  addStandby(): Promise<PostgresProcess>;
  /** Changes `pid`, and ends all connections. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts PostgreSQL. If it is not installed, prints the reason and returns undefined. */
export async function startPostgres(
  folder: string,
  overrides: readonly string[] = [],
): Promise<Postgres | undefined> {
  const settings = [
    'fsync=on',
    'synchronous_commit=on',
    'shared_buffers=1GB',
    'max_wal_size=4GB',
    'max_connections=200',
    ...overrides,
  ];
  const server = await PostgresProcess.create(folder, settings);
  if (server === undefined) return undefined;
  const pool = new pg.Pool({ connectionString: server.url, max: 64 });
  // Ignore errors from idle connections when the server stops. Queries report their own errors.
  pool.on('error', () => undefined);
  const { rows } = await pool.query<{ server_version: string }>('SHOW server_version');
  console.error(`  peer: PostgreSQL ${rows[0]!.server_version}`);
  const standbys: PostgresProcess[] = [];
  return {
    url: server.url,
    get pid() {
      return server.pid;
    },
    pool,
    copyFile: (table, path) => {
      const copy = `\\copy ${table}(doc) from '${path}' with (format csv, quote e'\\x01', delimiter e'\\x02')`;
      execFileSync('psql', ['-q', '-d', server.url, '-c', copy]);
    },
    addStandby: async () => {
      standbys.push(await server.startStandby(`${folder}-standby-${standbys.length}`));
      return standbys.at(-1)!;
    },
    restart: async () => {
      await server.end('SIGINT');
      await server.start();
    },
    stop: async () => {
      await pool.end();
      for (const each of [server, ...standbys]) await each.end('SIGINT');
    },
  };
}

export async function mustStartPostgres(
  { folder }: { readonly folder: string },
  overrides?: readonly string[],
): Promise<Postgres> {
  const postgres = await startPostgres(join(folder, 'postgres'), overrides);
  if (postgres === undefined) throw new Error('this workload needs PostgreSQL');
  return postgres;
}
