// Loads about 20 GB into one server with a `memoryBytes` of 1 GiB, and then queries, kills, restarts and backs it up.
// The run has stages. It records its progress in the folder, so that the same command resumes it. Linux only.
//
//   npm run build && node bench/big-run.mjs FOLDER [--scale 0.01] [STAGE ...]
//   node bench/big-run-plot.mjs FOLDER OUT.svg
import { execFile } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs, promisify } from 'node:util';
import { Prng } from '@themisdb/base';
import { familyCpuSeconds } from './dist/cpu-time.js';
import { definitions, searches } from './dist/definitions.js';
import { makeDocument } from './dist/documents.js';
import { startThemis } from './dist/themis.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { scale: { type: 'string', default: '1' } },
});
const [folder, ...chosen] = positionals;
const scaled = (count) => Math.ceil(count * Number(values.scale));
const rows = { documents: scaled(9_200_000), texts: scaled(5_000_000), vectors: scaled(1_000_000) };
const dimension = 96;
const timeoutMs = 10 * 3_600_000;
const run = promisify(execFile);

mkdirSync(folder, { recursive: true });
const statePath = join(folder, 'state.json');
const state = existsSync(statePath) ? JSON.parse(readFileSync(statePath, 'utf8')) : {};
const save = () => writeFileSync(statePath, JSON.stringify(state, undefined, 2));

const sentences = definitions();
const bodies = Array.from({ length: 4096 }, (_, i) =>
  sentences
    .slice(i * 28, i * 28 + 200)
    .join('. ')
    .replaceAll(/[^\w .,]/g, '')
    .slice(0, 1750),
);
const normal = (prng) => (prng.float() + prng.float() + prng.float() - 1.5) * 2;
const centres = Array.from({ length: 2000 }, (_, i) => {
  const prng = new Prng(i + 1);
  return Array.from({ length: dimension }, () => normal(prng));
});
const vectorOf = (prng) =>
  prng.pick(centres).map((each) => Math.round((each + 0.7 * normal(prng)) * 1000) / 1000);
const lineOf = {
  documents: (i) => `${JSON.stringify(makeDocument(i)).slice(0, -1)},"body":"${bodies[i % 4096]}"}`,
  texts: (i, prng) =>
    JSON.stringify({ _key: `t${i}`, text: `${prng.pick(sentences)}. ${prng.pick(sentences)}` }),
  vectors: (i, prng) => JSON.stringify({ _key: `v${i}`, v: vectorOf(prng) }),
};

const start = () =>
  startThemis(join(folder, 'data'), [
    '--memory-bytes',
    '1GiB',
    '--query-runtime-ms-max',
    '10h',
    '--limits-request-timeout-ms',
    '10h',
    '--backup-target',
    resolve(folder, 'backup'),
  ]);
let server = await start();
const query = (text, bindVars = {}) => server.client.query(text, bindVars, { timeoutMs }).all();

async function load(name, result) {
  if (result.rows === undefined) await server.client.createCollection({ name });
  Object.assign(result, { rows: result.rows ?? 0, bytes: result.bytes ?? 0 });
  const collection = server.client.collection(name);
  while (result.rows < rows[name]) {
    const prng = new Prng(result.rows + 1);
    const length = Math.min(20_000, rows[name] - result.rows);
    const lines = Array.from({ length }, (_, i) => lineOf[name](result.rows + i, prng)).join('\n');
    // After an interruption, the key makes the server skip the lines that it has committed.
    const { errors } = await collection.import(lines, { idempotencyKey: `${name}-${result.rows}` });
    if (errors.length > 0) throw new Error(JSON.stringify(errors[0]));
    result.rows += length;
    result.bytes += lines.length;
    save();
  }
}

/** A build continues after its request has timed out, and the same request waits for it again. */
async function build(name, spec) {
  for (;;) {
    try {
      return await server.client.collection(name).createIndex(spec, { timeoutMs });
    } catch (error) {
      if (error.code !== 'UNKNOWN_OUTCOME') throw error;
    }
  }
}

async function expectRows(text, expected) {
  const [found] = await query(text);
  if (found !== expected) throw new Error(`${text} returned ${found} instead of ${expected}`);
}

const searchText = (words) =>
  query(
    'FOR t IN texts LET s = FULLTEXT(t.text, @words) FILTER s > 0 SORT s DESC LIMIT 10 RETURN t._key',
    { words },
  );
const searchVectors = (target, recall = 0.95) =>
  query(
    `FOR d IN vectors SORT APPROX_NEAR_COSINE(d.v, @target, { recall: ${recall} }) DESC LIMIT 10 RETURN d._key`,
    { target },
  );

async function latenciesMs(inputs, search) {
  const times = [];
  for (const each of inputs) {
    const began = performance.now();
    await search(each);
    times.push(performance.now() - began);
  }
  times.sort((a, b) => a - b);
  return { p50: times[times.length >> 1], p99: times[Math.floor(times.length * 0.99)] };
}

const stages = {
  documents: (result) => load('documents', result),
  texts: (result) => load('texts', result),
  vectors: (result) => load('vectors', result),
  // One group for each document, so the query spills.
  group: () =>
    expectRows(
      'FOR d IN documents COLLECT e = d.email AGGREGATE a = SUM(d.amount) FILTER a >= 0 COLLECT WITH COUNT INTO n RETURN n',
      rows.documents,
    ),
  'text-index': () => build('texts', { type: 'text', fields: ['text'] }),
  'vector-index': () => build('vectors', { type: 'vector', fields: ['v'], params: { dimension } }),
  async search(result) {
    // Wait until the merges that follow the builds have ended.
    for (const name of ['texts', 'vectors'])
      while ((await server.client.collection(name).info()).indexes[0].inMemory.waiting > 0)
        await sleep(1000);
    const prng = new Prng(5);
    const keys = Array.from({ length: 1000 }, () => `doc-${prng.below(rows.documents)}`);
    const targets = Array.from({ length: 300 }, () => vectorOf(prng));
    const byKey = (key) => query('RETURN DOCUMENT("documents", @key).age', { key });
    result.keyMs = await latenciesMs(keys, byKey);
    result.textMs = await latenciesMs(searches(sentences, 1000), searchText);
    result.vectorMs = await latenciesMs(targets, searchVectors);
  },
  // The server is killed with writes that are not in a segment yet, and must find them afterwards.
  async kill(result) {
    const prng = new Prng(Date.now() >>> 0);
    const word = `marker${prng.u32()}`;
    const target = vectorOf(prng);
    for (const name of ['texts', 'vectors']) {
      const lines = Array.from({ length: 10_000 }, (_, i) => lineOf[name](`${word}-${i}`, prng));
      await server.client.collection(name).import(lines.join('\n'));
    }
    await query('INSERT { _key: @word, text: @word } INTO texts', { word });
    await query('INSERT { _key: @word, v: @target } INTO vectors', { word, target });
    process.kill(server.pid, 'SIGKILL');
    await server.client.close();
    await sleep(1000);
    const began = performance.now();
    server = await start();
    result.readyMs = performance.now() - began;
    const [text] = await searchText(word);
    result.firstTextMs = performance.now() - began;
    const [vector] = await searchVectors(target);
    result.firstVectorMs = performance.now() - began;
    // On a busy machine, these figures say more than the elapsed times.
    result.restartCpuSeconds = familyCpuSeconds(server.pid);
    const mainThread = readFileSync(`/proc/${server.pid}/task/${server.pid}/schedstat`, 'latin1');
    result.restartMainThreadSeconds = Number.parseInt(mainThread) / 1e9;
    if (text !== word || vector !== word) throw new Error('an acknowledged write was not found');
  },
  async backup(result) {
    const path = '/api/admin/backups';
    let job = await server.client.request('POST', path, { json: { full: true } });
    for (; job.state === 'running'; await sleep(2000))
      job = await server.client.request('GET', `${path}/jobs/${job.id}`);
    if (job.state !== 'done') throw new Error(JSON.stringify(job));
    Object.assign(result, { count: job.result.count, bytes: job.result.bytes });
  },
};

/** Appends the stage, and the peak of the resident memory in kB since the previous sample. */
function sampleMemory(stage) {
  try {
    const peak = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'latin1'))[1];
    writeFileSync(`/proc/${server.pid}/clear_refs`, '5');
    appendFileSync(join(folder, 'memory.csv'), `${stage},${Math.round(peak * 1.024)}\n`);
  } catch {
    // The server is restarting.
  }
}

try {
  for (const name of chosen.length > 0 ? chosen : Object.keys(stages)) {
    const result = (state[name] ??= { seconds: 0 });
    if (result.isDone) continue;
    const { pid } = server;
    const cpuBefore = familyCpuSeconds(pid);
    const sampler = setInterval(() => {
      result.seconds += 2;
      sampleMemory(name);
      save();
    }, 2000);
    await stages[name](result).finally(() => clearInterval(sampler));
    if (pid === server.pid) result.cpuSeconds = familyCpuSeconds(pid) - cpuBefore;
    result.dataBytes = Number.parseInt(
      (await run('du', ['-sb', join(folder, 'data')]).catch((error) => error)).stdout,
    );
    result.isDone = true;
    save();
    console.log(name, JSON.stringify(result));
  }
} finally {
  await server.stop();
}
