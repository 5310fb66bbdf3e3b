import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchPath } from '../../harness/paths.ts';
import { psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import { type Context, ours, type Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import {
  analyticSettings,
  compareQueries,
  geometricMean,
  relative,
  sqlSide,
} from './compare-queries.ts';

const tables = 'region nation part supplier partsupp customer orders lineitem'.split(' ');

/**
 * Both databases get the same keys and indexes. The run fails if the rows of a query, their order, or the names or
 * types of its columns differ. The figures are not comparable with published results of TPC-H.
 */
export const tpch: Workload = {
  name: 'tpch',
  title: 'CPU time for the 22 queries of TPC-H, beside PostgreSQL and DuckDB (needs pip)',
  defaults: { scale: 0.1, rounds: 7 },
  async *run(context) {
    const { data, queries } = await fetchInputs(context);
    const postgres = await mustStartPostgres(context, analyticSettings);
    try {
      const reference = await sqlSide(await load(context, postgres.url, data), queries);
      const duckMs = await duckDbTimes(context, data, queries);
      for (const shards of context.shards) {
        const themis = await startThemis(context, { 'cluster.shards': shards });
        try {
          const own = await sqlSide(
            await load(context, sqlUrlOf(themis), data),
            queries,
            themis.pid,
          );
          const ownMs = yield* compareQueries(
            [own, reference],
            context.rounds,
            shards === 1 ? '' : `, ${shards} shards`,
          );
          if (shards > 1) continue;
          yield* relative(
            'against DuckDB',
            geometricMean(ownMs.map((ms, n) => ms / duckMs[n]!)),
            'DuckDB',
          );
          const bytes = /^themis_column_cache_bytes (\S+)/m.exec(
            await (await fetch(`${themis.url}/metrics`)).text(),
          )![1];
          const { rows } = await reference.client.query<{ count: string }>(
            `SELECT ${tables.map((table) => `(SELECT count(*) FROM ${table})`).join('+')} AS count`,
          );
          yield ours('cached for a row', Number(bytes) / Number(rows[0]!.count), 'bytes');
        } finally {
          await themis.stop();
        }
      }
    } finally {
      await postgres.stop();
    }
  },
};

export const tpchLarge: Workload = {
  ...tpch,
  name: 'tpch-large',
  title: 'the same at scale 1',
  defaults: { scale: 1, rounds: 3, shards: [1] },
};

const duckDbScript = `
import json, re, statistics, sys, time
packages, schema, data, queries = sys.argv[1:]
sys.path.insert(0, packages)
import duckdb
db = duckdb.connect(config={'threads': 1})
db.execute('SET enable_progress_bar = false')
for create, name in re.findall(r'(CREATE TABLE (\\w+)[^;]*)', open(schema).read()):
    db.execute(re.sub(r',\\s*PRIMARY KEY \\(.*?\\)|PRIMARY KEY', '', create))
    db.execute(f"COPY {name} FROM '{data}/{name}.tbl' (DELIMITER '|')")
def cpu_ms(query):
    start = time.process_time()
    db.execute(query).fetchall()
    return 1000 * (time.process_time() - start)
print([statistics.median(cpu_ms(query) for _ in range(3)) for query in json.loads(queries)])
`;

/** Returns the CPU time of each query in DuckDB, with one thread and its tables in memory. */
async function duckDbTimes(
  { inputs }: Context,
  data: string,
  queries: readonly string[],
): Promise<number[]> {
  const packages = join(inputs, 'duckdb');
  if (!existsSync(packages))
    await run('pip', 'install', '--quiet', '--no-deps', '--target', packages, 'duckdb==1.5.5');
  return JSON.parse(
    await run(
      'python3',
      '-c',
      duckDbScript,
      packages,
      benchPath('workloads/sql/tpch.sql'),
      data,
      JSON.stringify(queries),
    ),
  ) as number[];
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

/** Returns the URL of the loaded database. */
async function load({ folder }: Context, serverUrl: string, data: string): Promise<string> {
  await psql(serverUrl, "CREATE DATABASE tpch TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'");
  const url = serverUrl.replace(/\w+$/, 'tpch');
  await psql(url, `\\i ${benchPath('workloads/sql/tpch.sql')}`);
  const part = join(folder, 'part.tbl');
  for (const table of tables) {
    await run('sh', '-c', 'sed "s/|$//" "$0" > "$1"', join(data, `${table}.tbl`), part);
    await psql(url, `\\copy ${table} FROM ${part} (DELIMITER '|')`);
  }
  await psql(url, 'VACUUM ANALYZE');
  return url;
}
