// Compares SQL with parameters against a specialist, by the CPU time of the process that answers.

import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { Prng } from '@themisdb/base';
import { cpuMs, familyCpuSeconds, untilQuiet } from '../../harness/cpu-time.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import type { Context, Result, Workload } from '../../harness/workload.ts';
import { startLibrary, type Rows, type System } from '../../peers/library.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { analyticSettings, sqlSide } from '../sql/compare-queries.ts';

export interface Case {
  readonly what: string;
  readonly sql: string;
  /** The parameters of each execution. They are used again only after the last, so that few answers come from caches. */
  readonly runs: readonly (readonly unknown[])[];
  /** Default: the same SQL. */
  readonly peerQuery?: string;
  /** The share of the rows that both systems must have in common. Default: all. */
  readonly agreementMin?: number;
  /** See `System.query`. */
  readonly isUnprepared?: boolean;
  /** A write that precedes every tenth execution, whose number is its parameter. Its time counts too. */
  readonly write?: string;
}

export interface Loaded extends System {
  /** The CPU time of each statement of its setup, with the work that it has left to the background. */
  readonly setupSeconds: ReadonlyMap<string, number>;
}

/** Starts systems, which are stopped when the workload ends. */
export interface Systems {
  themis(
    setup: readonly string[],
    shards?: number,
  ): Promise<Loaded & { readonly node: ThemisServer }>;
  postgres(name: string, setup: readonly string[]): Promise<Loaded>;
  readonly library: typeof startLibrary;
}

export function comparison(
  { defaults, ...described }: Omit<Workload, 'run'>,
  body: (context: Context, systems: Systems) => AsyncIterable<Result>,
): Workload {
  return {
    ...described,
    defaults: { seconds: 10, ...defaults },
    async *run(context) {
      const running: Pick<System, 'stop'>[] = [];
      const started = <T extends Pick<System, 'stop'>>(each: T): T => {
        running.unshift(each);
        return each;
      };
      try {
        yield* body(context, {
          async themis(setup, shards = 1) {
            const node = started(
              await startThemis(context, { memoryBytes: '2GiB', 'cluster.shards': shards }),
            );
            const setupSeconds = await runSetup(sqlUrlOf(node), node.pid, setup);
            return {
              ...started(await connect('ThemisDB', sqlUrlOf(node), node.pid)),
              node,
              setupSeconds,
            };
          },
          async postgres(name, setup) {
            const { url, pid } = started(
              await mustStartPostgres(context, [...analyticSettings, 'maintenance_work_mem=1GB']),
            );
            const setupSeconds = await runSetup(url, pid, [...setup, 'VACUUM ANALYZE']);
            return { ...started(await connect(name, url)), setupSeconds };
          },
          library: (...given) => started(startLibrary(...given)),
        });
      } finally {
        for (const each of running) await each.stop();
      }
    },
  };
}

async function runSetup(
  url: string,
  pid: number,
  setup: readonly string[],
): Promise<Map<string, number>> {
  const seconds = new Map<string, number>();
  for (const statement of setup) {
    const before = familyCpuSeconds(pid);
    await psql(url, statement);
    await untilQuiet(pid);
    seconds.set(statement, familyCpuSeconds(pid) - before);
  }
  return seconds;
}

/** The CPU time for each row of the statement of the setup that begins with `start`. */
export function loadCosts(
  what: string,
  start: string,
  rows: number,
  systems: readonly Loaded[],
): Result[] {
  return systems.map(({ name, setupSeconds }) => {
    const [, seconds] = [...setupSeconds].find(([statement]) => statement.startsWith(start))!;
    return { system: name, what, value: (1e6 * seconds) / rows, unit: 'µs' };
  });
}

/** Creates the role `reader`, to which a policy shows the rows of a table whose column `tenant` equals a claim. */
export function tenantPolicy(table: string): string {
  return `CREATE ROLE reader; GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader;
    ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON ${table} USING (tenant = (current_setting('request.jwt.claims')::jsonb ->> 'tenant')::int)`;
}

/** A variant is prepared again, because PostgreSQL chooses a generic plan by the costs of a statement's earlier plans. */
export function variantOf(original: Case, suffix: string): Case {
  return { ...original, what: `${original.what}, ${suffix}`, sql: `${original.sql} -- ${suffix}` };
}

/**
 * Compares cases as the reader of `tenantPolicy`, and then on four shards.
 * @param compareOn Measures some cases on a system and on the peer.
 */
export async function* compareVariants(
  context: Context,
  { own, peer, startSharded }: { own: System; peer: System; startSharded(): Promise<System> },
  cases: readonly Case[],
  compareOn = (system: System, some: readonly Case[]): AsyncIterable<Result> =>
    compare(context, system, () => peer, some),
): AsyncIterable<Result> {
  const named = (suffix: string): Case[] =>
    chosen(
      context,
      cases.map((each) => variantOf(each, suffix)),
    );
  for (const system of [own, peer]) {
    await system.query(`SET request.jwt.claims = '{"tenant": 1}'`);
    await system.query('SET ROLE reader');
  }
  yield* compareOn(own, named('under a policy'));
  for (const system of [own, peer]) await system.query('RESET ROLE');
  const sharded = named('4 shards');
  if (sharded.length > 0) yield* compareOn(await startSharded(), sharded);
}

/** Opens a connection that prepares its statements. */
export async function connect(name: string, url: string, serverPid?: number): Promise<System> {
  const { client, pid } = await sqlSide(url, [], serverPid);
  const names = new Map<string, string>();
  return {
    name,
    pid,
    async query(text, params = [], isUnprepared = false) {
      if (!names.has(text)) names.set(text, `q${names.size}`);
      const statement = { name: isUnprepared ? '' : names.get(text)!, text, values: [...params] };
      return (await client.query({ ...statement, rowMode: 'array' })).rows;
    },
    stop: () => client.end(),
  };
}

/** Waits for merges and for the loading of caches, which would count as the time of queries. */
async function untilIdle(pid: number): Promise<void> {
  for (let before = -Infinity; cpuMs(pid) - before > 10; await setTimeout(200)) before = cpuMs(pid);
}

/** The number of executions after which a measurement ends. The first half warms up. */
export const executionsMax = 20_000;
const firstExecutions = 1000;
const comparedExecutions = 30;

/** The cases whose names contain one of the words of `--only`. */
export function chosen<T extends Pick<Case, 'what'>>({ only }: Context, cases: readonly T[]): T[] {
  return cases.filter(({ what }) => only.length === 0 || only.some((word) => what.includes(word)));
}

/** @param startPeer Called only if a case is chosen. */
export async function* compare(
  context: Context,
  own: System,
  startPeer: () => System | Promise<System>,
  cases: readonly Case[],
): AsyncIterable<Result> {
  let peer: System | undefined;
  for (const each of chosen(context, cases)) {
    const { what, sql, peerQuery = sql, agreementMin = 1 } = each;
    peer ??= await startPeer();
    const ours = await measure(context, own, each);
    const theirs = await measure(context, peer, { ...each, sql: peerQuery }, ours.executions);
    const share = agreement(ours.answers, theirs.answers);
    const note = `${(100 * share).toFixed(1)} % of the rows are the same`;
    if (!(share >= agreementMin)) throw new Error(`${what}: only ${note}`);
    yield* [{ ...ours.result, note: `${ours.result.note}; ${note}` }, theirs.result];
    if (ours.first !== undefined && theirs.first !== undefined) yield* [ours.first, theirs.first];
  }
}

interface Measured {
  /** The mean of the second half of the executions. */
  readonly result: Result;
  /** The mean of the first thousand, if there were as many. */
  readonly first: Result | undefined;
  readonly executions: number;
  /** Those to the first executions. */
  readonly answers: readonly Rows[];
}

/** Executes a query with one set of parameters after another, until it has used `seconds` of CPU time. */
export async function measure(
  { seconds }: Context,
  system: System,
  { what, sql, runs, isUnprepared, write }: Case,
  executions: number = executionsMax,
): Promise<Measured> {
  // The first execution can start work in the background, such as storing the columns of a policy with an index.
  await system.query(sql, runs.at(-1), isUnprepared);
  await untilIdle(system.pid);
  const startMs = cpuMs(system.pid);
  const answers: Rows[] = [];
  const marks = [{ count: 0, ms: 0 }];
  for (let count = 1; count <= executions && marks.at(-1)!.ms < 1000 * seconds; count++) {
    if (write !== undefined && count % 10 === 0) await system.query(write, [count]);
    const rows = await system.query(sql, runs[(count - 1) % runs.length], isUnprepared);
    if (count <= Math.min(comparedExecutions, runs.length)) answers.push(rows);
    if (count < 100 || count % 20 === 0) marks.push({ count, ms: cpuMs(system.pid) - startMs });
  }
  const last = marks.at(-1)!;
  const middle = marks.findLast(({ count }) => count <= last.count / 2)!;
  const early = marks.find(({ count }) => count === firstExecutions);
  const common = { system: system.name, unit: 'ms' };
  const value = (last.ms - middle.ms) / (last.count - middle.count);
  return {
    result: { ...common, what, value, note: `after ${middle.count} executions` },
    first: early && { ...common, what: `${what}, first thousand`, value: early.ms / early.count },
    executions: last.count,
    answers,
  };
}

/** Draws the parameters of all executions. */
export function drawn(draw: (prng: Prng) => readonly unknown[]): Case['runs'] {
  const prng = new Prng(7);
  return Array.from({ length: executionsMax }, () => draw(prng));
}

/** The share of the rows that two lists of answers have in common, up to the end of the shorter. Numbers are compared to seven digits. */
export function agreement(ours: readonly Rows[], theirs: readonly Rows[]): number {
  const rounded = (value: unknown): unknown =>
    Number.isNaN(Number(value)) ? value : Number(value).toPrecision(7);
  const textsOf = (answers: readonly Rows[]): string[] =>
    answers
      .slice(0, Math.min(ours.length, theirs.length))
      .flatMap((rows, run) => rows.map((row) => JSON.stringify([run, row.map(rounded)])));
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
