// What session processes gain on this machine, and how much of the work remains on their owner's event loop.
import { mkdtempSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { mainThreadCpuSecondsOf } from '@themisdb/testing/server-process';
import { familyCpuSeconds } from '../../harness/cpu-time.ts';
import { pgbench, psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { metrics } from '../cost/meters.ts';
import { beside, longWork } from './giving-way.ts';
import {
  byPgbench,
  orm,
  queue,
  selectOnly,
  settledCpuSeconds,
  sysbench,
  tpcc,
  type Driver,
} from './transactions.ts';

const report = byPgbench('report', 'prepared');

const loads: readonly { name: string; driver: Driver; clientsPerProcess: number }[] = [
  { name: 'lookups', driver: selectOnly.driver, clientsPerProcess: 4 },
  { name: 'reports', driver: report, clientsPerProcess: 2 },
  { name: 'sysbench', driver: sysbench.driver, clientsPerProcess: 4 },
  { name: 'TPC-C', driver: tpcc.driver, clientsPerProcess: 4 },
  { name: 'ORM', driver: orm.driver, clientsPerProcess: 4 },
  { name: 'queue', driver: queue.driver, clientsPerProcess: 4 },
];

const sessionCount = Math.max(2, availableParallelism() - 1);
const computedCores = 8;
const postgresWarmUpSeconds = 3;

/** The costs of one transaction, with times in seconds. */
interface Costs {
  readonly rate: number;
  readonly cpu: number;
  /** The CPU time of the first process's main thread. */
  readonly loop: number;
  readonly calls: number;
}

export const processes: Workload = {
  name: 'processes',
  title:
    'a node with session processes, against one process and PostgreSQL (needs go-tpc and sysbench)',
  defaults: { warmUp: 20 },
  async *run(context) {
    const isWanted = (name: string): boolean =>
      context.only.length === 0 || context.only.includes(name);
    for (const { name, driver, clientsPerProcess } of loads.filter((each) => isWanted(each.name))) {
      const clients = clientsPerProcess * sessionCount;
      const one = await costsOf(context, driver, clients, 1);
      const several = await costsOf(context, driver, clients, sessionCount);
      yield* compare(name, one, several);
      if (!context.noPostgres) yield await ofPostgres(context, name, driver, clients);
    }
    if (isWanted('neighbours')) yield* neighbours(context);
    if (isWanted('uncached')) yield* uncached(context);
  },
};

function* compare(name: string, one: Costs, several: Costs): Generator<Result> {
  const { rate, cpu, loop, calls } = several;
  const note = `${sessionCount} session processes`;
  // One process is as fast as its event loop. Several are bound by the owner's loop, or by the other cores.
  const computed = one.loop / Math.max(loop, (cpu - loop) / (computedCores - 1));
  yield ours(`${name}: rate`, rate, 'commits/s', note);
  yield ours(`${name}: speed-up`, rate / one.rate, 'score', note);
  yield ours(`${name}: CPU time over one process`, cpu / one.cpu, '');
  yield ours(`${name}: the owner's loop`, loop / one.loop, '');
  yield ours(`${name}: calls`, Number(calls.toFixed(1)), '');
  yield ours(`${name}: computed speed-up`, computed, 'score', `on ${computedCores} cores`);
}

async function costsOf(
  context: Context,
  driver: Driver,
  clients: number,
  count: number,
): Promise<Costs> {
  const { seconds, warmUp, folder } = context;
  const themis = await startThemis(context, { processes: count });
  try {
    const url = sqlUrlOf(themis);
    await driver.prepare(url);
    await driver.send(url, warmUp, clients);
    const endCounts = await metrics([themis.server], folder);
    const {
      result: done,
      cpu,
      loop,
    } = await timed(themis, () => driver.send(url, seconds, clients));
    const calls = (await endCounts())['owner calls'] ?? 0;
    await driver.check?.(url);
    return { rate: done / seconds, cpu: cpu / done, loop: loop / done, calls: calls / done };
  } finally {
    await themis.stop();
  }
}

async function timed<Value>(
  { pid }: ThemisServer,
  work: () => Promise<Value>,
): Promise<{ result: Value; cpu: number; loop: number }> {
  const before = { cpu: familyCpuSeconds(pid), loop: mainThreadCpuSecondsOf(pid) };
  const result = await work();
  const cpu = (await settledCpuSeconds(pid)) - before.cpu;
  return { result, cpu, loop: mainThreadCpuSecondsOf(pid) - before.loop };
}

async function ofPostgres(
  context: Context,
  name: string,
  driver: Driver,
  clients: number,
): Promise<Result> {
  const folder = mkdtempSync(join(context.folder, 'postgres-'));
  const { url, stop } = await mustStartPostgres({ ...context, folder });
  try {
    await driver.prepare(url);
    await psql(url, 'VACUUM ANALYZE');
    await driver.send(url, postgresWarmUpSeconds, clients);
    const value = (await driver.send(url, context.seconds, clients)) / context.seconds;
    return { system: 'PostgreSQL', what: `${name}: rate`, value, unit: 'commits/s' };
  } finally {
    await stop();
  }
}

/** How much a client loses to the work of another process. */
async function* neighbours(context: Context): AsyncGenerator<Result> {
  const seconds = Math.ceil(context.seconds / 2);
  const themis = await startThemis(context, { processes: sessionCount });
  const url = sqlUrlOf(themis);
  const lookups = (): Promise<number> => selectOnly.driver.send(url, seconds, 1);
  try {
    await report.prepare(url);
    await report.send(url, seconds, sessionCount);
    const slowdown =
      (await report.send(url, seconds, 1)) / ((await report.send(url, seconds, 2)) / 2);
    yield ours('two reports at once, over one', slowdown, '');
    await selectOnly.driver.prepare(url);
    await selectOnly.driver.send(url, seconds, sessionCount);
    const alone = await lookups();
    yield ours(
      'lookups beside a report',
      (await beside(url, longWork.query, lookups)) / alone,
      'score',
    );
  } finally {
    await themis.stop();
  }
}

/** The owner's share of reads from the files, after a restart. */
async function* uncached(context: Context): AsyncGenerator<Result> {
  const themis = await startThemis(context, { processes: sessionCount });
  const url = sqlUrlOf(themis);
  const reads = {
    'a first scan': () => psql(url, 'SELECT sum(abalance), max(filler) FROM pgbench_accounts'),
    'uncached lookups': () => pgbench(url, '-S', '-Mprepared', '-t20000'),
  };
  try {
    await run('pgbench', '-i', '-s10', url);
    for (const [name, read] of Object.entries(reads)) {
      await themis.restart();
      await psql(url, 'SELECT 1');
      const { cpu, loop } = await timed<unknown>(themis, read);
      yield ours(`the owner's share of ${name}`, loop / cpu, '');
    }
  } finally {
    await themis.stop();
  }
}
