// Runs files of SQLite's sqllogictest on PostgreSQL and on ThemisDB. See README.md.
import { createHash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import pg from 'pg';
import { Prng } from '../../../packages/base/dist/index.js';
import { PostgresProcess } from '../../../packages/testing/dist/postgres-process.js';
import { ServerCluster } from '../../../packages/testing/dist/server-cluster.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    files: { type: 'string', default: '50' },
    seed: { type: 'string', default: '1' },
    shards: { type: 'string', default: '1,8' },
    match: { type: 'string', default: '' },
    'queries-max': { type: 'string', default: 'Infinity' },
  },
});
const [corpus] = positionals;
if (corpus === undefined) throw new Error('Name the folder `test` of the corpus.');
const targetRate = 0.999;

/** Yields the records of a file that apply to PostgreSQL. */
function* recordsOf(text) {
  for (const block of text.split(/\r?\n\s*\n/)) {
    const lines = block.split(/\r?\n/).filter((line) => line !== '' && !line.startsWith('#'));
    let applies = true;
    while (/^(skipif|onlyif) /.test(lines[0] ?? '')) {
      const [condition, engine] = lines.shift().split(' ');
      if ((engine === 'postgresql') === (condition === 'skipif')) applies = false;
    }
    const [kind, detail, order] = (lines.shift() ?? '').split(' ');
    if (!applies) continue;
    if (kind === 'halt') return;
    const end = lines.includes('----') ? lines.indexOf('----') : lines.length;
    if (kind === 'statement' || kind === 'query')
      yield {
        kind,
        detail,
        order,
        sql: lines.slice(0, end).join('\n'),
        expected: lines.slice(end + 1),
      };
  }
}

function format(value, type) {
  if (value === null) return 'NULL';
  if (type === 'T') return value === '' ? '(empty)' : value.replace(/[^ -~]/g, '@');
  const number = value === 't' ? 1 : Number.parseFloat(value) || 0;
  return type === 'I' ? String(Math.trunc(number) + 0) : number.toFixed(3);
}

/** Returns the reason why a record fails, or undefined. */
async function failureOf(client, { kind, detail, order, sql, expected }) {
  const result = await client.query({ text: sql, rowMode: 'array' }).catch((error) => error);
  const message = result instanceof Error ? `${result.code} ${result.message}` : undefined;
  if (kind === 'statement' && detail === 'error')
    return message === undefined ? 'no error' : undefined;
  if (kind === 'statement' || message !== undefined) return message;
  const rows = result.rows.map((row) => row.map((value, i) => format(value, detail[i])));
  const values =
    order === 'rowsort'
      ? rows
          .map((row) => row.join('\0'))
          .sort()
          .flatMap((row) => row.split('\0'))
      : rows.flat();
  if (order === 'valuesort') values.sort();
  const text = values.map((value) => `${value}\n`).join('');
  const found = / values hashing to /.test(expected[0] ?? '')
    ? [`${values.length} values hashing to ${createHash('md5').update(text).digest('hex')}`]
    : values;
  return found.join() === expected.join() ? undefined : `returned ${values.slice(0, 20).join()}`;
}

async function inNewDatabase(url, name, work) {
  const types = { getTypeParser: () => String };
  const [admin, client] = [url, url.replace(/\w+$/, name)].map(
    (connectionString) => new pg.Client({ connectionString, types, statement_timeout: 30_000 }),
  );
  await admin.connect();
  await admin.query(`CREATE DATABASE ${name} TEMPLATE template0 LOCALE 'C'`);
  await client.connect();
  await work(client);
  await client.end();
  await admin.query(`DROP DATABASE ${name} WITH (FORCE)`);
  await admin.end();
}

const all = readdirSync(corpus, { recursive: true })
  .filter((name) => name.endsWith('.test') && new RegExp(options.match).test(name))
  .sort();
const prng = new Prng(Number(options.seed));
const files = all
  .map((name) => ({ name, rank: prng.float() }))
  .sort((a, b) => a.rank - b.rank)
  .slice(0, Number(options.files))
  .map(({ name }) => name);

const folder = mkdtempSync(join(tmpdir(), 'themis-sqllogictest-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'jit=off']);
const targets = [];
try {
  for (const shards of options.shards.split(',')) {
    const config = { 'cluster.shards': Number(shards) };
    const {
      nodes: [server],
    } = await ServerCluster.make({
      folder: mkdtempSync(join(folder, 'themis-')),
      nodes: 1,
      config,
    });
    targets.push({ shards, server, passed: 0 });
    server.start();
    await server.untilReady({ timeoutMs: 120_000 });
  }
  let total = 0;
  for (const [i, file] of files.entries()) {
    let queries = 0;
    const records = [...recordsOf(readFileSync(join(corpus, file), 'utf8'))].filter(
      ({ kind }) => kind !== 'query' || ++queries <= Number(options['queries-max']),
    );
    const accepted = [];
    await inNewDatabase(postgres.url, `test_${i}`, async (client) => {
      for (const record of records)
        if ((await failureOf(client, record)) === undefined) accepted.push(record);
    });
    total += accepted.length;
    await Promise.all(
      targets.map((target) =>
        inNewDatabase(
          `postgres://postgres@${new URL(target.server.url).host}/postgres`,
          `test_${i}`,
          async (client) => {
            let failures = 0;
            for (const record of accepted) {
              const failure = await failureOf(client, record);
              if (failure === undefined) target.passed++;
              else if (++failures <= 5)
                console.log(`  ${target.shards} shards: ${record.sql}\n    ${failure}`);
            }
          },
        ),
      ),
    );
    const rates = targets.map(
      ({ shards, passed }) =>
        `${shards} shards ${passed} (${((100 * passed) / total).toFixed(3)} %)`,
    );
    console.log(
      `${i + 1}/${files.length} ${file}: in total, PostgreSQL passes ${total}; ${rates.join(', ')}`,
    );
  }
  if (targets.some(({ passed }) => passed < targetRate * total)) process.exitCode = 1;
} finally {
  await Promise.all([postgres?.end('SIGQUIT'), ...targets.map(({ server }) => server.stop())]);
  rmSync(folder, { recursive: true, force: true });
}
