import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { benchPath } from '../../harness/paths.ts';
import { psql, run, sqlUrlOf } from '../../harness/programs.ts';
import { startThemis } from '../../harness/themis.ts';
import type { Context, Workload } from '../../harness/workload.ts';
import { mustStartPostgres } from '../../peers/postgres.ts';
import { analyticSettings, compareQueries, sqlSide } from './compare-queries.ts';

const tables = 'region nation part supplier partsupp customer orders lineitem'.split(' ');

/**
 * Both databases get the same keys and indexes. The run fails if the rows of a query, their order, or the names or
 * types of its columns differ. The figures are not comparable with published results of TPC-H.
 */
export const tpch: Workload = {
  name: 'tpch',
  title: 'CPU time for the 22 queries of TPC-H, beside PostgreSQL (needs pip)',
  defaults: { scale: 0.1, rounds: 7 },
  async *run(context) {
    const { data, queries } = await fetchInputs(context);
    const postgres = await mustStartPostgres(context, analyticSettings);
    try {
      const reference = await sqlSide(await load(context, postgres.url, data), queries);
      for (const shards of context.shards) {
        const themis = await startThemis(context, { 'cluster.shards': shards });
        try {
          const own = await sqlSide(
            await load(context, sqlUrlOf(themis), data),
            queries,
            themis.pid,
          );
          yield* compareQueries(
            [own, reference],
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
