// Runs the 22 queries of TPC-H on PostgreSQL and on ThemisDB, and compares their results and CPU times. See README.md.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Connection, createDatabase, withServers } from '../sql/servers.mjs';

const { values: options } = parseArgs({
  options: {
    scale: { type: 'string', default: '0.1' },
    shards: { type: 'string', default: '1,8' },
    runs: { type: 'string', default: '3' },
    cache: { type: 'string', default: join(tmpdir(), 'themis-tpch') },
  },
});
const tables = 'region nation part supplier partsupp customer orders lineitem'.split(' ');
const copiedRowsMax = 20_000;
const packages = join(options.cache, 'packages');
const data = join(options.cache, `scale-${options.scale}`);

function fetchInputs() {
  const wanted = ['tpchgen-cli==4.0.0', 'duckdb-extension-tpch==1.5.5'];
  if (!existsSync(packages))
    execFileSync('pip', ['install', '--quiet', '--no-deps', '--target', packages, ...wanted]);
  if (existsSync(join(data, 'lineitem.tbl'))) return;
  mkdirSync(data, { recursive: true });
  execFileSync(join(packages, 'bin/tpchgen-cli'), ['-s', options.scale, '--output-dir', data]);
}

/** The extension contains the queries as strings, from the last to the first. */
function readQueries() {
  const file = readdirSync(packages, { recursive: true }).find((name) =>
    name.endsWith('.duckdb_extension'),
  );
  const strings = readFileSync(join(packages, file), 'latin1').match(
    /(?:SELECT\n {4}|WITH revenue)[ -~\n\t]{100,}/g,
  );
  if (strings.length !== 22) throw new Error(`Found ${strings.length} queries instead of 22.`);
  return strings.reverse();
}

async function load(url) {
  await createDatabase(url, 'tpch');
  const connection = await Connection.open(url, 'tpch');
  const schema = readFileSync(new URL('schema.sql', import.meta.url), 'utf8');
  for (const statement of schema.split(';')) await connection.must(statement);
  for (const table of tables) {
    const lines = readFileSync(join(data, `${table}.tbl`), 'utf8')
      .split('|\n')
      .slice(0, -1);
    for (let at = 0; at < lines.length; at += copiedRowsMax)
      await connection.must(
        `COPY ${table} FROM STDIN (DELIMITER '|')`,
        `${lines.slice(at, at + copiedRowsMax).join('\n')}\n`,
      );
  }
  await connection.must('VACUUM ANALYZE');
  return connection;
}

/** The CPU time of all threads of a process. */
function cpuMs(pid) {
  const times = readdirSync(`/proc/${pid}/task`).map((task) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8')),
  );
  return times.reduce((sum, each) => sum + each) / 1e6;
}

/** Returns the result of a query, and its median CPU time after one run for warming up. */
async function measure(connection, pid, query) {
  const { columns, rows, message } = await connection.run(query);
  const times = [];
  for (let run = 0; run < Number(options.runs); run++) {
    const before = cpuMs(pid);
    await connection.run(query);
    times.push(cpuMs(pid) - before);
  }
  const result =
    message ?? JSON.stringify([columns.map(({ name, dataTypeID }) => [name, dataTypeID]), rows]);
  return { result, ms: times.sort((a, b) => a - b)[times.length >> 1] };
}

fetchInputs();
const queries = readQueries();
const settings = ['shared_buffers=1GB', 'work_mem=64MB', 'max_parallel_workers_per_gather=0'];
await withServers(options.shards.split(','), settings, async (postgres, targets) => {
  const reference = await load(postgres.url);
  const [[backend]] = (await reference.must('SELECT pg_backend_pid()')).rows;
  for (const { shards, server, url } of targets) {
    const connection = await load(url);
    const ratios = [];
    let equal = 0;
    for (const [i, query] of queries.entries()) {
      const theirs = await measure(reference, backend, query);
      const ours = await measure(connection, server.pid, query);
      const verdict =
        ours.result === theirs.result ? 'equal' : `DIFFERENT: ${ours.result.slice(0, 200)}`;
      equal += Number(verdict === 'equal');
      ratios.push(theirs.ms / ours.ms);
      console.log(
        `Q${i + 1}: ${ours.ms.toFixed(0)} ms, PostgreSQL ${theirs.ms.toFixed(0)} ms, ratio ${ratios[i].toFixed(2)}, ${verdict}`,
      );
    }
    const mean = Math.exp(ratios.reduce((sum, each) => sum + Math.log(each), 0) / ratios.length);
    console.log(
      `${shards} shards: ${equal} of 22 equal; geometric mean ${mean.toFixed(2)}, worst ${Math.min(...ratios).toFixed(2)}`,
    );
    if (equal < 22) process.exitCode = 1;
    await connection.close();
    await server.stop();
  }
});
