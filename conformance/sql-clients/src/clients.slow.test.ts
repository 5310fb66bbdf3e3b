import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { makeConfig, startServer } from '@themisdb/server';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { afterAll, expect, test } from 'vitest';

const cwd = fileURLToPath(new URL('../tasks', import.meta.url));
const python = '/opt/themisdb-sql-clients/bin/python';
const driver = '/usr/share/java/postgresql.jar';

/** The command of each task, which gets the URL as its last argument, and a file that it needs. */
const tasks: Readonly<Record<string, readonly [command: string, needed?: string]>> = {
  psql: ['psql -X -f psql.sql'],
  'node-postgres': ['node node-postgres.mjs'],
  psycopg: [`${python} psycopg_tasks.py`, python],
  asyncpg: [`${python} asyncpg_tasks.py`, python],
  'SQLAlchemy with pandas': [`${python} sqlalchemy_tasks.py`, python],
  JDBC: [`java -XX:TieredStopAtLevel=1 -cp ${driver} Jdbc.java`, driver],
};

const folder = mkdtempSync(join(tmpdir(), 'themis-sql-clients-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'timezone=UTC']);
const server = await startServer(
  makeConfig({ port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': 3 }),
);

afterAll(async () => {
  await Promise.all([server.stop(), postgres?.end('SIGQUIT')]);
  rmSync(folder, { recursive: true, force: true });
});

function run(command: string, url: string): Promise<string> {
  return new Promise((resolve, reject) =>
    execFile('sh', ['-c', `${command} ${url} 2>&1`], { cwd }, (error, output) =>
      error === null ? resolve(output) : reject(new Error(`${command} ${url}\n${output}`)),
    ),
  );
}

test.for(Object.entries(tasks))(
  '%s observes the same as on PostgreSQL',
  async ([name, [command, needed]], { skip }) => {
    skip(postgres === undefined, 'PostgreSQL is not installed');
    skip(needed !== undefined && !existsSync(needed), `${needed} is not installed`);
    const database = name.toLowerCase().replace(/\W/g, '_');
    const [expected, found] = await Promise.all(
      [postgres!.url, server.url].map(async (address) => {
        const base = `postgres://${new URL(postgres!.url).username}@${new URL(address).host}`;
        await run(
          `psql -X -c "CREATE DATABASE ${database} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'"`,
          `${base}/postgres`,
        );
        await run('psql -X -v ON_ERROR_STOP=1 -f schema.sql', `${base}/${database}`);
        return run(command, `${base}/${database}`);
      }),
    );
    expect(found).toBe(expected);
  },
);
