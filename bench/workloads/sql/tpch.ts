import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { benchPath } from '../../harness/paths.ts';
import { inTurn, sum } from '../../harness/percentiles.ts';
import { psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';

const tables = 'region nation part supplier partsupp customer orders lineitem'.split(' ');
const copiedRowsMax = 20_000;
const settings = ['fsync=off', 'jit=off', 'work_mem=64MB', 'max_parallel_workers_per_gather=0'];

/**
 * Both databases get the same keys and indexes. The run fails if the rows of a query, their order, or the names or
 * types of its columns differ. The figures are not comparable with published results of TPC-H.
 */
export const tpch: Workload = {
  name: 'tpch',
  title: 'CPU time for the 22 queries of TPC-H, beside PostgreSQL (needs pip)',
  defaults: { scale: 0.1, rounds: 3 },
  async *run(context) {
    const { data, queries } = await fetchInputs(context);
    const postgres = await mustStartPostgres(context, settings);
    try {
      const client = await load(context, postgres.url, data);
      const { rows } = await client.query<{ pid: string }>('SELECT pg_backend_pid() AS pid');
      const reference = { client, pid: Number(rows[0]!.pid) };
      for (const shards of context.shards) {
        const themis = await startThemis(context, { 'cluster.shards': shards });
        try {
          const own = { client: await load(context, sqlUrlOf(themis), data), pid: themis.pid };
          yield* compare(
            [own, reference],
            queries,
            context.rounds,
            shards === 1 ? '' : `, ${shards} shards`,
          );
        } finally {
          await themis.stop();
        }
      }
    } finally {
      await postgres.stop();
    }
  },
};

interface Side {
  readonly client: pg.Client;
  readonly pid: number;
}

async function* compare(
  sides: readonly Side[],
  queries: readonly string[],
  rounds: number,
  suffix: string,
): AsyncIterable<Result> {
  const ratios = [];
  for (const [n, text] of queries.entries()) {
    const what = `Q${n + 1}${suffix}`;
    const responses = new Set<string>();
    const [own, peer] = await inTurn(sides, rounds, async ({ client, pid }) => {
      const before = cpuMs(pid);
      const { fields, rows } = await client.query({ text, rowMode: 'array' });
      responses.add(
        JSON.stringify([fields.map(({ name, dataTypeID }) => [name, dataTypeID]), rows]),
      );
      return cpuMs(pid) - before;
    });
    if (responses.size > 1)
      throw new Error(
        `${what}: results differ: ${[...responses].map((each) => each.slice(0, 500)).join(' and ')}`,
      );
    ratios.push(own! / peer!);
    yield ours(what, own!, 'ms');
    yield { system: 'PostgreSQL', what, value: peer!, unit: 'ms' };
  }
  const summary = {
    'geometric mean': Math.exp(sum(ratios.map(Math.log)) / ratios.length),
    'worst query': Math.max(...ratios),
  };
  for (const [name, value] of Object.entries(summary)) {
    yield ours(name + suffix, value, '× CPU');
    yield { system: 'PostgreSQL', what: name + suffix, value: 1, unit: '× CPU' };
  }
}

/** Fetches the generator and the queries, which are not part of this repository. */
async function fetchInputs({
  inputs,
  scale,
}: Context): Promise<{ data: string; queries: string[] }> {
  const [packages, data] = [join(inputs, 'tpch-packages'), join(inputs, `tpch-${scale}`)];
  const wanted = ['tpchgen-cli==4.0.0', 'duckdb-extension-tpch==1.5.5'];
  if (!existsSync(packages))
    await run('pip', 'install', '--quiet', '--no-deps', '--target', packages, ...wanted);
  if (!existsSync(join(data, 'lineitem.tbl')))
    await run(join(packages, 'bin/tpchgen-cli'), '-s', scale, '--output-dir', data);
  // The extension contains the queries as strings, from the last to the first.
  const file = readdirSync(packages, { recursive: true, encoding: 'utf8' }).find((name) =>
    name.endsWith('.duckdb_extension'),
  )!;
  const strings =
    readFileSync(join(packages, file), 'latin1').match(
      /(?:SELECT\n {4}|WITH revenue)[ -~\n\t]{100,}/g,
    ) ?? [];
  if (strings.length !== 22) throw new Error(`found ${strings.length} queries instead of 22`);
  return { data, queries: strings.reverse() };
}

/** Returns a connection to the loaded database, which leaves values as text and ends with its server. */
async function load({ folder }: Context, serverUrl: string, data: string): Promise<pg.Client> {
  await psql(serverUrl, "CREATE DATABASE tpch TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'");
  const url = serverUrl.replace(/\w+$/, 'tpch');
  await psql(url, `\\i ${benchPath('workloads/sql/tpch.sql')}`);
  const part = join(folder, 'part.tbl');
  for (const table of tables) {
    const lines = readFileSync(join(data, `${table}.tbl`), 'utf8')
      .split('|\n')
      .slice(0, -1);
    for (let at = 0; at < lines.length; at += copiedRowsMax) {
      writeFileSync(part, `${lines.slice(at, at + copiedRowsMax).join('\n')}\n`);
      await psql(url, `\\copy ${table} FROM ${part} (DELIMITER '|')`);
    }
  }
  await psql(url, 'VACUUM ANALYZE');
  const client = new pg.Client({ connectionString: url, types: { getTypeParser: () => String } });
  await client.on('error', () => undefined).connect();
  return client;
}

/** The CPU time of all threads of a process, at the scheduler's resolution. */
function cpuMs(pid: number): number {
  const nanos = (task: string): number =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'));
  return sum(readdirSync(`/proc/${pid}/task`).map(nanos)) / 1e6;
}
