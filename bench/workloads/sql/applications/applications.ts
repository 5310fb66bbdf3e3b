// Finds cliffs: statements that take over five times PostgreSQL's CPU time, plus 1 ms, on the same data and indexes.
import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type pg from 'pg';
import { cpuMs, untilQuiet } from '../../../harness/cpu-time.ts';
import { median, sum } from '../../../harness/percentiles.ts';
import { sqlUrlOf } from '../../../harness/programs.ts';
import { figure } from '../../../harness/report.ts';
import { startThemis } from '../../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../../harness/workload.ts';
import { mustStartPostgres } from '../../../peers/postgres.ts';
import { analyticSettings, geometricMean, relative, sqlSide } from '../compare-queries.ts';
import { policyRoles, type Draw } from './data.ts';
import { recordApplication } from './recording.ts';
import { applications, install, type Application } from './schemas.ts';
import type { Statement } from './statements.ts';

interface Case extends Statement {
  readonly policy?: string;
  /** The name of its application, if the results of that stand apart. */
  readonly apart: string | undefined;
}

/** ThemisDB, and then PostgreSQL. */
type Servers = readonly { readonly client: pg.Client; readonly pid: number }[];

type Times = Pick<Measured, 'ownMs' | 'peerMs'>;

interface Measured {
  readonly name: string;
  readonly policy: string | undefined;
  readonly apart: Case['apart'];
  /** The times of the warm servers. */
  readonly ownMs: number;
  readonly peerMs: number;
  /** The times of the very first execution, which plans the statement and fills the caches. */
  readonly first: Times;
  /** The times of the `youngRounds` after that. */
  readonly young: Times;
  /** For a cliff: its text and both plans. */
  readonly details: string;
}

/** With 200 cases in a round, these are about the first thousand executions of a server. */
const youngRounds = 5;
/** A statement gets no further rounds once it has used this much CPU time. Its first three may take five times as much. */
const budgetMs = 1000;
/** A statement that takes longer is canceled, and counts with the CPU time that it has used until then. */
const timeout = '60s';
/** On several shards, only one in so many cases runs. */
const shardedSample = 7;

const ratioOf = ({ ownMs, peerMs }: Times): number => ownMs / peerMs;
const isCliff = ({ ownMs, peerMs }: Times): boolean => ownMs > 5 * peerMs + 1;

export const applicationStatements: Workload = {
  name: 'applications',
  title: 'CPU time of the statements that libraries write for the pages of applications',
  defaults: { rounds: 30, shards: [1, 4] },
  async *run(context) {
    await install(join(context.inputs, 'applications'));
    const all = new Map(context.shards.map((shards): [number, Measured[]] => [shards, []]));
    for (const application of applications) {
      const others = applications.filter((each) => each !== application);
      if (others.some(({ name }) => context.only.includes(name))) continue;
      for await (const [shards, measured] of measureApplication(application, context))
        all.get(shards)!.push(measured);
    }
    const report = join(context.inputs, 'applications', 'report.txt');
    writeFileSync(report, '');
    for (const [shards, measured] of all) {
      measured.sort((a, b) => ratioOf(b) - ratioOf(a));
      appendFileSync(report, `On ${shards} shard(s)\n\n`);
      for (const each of measured) appendFileSync(report, `${lineOf(each)}\n${each.details}`);
      for (const each of measured.filter(isCliff).slice(0, 20)) console.error(lineOf(each));
      for (const apart of [undefined, ...applications.map(({ name }) => name)]) {
        const group = measured.filter((each) => each.apart === apart);
        const title = shards === 1 ? apart : `${shards} shards`;
        if (group.length > 0) yield* summaryOf(group, title === undefined ? '' : `, ${title}`);
      }
    }
    console.error(`  ${report} lists all statements, worst first, with both plans of each cliff`);
  },
};

function lineOf(measured: Measured): string {
  const { name, ownMs, peerMs } = measured;
  return `${figure(ratioOf(measured)).padStart(8)} × ${name}: ${figure(ownMs)} ms against ${figure(peerMs)} ms`;
}

function* summaryOf(worstFirst: readonly Measured[], suffix: string): Generator<Result> {
  const samples = worstFirst.map((each) => ratioOf(each).toPrecision(3)).join(' ');
  yield { ...ours(`statements${suffix}`, worstFirst.length, ''), samples };
  yield ours(`cliffs${suffix}`, worstFirst.filter(isCliff).length, `of ${worstFirst.length}`);
  yield* relative(`geometric mean${suffix}`, geometricMean(worstFirst.map(ratioOf)));
  const [worst, peer] = relative(`worst statement${suffix}`, ratioOf(worstFirst[0]!));
  yield* [{ ...worst!, note: worstFirst[0]!.name }, peer!];
  const young = worstFirst.map((each) => each.young);
  yield ours(`cliffs, young server${suffix}`, young.filter(isCliff).length, `of ${young.length}`);
  yield* relative(`young server${suffix}`, geometricMean(young.map(ratioOf)));
  const first = worstFirst.map((each) => ratioOf(each.first));
  yield* relative(`first execution${suffix}`, geometricMean(first));
  for (const policy of suffix === '' ? [undefined, ...policyRoles] : []) {
    const ratios = worstFirst.filter((each) => each.policy === policy).map(ratioOf);
    const what = policy === undefined ? 'without a policy' : `policy by ${policy}`;
    if (ratios.length > 0) yield* relative(what, geometricMean(ratios));
  }
}

async function* measureApplication(
  application: Application,
  context: Context,
): AsyncGenerator<[shards: number, Measured]> {
  const { name, pages } = application;
  const { only } = context;
  const postgres = await mustStartPostgres({ folder: context.folder }, analyticSettings);
  try {
    const recorded = await recordApplication(application, postgres, context);
    const peer = await sqlSide(postgres.url, []);
    const cases = casesOf(recorded.statements, application).filter((each) =>
      only.every((word) => each.name.includes(word)),
    );
    for (const shards of context.shards.filter((count) => count === 1 || pages === undefined)) {
      console.error(`  ${name} on ${shards} shard(s)`);
      const themis = await startThemis(context, { 'cluster.shards': shards });
      try {
        await recorded.loadInto(sqlUrlOf(themis));
        await untilQuiet(themis.pid);
        const own = await sqlSide(sqlUrlOf(themis), [], themis.pid);
        const sample = cases.filter((_, n) => shards === 1 || n % shardedSample === 0);
        for (const measured of await measure(sample, [own, peer])) yield [shards, measured];
      } finally {
        await themis.stop();
      }
    }
  } finally {
    await postgres.stop();
    rmSync(join(context.folder, 'postgres'), { recursive: true });
  }
}

/** Every statement runs without a policy, and a third of them under each policy. Each application has another third. */
function casesOf(statements: readonly Statement[], application: Application): Case[] {
  const third = applications.indexOf(application) % 3;
  const apart = application.pages === undefined ? undefined : application.name;
  return statements.flatMap((given, n) => {
    const statement = { ...given, apart };
    const name = `${application.name}, ${statement.name}`;
    const policies = n % 3 === third && apart === undefined ? policyRoles : [];
    return [
      { ...statement, name: `${name}, no policy` },
      ...policies.map((policy) => ({ ...statement, policy, name: `${name}, policy by ${policy}` })),
    ];
  });
}

/**
 * Runs all cases in turn, round after round, so that none is charged for compiling the code that all of them use. The
 * warm times are the medians of the later half of the rounds.
 */
async function measure(cases: readonly Case[], servers: Servers): Promise<Measured[]> {
  const times = cases.map((): number[][] => []);
  for (let round = 0; cases.some(({ runs }) => round < runs.length); round++)
    for (const [n, each] of cases.entries())
      if (round < each.runs.length && sum(times[n]!.flat()) < (round < 3 ? 5 : 1) * budgetMs)
        times[n]!.push(await runOnBoth(each, round, servers));
  const all: Measured[] = [];
  for (const [n, each] of cases.entries()) {
    const { name, policy, apart } = each;
    const rounds = times[n]!;
    const first = mediansOf(rounds.slice(0, 1));
    const young = rounds.length > 1 ? mediansOf(rounds.slice(1, 1 + youngRounds)) : first;
    const warm = mediansOf(rounds.slice(Math.floor(rounds.length / 2)));
    const details = isCliff(warm) ? await plansOf(each, servers) : '';
    all.push({ name, policy, apart, ...warm, first, young, details });
  }
  return all;
}

function mediansOf(rounds: readonly number[][]): Times {
  return {
    ownMs: median(rounds.map(([own]) => own!)),
    peerMs: median(rounds.map(([, peer]) => peer!)),
  };
}

/** Returns the CPU time of each server. Throws if they return different rows. */
async function runOnBoth(
  { name, runs, policy }: Case,
  round: number,
  servers: Servers,
): Promise<number[]> {
  const { text, values, draw } = runs[round]!;
  const [times, results]: [number[], string[]] = [[], []];
  let isCanceled = false;
  for (const { client, pid } of servers) {
    await client.query(settingsFor(policy, draw));
    const before = cpuMs(pid);
    const { rows } = await client
      .query({ text, values, rowMode: 'array' })
      .catch((cause: unknown) => {
        if ((cause as pg.DatabaseError).code !== '57014')
          throw new Error(`${name} failed: ${text}`, { cause });
        console.error(`  ${name} was canceled after ${timeout}`);
        isCanceled = true;
        return { rows: [] };
      });
    times.push(cpuMs(pid) - before);
    // An order need not be total, as in a join with replies that is sorted by item.
    results.push(
      rows
        .map((row) => JSON.stringify(row))
        .sort()
        .join('\n'),
    );
  }
  if (isCanceled || results[0] === results[1]) return times;
  throw new Error(
    `${name}: the rows differ for ${text} with ${JSON.stringify(values)}:\n${results.join('\nand\n')}`,
  );
}

async function plansOf({ runs, policy }: Case, servers: Servers): Promise<string> {
  const { text, values, draw } = runs.at(-1)!;
  const parts = [`${text} -- ${JSON.stringify(values)}`];
  for (const { client } of servers) {
    await client.query(settingsFor(policy, draw));
    const { rows } = await client.query({ text: `EXPLAIN ${text}`, values, rowMode: 'array' });
    parts.push(rows.join('\n'));
  }
  return `\n${parts.join('\n\n')}\n\n`;
}

function settingsFor(policy: string | undefined, { person }: Draw): string {
  return `SET ROLE ${policy === undefined ? 'NONE' : `by_${policy}`}; SET app.person = '${person}'; SET statement_timeout = '${timeout}'`;
}
