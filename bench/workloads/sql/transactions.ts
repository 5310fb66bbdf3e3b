// Transactions that outside programs send, to ThemisDB and then to PostgreSQL.
import { setTimeout as sleep } from 'node:timers/promises';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { benchPath } from '../../harness/paths.ts';
import { sum } from '../../harness/percentiles.ts';
import { pgbench, psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { metrics, probe, probeFlags } from '../cost/meters.ts';

export interface Driver {
  prepare(url: string): Promise<unknown>;
  /** Returns the number of transactions. Rejects if one has failed. */
  send(url: string, seconds: number, clients: number): Promise<number>;
  /** Rejects if the data is inconsistent. */
  check?(url: string): Promise<unknown>;
}

export interface DrivenWorkload extends Workload {
  readonly driver: Driver;
}

interface Definition extends Omit<Workload, 'run'> {
  readonly driver: Driver;
}

const counted = [
  'parses',
  'plans',
  'repeats',
  'lock requests',
  'iterators',
  'programs',
  'operator runs',
  'heap kB',
];
/** PostgreSQL only has to fill its caches, whereas V8 also has to compile. */
const postgresWarmUpSeconds = 3;

function define({ name, title, defaults, driver }: Definition): DrivenWorkload {
  return {
    name,
    title,
    driver,
    defaults: { clients: 8, ...defaults },
    async *run(context) {
      const { seconds, clients, warmUp, folder } = context;
      async function load(system: string, url: string, pid: number): Promise<Result> {
        const before = familyCpuSeconds(pid);
        await driver.prepare(url);
        return {
          system,
          what: 'CPU time of the load',
          value: (await settledCpuSeconds(pid)) - before,
          unit: 's',
        };
      }
      async function* measure(
        system: string,
        url: string,
        pid: number,
      ): AsyncGenerator<Result, number> {
        const before = await settledCpuSeconds(pid);
        const count = await driver.send(url, seconds, clients);
        const micros = 1e6 * ((await settledCpuSeconds(pid)) - before);
        yield { system, what: 'rate', value: count / seconds, unit: 'commits/s' };
        yield { system, what: 'CPU time', value: micros / count, unit: 'µs' };
        return count;
      }

      const themis = await startThemis({ ...context, nodeFlags: probeFlags(folder) });
      try {
        const url = sqlUrlOf(themis);
        yield await load('ThemisDB', url, themis.pid);
        await driver.send(url, warmUp, clients);
        const end = await metrics([themis.server], folder);
        const endHeap = await probe('heap')([themis.server], folder);
        const count = yield* measure('ThemisDB', url, themis.pid);
        const totals = { ...(await endHeap()), ...(await end()) };
        for (const what of counted) yield ours(what, (totals[what] ?? 0) / count, '');
        await driver.check?.(url);
      } finally {
        await themis.stop();
      }

      if (context.noPostgres) return;
      const { url, pid, stop } = await mustStartPostgres(context);
      try {
        yield await load('PostgreSQL', url, pid);
        await psql(url, 'VACUUM ANALYZE');
        await driver.send(url, postgresWarmUpSeconds, clients);
        yield* measure('PostgreSQL', url, pid);
      } finally {
        await stop();
      }
    },
  };
}

/** Waits for deferred work, and for the processes of closed connections to exit. */
export async function settledCpuSeconds(pid: number): Promise<number> {
  await sleep(300);
  return familyCpuSeconds(pid);
}

function numberIn(output: string, pattern: RegExp): number {
  const matches = [...output.matchAll(pattern)];
  if (matches.length === 0) throw new Error(output);
  return sum(matches.map((match) => Number(match[1])));
}

/** go-tpc reports most failures only in its output. The end of a run interrupts the open transactions. */
async function goTpc(url: string, ...args: readonly string[]): Promise<string> {
  const { port, username } = new URL(url);
  const connection = ['-dpostgres', `-U${username}`, '-Dpostgres', `-P${port}`];
  const output = await run(
    'go-tpc',
    'tpcc',
    ...args,
    ...connection,
    '--conn-params=sslmode=disable',
    '--warehouses=1',
  );
  if (/failed/.test(output)) throw new Error(output);
  return output;
}

export const tpcc: DrivenWorkload = define({
  name: 'tpcc',
  title: 'all five transactions of TPC-C on one warehouse, without think times (needs go-tpc)',
  defaults: { warmUp: 60 },
  driver: {
    prepare: (url) => goTpc(url, 'prepare', '--no-check', '-T2'),
    send: async (url, seconds, clients) =>
      numberIn(
        await goTpc(url, 'run', `-T${clients}`, `--time=${seconds}s`),
        /^\[Summary\] \w+(?<!_ERR) - .*?Count: (\d+)/gm,
      ),
    check: (url) => goTpc(url, 'check'),
  },
});

function readWrite(url: string, ...args: readonly string[]): Promise<string> {
  const { hostname: host, port, username: user } = new URL(url);
  const connection = Object.entries({ host, port, user, db: 'postgres' }).map(
    ([name, value]) => `--pgsql-${name}=${value}`,
  );
  return run(
    'sysbench',
    'oltp_read_write',
    '--db-driver=pgsql',
    ...connection,
    '--table-size=100000',
    '--rand-type=uniform',
    ...args,
  );
}

export const sysbench: DrivenWorkload = define({
  name: 'sysbench',
  title: 'oltp_read_write on 100,000 rows with uniform keys (needs sysbench)',
  defaults: { warmUp: 20 },
  driver: {
    prepare: (url) => readWrite(url, 'prepare'),
    send: async (url, seconds, clients) =>
      numberIn(
        await readWrite(url, `--threads=${clients}`, `--time=${seconds}`, 'run'),
        /transactions: +(\d+)/g,
      ),
  },
});

export const pathOf = (file: string): string => benchPath(`workloads/sql/transactions/${file}`);

export function byPgbench(name: string, protocol: 'simple' | 'prepared'): Driver {
  return {
    prepare: (url) =>
      run('psql', '-Xv', 'ON_ERROR_STOP=1', '-f', pathOf(`${name}-schema.sql`), url),
    send: async (url, seconds, clients) =>
      seconds *
      (await pgbench(
        url,
        '-f',
        pathOf(`${name}.sql`),
        `-M${protocol}`,
        `-c${clients}`,
        `-T${seconds}`,
      )),
  };
}

export const selectOnly: DrivenWorkload = define({
  name: 'select-only',
  title: 'the prepared lookup of pgbench, among 100,000 rows',
  driver: {
    prepare: (url) => run('pgbench', '-i', url),
    send: async (url, seconds, clients) =>
      seconds * (await pgbench(url, '-S', '-Mprepared', `-c${clients}`, `-T${seconds}`)),
  },
});

export const orm: DrivenWorkload = define({
  name: 'orm',
  title: 'a request of four statements, with quoted names, comments and literals',
  driver: byPgbench('orm', 'simple'),
});

export const queue: DrivenWorkload = define({
  name: 'queue',
  title: 'adding a job to a queue, and taking the oldest with SKIP LOCKED',
  driver: byPgbench('queue', 'prepared'),
});

export const django: DrivenWorkload = define({
  name: 'django',
  title:
    "one user who searches and edits in Django's admin site, counted in pages (needs Django and psycopg)",
  defaults: { warmUp: 20 },
  driver: {
    prepare: (url) => run('python3', pathOf('admin_site.py'), url),
    send: async (url, seconds) =>
      Number(await run('python3', pathOf('admin_site.py'), url, seconds)),
  },
});

export const optuna: DrivenWorkload = define({
  name: 'optuna',
  title: 'one worker of Optuna, through SQLAlchemy, counted in trials (needs Optuna and psycopg)',
  defaults: { warmUp: 20 },
  driver: {
    prepare: (url) => run('python3', pathOf('optuna_study.py'), url, 0),
    send: async (url, seconds) =>
      Number(await run('python3', pathOf('optuna_study.py'), url, seconds)),
  },
});
