// Compares pgbench and COPY on ThemisDB and on PostgreSQL, and the server's CPU time for the same queries in SQL and in AQL.
// `npm run build && node bench/sql.mjs [seconds per run]` needs PostgreSQL with pgbench.
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ServerCluster } from '../packages/testing/dist/server-cluster.js';
import { startPostgres } from './dist/postgres.js';

const seconds = Number(process.argv[2] ?? 5);
const rounds = 3;
const copiedRows = 200_000;
const schema = `
  CREATE TABLE pgbench_branches (bid int PRIMARY KEY, bbalance int, filler char(88));
  CREATE TABLE pgbench_accounts (aid int PRIMARY KEY, bid int, abalance int, filler char(84));
  CREATE INDEX ON pgbench_accounts (bid);
  INSERT INTO pgbench_branches VALUES (1, 0)`;
const fill = (n) =>
  `INSERT INTO pgbench_accounts SELECT n, n % 1000, n % 97, '' FROM generate_series(${n * 10_000 + 1}, ${(n + 1) * 10_000}) n`;

/** Each entry has a query in SQL and in AQL, and the number of times that one run sends it. */
const pairs = {
  'by key': [
    'SELECT abalance FROM pgbench_accounts WHERE aid = $1',
    'FOR a IN pgbench_accounts FILTER a._key == TO_STRING(@n) RETURN [a.abalance]',
    6000,
  ],
  '100 rows by index': [
    'SELECT aid, abalance FROM pgbench_accounts WHERE bid = $1',
    'FOR a IN pgbench_accounts FILTER a.bid == @n RETURN [a.aid, a.abalance]',
    1500,
  ],
  'scan and group': [
    'SELECT bid, count(*), sum(abalance) FROM pgbench_accounts WHERE abalance <> $1 GROUP BY bid',
    'FOR a IN pgbench_accounts FILTER a.abalance != @n COLLECT b = a.bid AGGREGATE c = COUNT(1), s = SUM(a.abalance) RETURN [b, c, s]',
    16,
  ],
  join: [
    'SELECT a.aid, b.abalance FROM pgbench_accounts a JOIN pgbench_accounts b ON b.aid = a.abalance WHERE a.bid = $1',
    'FOR a IN pgbench_accounts FILTER a.bid == @n FOR b IN pgbench_accounts FILTER b._key == TO_STRING(a.abalance) RETURN [a.aid, b.abalance]',
    800,
  ],
};

const run = async (program, ...flags) => (await promisify(execFile)(program, flags)).stdout;
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];

/** Alternates between the contenders, after one round of warming up, and returns the median of each. */
async function medians(contenders) {
  const results = contenders.map(() => []);
  for (let round = 0; round <= rounds; round++)
    for (const [i, measure] of contenders.entries()) results[i].push(await measure());
  return results.map((each) => median(each.slice(1)));
}

async function pgbench(url, flags) {
  const output = await run('pgbench', ...`-n -c 16 -T ${seconds} ${flags}`.split(' '), url);
  if (!output.includes('failed transactions: 0 ')) throw new Error(output);
  return Number(/tps = ([\d.]+)/.exec(output)[1]);
}

/** Returns rows per second. */
async function copy(url, file) {
  const table = 'CREATE TABLE copied (id int PRIMARY KEY, n int, label text)';
  await run('psql', '-X', url, '-c', 'DROP TABLE IF EXISTS copied', '-c', table);
  const startMs = performance.now();
  await run('psql', '-Xv', 'ON_ERROR_STOP=1', url, '-c', `\\copy copied FROM ${file}`);
  return (1000 * copiedRows) / (performance.now() - startMs);
}

async function compare(name, urls, measure) {
  const [ours, theirs] = await medians(urls.map((url) => () => measure(url)));
  console.log(
    `${name}: ${ours.toFixed(0)}/s, PostgreSQL ${theirs.toFixed(0)}/s, ratio ${(ours / theirs).toFixed(2)}`,
  );
}

async function cpuMicroseconds(server, path, bodyOf, count) {
  const before = server.cpuSeconds();
  let sent = 0;
  const client = async () => {
    while (sent++ < count) {
      const body = JSON.stringify(bodyOf(1 + Math.floor(Math.random() * 999)));
      const response = await fetch(server.url + path, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body,
      });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    }
  };
  await Promise.all(Array.from({ length: 8 }, client));
  return (1e6 * (server.cpuSeconds() - before)) / count;
}

const folder = mkdtempSync(join(tmpdir(), 'themis-sql-'));
const postgres = await startPostgres(join(folder, 'postgres'));
const [server] = (await ServerCluster.make({ folder, nodes: 1 })).nodes;
try {
  server.start();
  await server.untilReady();
  const urls = [
    `postgres://postgres@${new URL(server.url).host}`,
    postgres.pool.options.connectionString,
  ];
  const statements = [
    ...schema.split(';'),
    ...Array.from({ length: 10 }, (_, n) => fill(n)),
    'ANALYZE',
  ];
  for (const url of urls)
    await run('psql', '-Xv', 'ON_ERROR_STOP=1', url, ...statements.flatMap((text) => ['-c', text]));
  for (const flags of ['-S -M simple', '-S -M prepared'])
    await compare(`pgbench ${flags}`, urls, (url) => pgbench(url, flags));
  for (const [name, [sql, aql, count]] of Object.entries(pairs)) {
    const [inSql, inAql] = await medians([
      () => cpuMicroseconds(server, '/query/sql', (n) => ({ query: sql, params: [n] }), count),
      () => cpuMicroseconds(server, '/query/aql', (n) => ({ query: aql, params: { n } }), count),
    ]);
    console.log(
      `${name}: SQL ${inSql.toFixed(0)} µs, AQL ${inAql.toFixed(0)} µs, ratio ${(inSql / inAql).toFixed(2)}`,
    );
  }
  for (const url of urls) await run('pgbench', '-i', url);
  for (const flags of ['-M simple', '-M prepared', '-N -M prepared'])
    await compare(`pgbench ${flags}`, urls, (url) => pgbench(url, flags));
  const file = join(folder, 'rows.tsv');
  const line = (_, n) => `${n}\t${n % 97}\tlabel ${n}\n`;
  writeFileSync(file, Array.from({ length: copiedRows }, line).join(''));
  await compare('COPY', urls, (url) => copy(url, file));
} finally {
  await Promise.all([server.stop(), postgres?.stop()]);
  rmSync(folder, { recursive: true });
}
