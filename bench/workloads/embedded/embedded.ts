// What a user of `open()` does, beside PostgreSQL with its client, PGlite and better-sqlite3.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cpuMs, familyCpuSeconds, untilQuiet } from '../../harness/cpu-time.ts';
import { inTurn } from '../../harness/percentiles.ts';
import { run } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Context, Result, Workload } from '../../harness/workload.ts';
import { mustStartPostgres, type Postgres } from '../../peers/postgres.ts';
import type { Place } from './drivers.ts';
import type { Setup, Task } from './program-process.ts';
import { placeOfThemis, startProgram, type Program } from './program.ts';
import { connectAll, sendMany, throughPg } from './protocols.ts';
import { batchRows, createTracker, projects } from './tracker.ts';

const smallRows = 5000;
const peers = ['@electric-sql/pglite@0.6.4', 'better-sqlite3@12', 'drizzle-orm@0.45.4', 'pg@8'];

interface Step {
  readonly task: Task;
  readonly count: number;
  /** A step without a name only prepares the next one. */
  readonly what?: string;
  readonly rows?: number;
}

/** One process takes these steps in order, so only the first is that of a new process. */
const steps: readonly Step[] = [
  { task: 'read', count: 1000, what: 'the first reads' },
  { task: 'read', count: 5000 },
  { task: 'read', count: 5000, what: 'read' },
  { task: 'page', count: 2000 },
  { task: 'page', count: 1000, what: 'page' },
  { task: 'occasional insert', count: 5 },
  { task: 'occasional insert', count: 40, what: 'insert' },
  { task: 'transaction', count: 1000 },
  { task: 'transaction', count: 500, what: 'transaction' },
  { task: 'batch', count: 5 },
  { task: 'batch', count: 10, what: 'row of a batch', rows: batchRows },
];

const liveSteps = (['own pages', 'one page'] as const).flatMap((pages): Step[] => [
  { task: `subscribe to ${pages}`, count: 1 },
  { task: 'watched insert', count: 100 },
  { task: 'watched insert', count: 100, what: `insert with ${projects} subscribers to ${pages}` },
]);

export const embedded: Workload = {
  name: 'embedded',
  title: 'CPU time of a program with its database, and of a page through each protocol',
  defaults: { rows: 100_000, rounds: 3 },
  async *run(context) {
    const selects = (part: string): boolean =>
      context.only.length === 0 || context.only.includes(part);
    const postgres = context.noPostgres ? undefined : await mustStartPostgres(context);
    try {
      if (selects('protocols')) yield* measureProtocols(context, postgres);
      if (!selects('SQL') && !selects('Drizzle')) return;
      const library = await installPeers(context);
      for (const rows of new Set([smallRows, context.rows]))
        for (const api of ['SQL', 'Drizzle'].filter(selects)) {
          const drizzle = api === 'Drizzle' ? library : undefined;
          for (const place of await placesOf(context, `${api}_${rows}`, library, postgres))
            for await (const result of measure(context, { ...place, rows, drizzle }, postgres))
              yield { ...result, what: `${result.what}, ${api}, ${rows} rows` };
        }
    } finally {
      await postgres?.stop();
    }
  },
};

/** better-sqlite3 is built for one version of Node.js. */
async function installPeers({ inputs }: Context): Promise<string> {
  const folder = join(inputs, `embedded-${process.versions.modules}`);
  if (existsSync(join(folder, 'node_modules/better-sqlite3/build'))) return folder;
  await run('npm', 'install', '--ignore-scripts', '--prefix', folder, ...peers);
  await run('npm', 'run', 'install', '--prefix', join(folder, 'node_modules/better-sqlite3'));
  return folder;
}

async function placesOf(
  context: Context,
  name: string,
  library: string,
  postgres: Postgres | undefined,
): Promise<Place[]> {
  const own = placeOfThemis(context, name);
  if (postgres === undefined) return [own];
  await postgres.pool.query(`CREATE DATABASE "${name}"`);
  return [
    own,
    { system: 'PostgreSQL', location: new URL(name, postgres.url).href, library },
    { system: 'PGlite', location: `${own.location}.pglite`, library },
    { system: 'SQLite', location: `${own.location}.sqlite`, library },
  ];
}

async function* measure(
  { scale }: Context,
  setup: Setup,
  postgres: Postgres | undefined,
): AsyncIterable<Result> {
  const { system } = setup;
  const server = system === 'PostgreSQL' ? postgres!.pid : undefined;
  const serverMs = (): number => (server === undefined ? 0 : 1000 * familyCpuSeconds(server));
  const totalMs = ({ pid }: Program): number => cpuMs(pid) + serverMs();
  // The second of these runs leaves the folder and the compile cache as an earlier start would.
  for (const task of ['load', 'read'] as const) {
    const earlier = await startProgram(setup);
    try {
      await earlier.perform(task, 1);
    } finally {
      await earlier.stop();
    }
  }
  if (server !== undefined) await untilQuiet(server);
  const startMs = serverMs();
  const program = await startProgram(setup);
  try {
    await program.perform('read', 1);
    yield { system, what: 'start', value: totalMs(program) - startMs, unit: 'ms' };
    for (const step of setup.drizzle === undefined ? [...steps, ...liveSteps] : steps) {
      const count = step.count === 1 ? 1 : Math.ceil(step.count * scale);
      const beforeMs = totalMs(program);
      await program.perform(step.task, count);
      const value = (1000 * (totalMs(program) - beforeMs)) / count / (step.rows ?? 1);
      if (step.what !== undefined) yield { system, what: step.what, value, unit: 'µs' };
    }
  } finally {
    await program.stop();
  }
}

/** The time includes that of the client, which is this process. */
async function* measureProtocols(
  context: Context,
  postgres: Postgres | undefined,
): AsyncIterable<Result> {
  const count = Math.ceil(2000 * context.scale);
  const themis = await startThemis(context);
  const protocols = await connectAll(themis);
  try {
    await createTracker(async (text) => (await themis.client.sql(text)).rows, smallRows);
    const sides = Object.values(protocols.byName).map((send) => ({ send, pid: themis.pid }));
    if (postgres !== undefined) {
      await createTracker(
        async (text) => (await postgres.pool.query<object>(text)).rows,
        smallRows,
      );
      sides.push({ send: throughPg(postgres.pool), pid: postgres.pid });
    }
    const values = await inTurn(sides, context.rounds, async ({ send, pid }) => {
      const totalMs = (): number =>
        cpuMs(process.pid) + (pid === themis.pid ? cpuMs(pid) : 1000 * familyCpuSeconds(pid));
      const beforeMs = totalMs();
      await sendMany(send, 'page', count, smallRows);
      return (1000 * (totalMs() - beforeMs)) / count;
    });
    for (const [i, name] of Object.keys(protocols.byName).entries()) {
      const what = `page through ${name}`;
      yield { system: 'ThemisDB', what, value: values[i]!, unit: 'µs' };
      if (postgres !== undefined)
        yield { system: 'PostgreSQL', what, value: values.at(-1)!, unit: 'µs', note: 'through pg' };
    }
  } finally {
    await protocols.close();
    await themis.stop();
  }
}
