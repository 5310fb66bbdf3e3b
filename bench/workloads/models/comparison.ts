// Compares SQL with parameters against a specialist, by the CPU time of the process that answers.

import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { cpuMs } from '../../harness/cpu-time.ts';
import { median, sum } from '../../harness/percentiles.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import type { Context, Result, Workload } from '../../harness/workload.ts';
import { startLibrary, type Rows, type System } from '../../peers/library.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { analyticSettings, sqlSide } from '../sql/compare-queries.ts';

export interface Case {
  readonly what: string;
  readonly sql: string;
  /** The parameters of each run. */
  readonly runs: readonly (readonly unknown[])[];
  /** Default: the same SQL. */
  readonly peerQuery?: string;
  /** The share of the rows that both systems must have in common. Default: all. */
  readonly agreementMin?: number;
}

/** Starts systems, which are stopped when the workload ends. */
export interface Systems {
  themis(setup: readonly string[]): Promise<System & { readonly node: ThemisServer }>;
  postgres(name: string, setup: readonly string[]): Promise<System>;
  readonly library: typeof startLibrary;
}

export function comparison(
  { defaults, ...described }: Omit<Workload, 'run'>,
  body: (context: Context, systems: Systems) => AsyncIterable<Result>,
): Workload {
  return {
    ...described,
    defaults: { seconds: 4, ...defaults },
    async *run(context) {
      const running: Pick<System, 'stop'>[] = [];
      const started = <T extends Pick<System, 'stop'>>(each: T): T => {
        running.unshift(each);
        return each;
      };
      try {
        yield* body(context, {
          async themis(setup) {
            const node = started(await startThemis(context, { memoryBytes: '2GiB' }));
            await psql(sqlUrlOf(node), ...setup);
            await untilIdle(node.pid);
            return { ...started(await connect('ThemisDB', sqlUrlOf(node), node.pid)), node };
          },
          async postgres(name, setup) {
            const { url } = started(
              await mustStartPostgres(context, [...analyticSettings, 'maintenance_work_mem=1GB']),
            );
            await psql(url, ...setup, 'VACUUM ANALYZE');
            return started(await connect(name, url));
          },
          library: (...given) => started(startLibrary(...given)),
        });
      } finally {
        for (const each of running) await each.stop();
      }
    },
  };
}

/** Opens a connection that prepares its statements. */
export async function connect(name: string, url: string, serverPid?: number): Promise<System> {
  const { client, pid } = await sqlSide(url, [], serverPid);
  const names = new Map<string, string>();
  return {
    name,
    pid,
    async query(text, params = []) {
      if (!names.has(text)) names.set(text, `q${names.size}`);
      return (
        await client.query({ name: names.get(text)!, text, values: [...params], rowMode: 'array' })
      ).rows;
    },
    stop: () => client.end(),
  };
}

/** Waits for merges and for the loading of caches, which would count as the time of queries. */
async function untilIdle(pid: number): Promise<void> {
  for (let before = -Infinity; cpuMs(pid) - before > 10; await setTimeout(200)) before = cpuMs(pid);
}

export async function* compare(
  context: Context,
  own: System,
  peer: System,
  cases: readonly Case[],
): AsyncIterable<Result> {
  for (const each of cases) {
    const { what, sql, peerQuery = sql, agreementMin = 1 } = each;
    const ours = await measure(context, own, each);
    const theirs = await measure(context, peer, { ...each, sql: peerQuery });
    const share = agreement(ours.answers, theirs.answers);
    const note = `${(100 * share).toFixed(1)} % of the rows are the same`;
    if (!(share >= agreementMin)) throw new Error(`${what}: only ${note}`);
    yield* [{ ...ours.result, note }, theirs.result];
  }
}

export async function answersOf(system: System, { sql, runs }: Case): Promise<Rows[]> {
  const answers: Rows[] = [];
  for (const params of runs) answers.push(await system.query(sql, params));
  return answers;
}

/** Repeats all runs until they have used `seconds` of CPU time, and takes the median of the second half of these rounds. */
export async function measure(
  { seconds }: Context,
  system: System,
  given: Case,
): Promise<{ readonly result: Result; readonly answers: readonly Rows[] }> {
  let answers = await answersOf(system, given);
  await untilIdle(system.pid);
  // The peers have no compiler to warm up.
  const budgetMs = seconds * (system.name.startsWith('ThemisDB') ? 1000 : 100);
  const roundsMs: number[] = [];
  while (sum(roundsMs) < budgetMs) {
    const before = cpuMs(system.pid);
    answers = await answersOf(system, given);
    roundsMs.push(cpuMs(system.pid) - before);
  }
  const value = median(roundsMs.slice(roundsMs.length >> 1)) / given.runs.length;
  return { result: { system: system.name, what: given.what, value, unit: 'ms' }, answers };
}

/** The share of the rows that two lists of answers have in common. Numbers are compared to seven digits. */
export function agreement(ours: readonly Rows[], theirs: readonly Rows[]): number {
  const rounded = (value: unknown): unknown =>
    Number.isNaN(Number(value)) ? value : Number(value).toPrecision(7);
  const textsOf = (answers: readonly Rows[]): string[] =>
    answers.flatMap((rows, run) => rows.map((row) => JSON.stringify([run, row.map(rounded)])));
  const found = textsOf(ours);
  const expected = textsOf(theirs);
  const known = new Set(expected);
  return found.filter((row) => known.has(row)).length / Math.max(found.length, expected.length);
}

/** Writes a file, and returns its path. */
export function writeCsv({ folder }: Context, name: string, rows: Rows): string {
  const path = join(folder, `${name}.csv`);
  const field = (value: unknown): unknown =>
    typeof value === 'string' ? `"${value.replaceAll('"', '""')}"` : value;
  writeFileSync(path, rows.map((row) => `${row.map(field).join()}\n`).join(''));
  return path;
}

export function copy(table: string, csvPath: string): string {
  return `\\copy ${table} FROM '${csvPath}' CSV`;
}

/** The path of a file of the package `vega-datasets`. */
export function datasetPath(name: string): string {
  return join(dirname(createRequire(import.meta.url).resolve('vega-datasets')), '../data', name);
}

/** Picks items at equal distances. */
export function sample<T>(items: readonly T[], count: number): T[] {
  return Array.from({ length: count }, (_, i) => items[Math.floor((i * items.length) / count)]!);
}
