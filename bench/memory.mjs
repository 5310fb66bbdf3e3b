// Runs everything that needs memory at the same time on one server with three shards, and compares the peak of its resident
// memory with `memoryBytes`. Exits with code 1 if the budget was exceeded. Linux only.
//
//   npm run build && node bench/memory.mjs [--memory-mib 640] [--documents 400000]
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Prng } from '@themisdb/base';
import pg from 'pg';
import { familyCpuSeconds } from './dist/cpu-time.js';
import { definitions } from './dist/definitions.js';
import { makeDocument } from './dist/documents.js';
import { startThemis } from './dist/themis.js';

const { values } = parseArgs({
  options: {
    'memory-mib': { type: 'string', default: '640' },
    documents: { type: 'string', default: '400000' },
  },
});
const [budgetMiB, documents] = [Number(values['memory-mib']), Number(values.documents)];
const [dimension, timeoutMs] = [96, 3_600_000];
const rows = { documents, texts: documents / 4, vectors: documents / 20, imported: documents / 2 };
const [prng, sentences] = [new Prng(1), definitions()];
const vector = () => Array.from({ length: dimension }, () => prng.below(2000) / 1000 - 1);
const document = (i) => ({ ...makeDocument(i), body: prng.pick(sentences).padEnd(150, '.') });
const documentOf = {
  documents: document,
  imported: document,
  texts: (i) => ({ _key: `t${i}`, text: `${prng.pick(sentences)}. ${prng.pick(sentences)}` }),
  vectors: (i) => ({ _key: `v${i}`, v: vector() }),
};

const folder = mkdtempSync(join(tmpdir(), 'themis-memory-'));
const flags = {
  '--memory-bytes': `${budgetMiB}MiB`,
  '--cluster-shards': '3',
  '--query-runtime-ms-max': '1h',
  '--limits-request-timeout-ms': '1h',
  '--backup-target': join(folder, 'backup'),
};
const server = await startThemis(join(folder, 'data'), Object.entries(flags).flat());
const { client, pid } = server;
const sql = new pg.Pool({ connectionString: server.url.replace('http://', 'postgres://themis@') });
const aql = (text, bindVars = {}) => client.query(text, bindVars, { timeoutMs }).all();

/** Streams the documents in one request. */
async function load(name) {
  async function* chunks() {
    for (let i = 0; i < rows[name];) {
      const length = Math.min(1000, rows[name] - i);
      const lines = Array.from({ length }, () => `${JSON.stringify(documentOf[name](i++))}\n`);
      yield Buffer.from(lines.join(''));
    }
  }
  const { errors } = await client.collection(name).import(chunks(), { timeoutMs });
  if (errors.length > 0) throw new Error(JSON.stringify(errors[0]));
}

const build = (name, spec) => client.collection(name).createIndex(spec, { timeoutMs });

async function backUp() {
  const path = '/api/admin/backups';
  let job = await client.request('POST', path, { json: { full: true } });
  for (; job.state === 'running'; await sleep(500))
    job = await client.request('GET', `${path}/jobs/${job.id}`);
  if (job.state !== 'done') throw new Error(JSON.stringify(job));
}

async function split() {
  const path = '/api/admin/rebalance';
  await client.request('POST', '/api/admin/shards');
  await client.request('POST', path);
  while ((await client.request('GET', path)).state !== 'balanced') await sleep(500);
}

/** Each client repeats its queries in turn. The first two clients spill to disk. */
const clients = [
  [
    () => aql(`FOR d IN documents SORT d.name, d._key LIMIT ${documents - 1}, 1 RETURN d`),
    () =>
      aql(
        'FOR d IN documents COLLECT e = d.email AGGREGATE a = SUM(d.amount) FILTER a < 1 RETURN e',
      ),
  ],
  [
    () =>
      sql.query(
        `SELECT count(*) FROM documents a JOIN documents b ON a.doc->>'email' = b.doc->>'email' WHERE a.doc->>'body' <> b.doc->>'note'`,
      ),
    () =>
      sql.query(`SELECT doc FROM documents ORDER BY doc->>'body', _key OFFSET ${documents - 1}`),
  ],
  [
    () => sql.query(`SELECT * FROM documents WHERE _key = 'doc-${prng.below(documents)}'`),
    () => sleep(20),
  ],
];
const searches = [
  () =>
    aql(
      'FOR t IN texts LET s = FULLTEXT(t.text, @words) FILTER s > 0 SORT s DESC LIMIT 10 RETURN t',
      {
        words: prng.pick(sentences),
      },
    ),
  () =>
    aql('FOR d IN vectors SORT APPROX_NEAR_COSINE(d.v, @target) DESC LIMIT 10 RETURN d._key', {
      target: vector(),
    }),
  () => sleep(50),
];

/** Runs the clients until `work` has ended, and each of their queries at least once. */
async function beside(work, all) {
  const state = { isOver: false };
  const repeat = async (queries) => {
    do for (const query of queries) await query();
    while (!state.isOver);
  };
  await Promise.all([Promise.all(work).finally(() => (state.isOver = true)), ...all.map(repeat)]);
}

const stages = {
  async load() {
    for (const name of Object.keys(rows)) await client.createCollection({ name });
    for (const name of ['documents', 'texts', 'vectors']) await load(name);
  },
  'import, three index builds, backup and queries': () =>
    beside(
      [
        load('imported'),
        build('documents', { fields: ['amount'] }),
        build('texts', { type: 'text', fields: ['text'] }),
        build('vectors', { type: 'vector', fields: ['v'], params: { dimension } }),
        backUp(),
      ],
      clients,
    ),
  'split, queries and searches': () => beside([split()], [...clients, searches]),
};

try {
  console.log(
    `Node ${process.versions.node}, ${documents} documents, memoryBytes ${budgetMiB} MiB`,
  );
  for (const [name, run] of Object.entries(stages)) {
    const cpuBefore = familyCpuSeconds(pid);
    await run();
    const peakMiB = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))[1] / 1024;
    // This resets the peak.
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    const share = Math.round((100 * peakMiB) / budgetMiB);
    const cpuSeconds = Math.round(familyCpuSeconds(pid) - cpuBefore);
    console.log(
      `${name}: peak ${Math.round(peakMiB)} MiB (${share} %), ${cpuSeconds} s of CPU time`,
    );
    if (peakMiB > budgetMiB) process.exitCode = 1;
  }
} finally {
  await sql.end();
  await server.stop();
  rmSync(folder, { recursive: true });
}
