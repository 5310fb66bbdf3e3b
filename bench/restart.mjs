// Measures the CPU time from the start of a killed server to its first text search and vector search. Linux only.
// `node bench/restart.mjs [restarts]` arranges two bad cases, which do not depend on the size of the data. In the first, the log
// is just short of a checkpoint, and the unsealed writes of both indexes are just short of a sealing. In the second, the server
// is killed while imports into six more text indexes run as fast as they can.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '@themisdb/base';
import { ThemisClient } from '../packages/client/dist/index.js';
import { defaultSegmentLimits } from '../packages/storage/dist/index/segments/limits.js';
import {
  freePorts,
  mainThreadCpuSecondsOf,
  ServerProcess,
} from '../packages/testing/dist/server-process.js';
import { definitions } from './dist/definitions.js';
import { makeDocument } from './dist/documents.js';

const restarts = Number(process.argv[2] ?? 3);
const [dimension, unsealed] = [96, defaultSegmentLimits.memoryEntities - 100];
const folder = mkdtempSync(join(tmpdir(), 'themis-restart-'));
const config = { memoryBytes: '1GiB' };
const server = new ServerProcess({ folder, port: (await freePorts(1))[0], config });
const client = new ThemisClient({ url: server.url, timeoutMs: 600_000 });
const [prng, sentences] = [new Prng(1), definitions()];
const vector = () => Array.from({ length: dimension }, () => prng.below(2000) / 1000 - 1);
const documentOf = {
  documents: makeDocument,
  texts: (i) => ({ _key: `t${i}`, text: `${prng.pick(sentences)}. ${prng.pick(sentences)}` }),
  vectors: (i) => ({ _key: `v${i}`, v: vector() }),
};
const counts = { documents: 0, texts: 0, vectors: 0 };

async function load(name, count) {
  const lines = Array.from({ length: count }, () =>
    JSON.stringify(documentOf[name](counts[name]++)),
  );
  await client.collection(name).import(lines.join('\n'));
}

async function flushedIndex() {
  const text = await (await fetch(`${server.url}/metrics`)).text();
  return Number(/^themis_log_flushed_index\S* (\S+)/m.exec(text)[1]);
}

/** Imports documents until a checkpoint has ended, and returns their number. */
async function loadUntilCheckpoint() {
  const [before, count] = [await flushedIndex(), counts.documents];
  while ((await flushedIndex()) === before) await load('documents', 2000);
  return counts.documents - count;
}

async function start() {
  server.start();
  await server.untilReady();
}

function report(name, startMs) {
  const [main, all] = [mainThreadCpuSecondsOf(server.pid), server.cpuSeconds()];
  const elapsed = (performance.now() - startMs) / 1000;
  const times = [main, all, elapsed].map((seconds) => seconds.toFixed(2));
  console.log(
    `${name}: ${times[0]} s main thread, ${times[1]} s all threads, ${times[2]} s elapsed`,
  );
}

const busy = [
  ['text_en', 2],
  ['text_en', 50],
  ['text_de', 2],
]
  .flatMap((kind) => [kind, kind])
  .map(([analyzer, length], i) => ({ name: `busy${i}`, analyzer, length }));

async function killDuringImports() {
  const imports = busy.map(async ({ name, length }) => {
    const text = () => Array.from({ length }, () => prng.pick(sentences)).join('. ');
    const lines = () =>
      Array.from({ length: 2000 / length }, () => JSON.stringify({ text: text() }));
    const url = `${server.url}/collections/${name}/import`;
    const headers = { 'content-type': 'application/x-ndjson' };
    while (!server.wasKilled) {
      const response = await fetch(url, { method: 'POST', headers, body: lines().join('\n') });
      if (!response.ok) throw new Error(await response.text());
      await response.arrayBuffer();
    }
  });
  await Promise.race([...imports, sleep(6000 + prng.below(4000))]);
  await Promise.allSettled([server.kill(), ...imports]);
}

try {
  await start();
  for (const name of Object.keys(counts)) await client.createCollection({ name });
  await server.stop();
  let startMs = performance.now();
  await start();
  report('empty server', startMs);
  for (const name of ['texts', 'vectors']) await load(name, 20_000);
  await client.collection('texts').createIndex({ type: 'text', fields: ['text'] });
  await client
    .collection('vectors')
    .createIndex({ type: 'vector', fields: ['v'], params: { dimension } });
  // The files of the log reach their full size, which a restart has to check.
  await loadUntilCheckpoint();
  const perCheckpoint = await loadUntilCheckpoint();
  for (const name of ['texts', 'vectors'])
    while ((await client.collection(name).info()).indexes[0].inMemory.waiting > 0) await sleep(200);
  const flushed = await flushedIndex();
  // The documents come first, because an index seals its writes when it has been idle for two seconds.
  await load('documents', Math.floor(0.55 * perCheckpoint));
  const target = vector();
  await client.query('INSERT { _key: "last", v: @target } INTO vectors', { target }).all();
  await client.query('INSERT { _key: "last", text: "themisdb" } INTO texts').all();
  await Promise.all([load('texts', unsealed), load('vectors', unsealed)]);
  if ((await flushedIndex()) !== flushed) throw new Error('a checkpoint has shortened the log');
  await server.kill();
  cpSync(server.dataFolder, join(folder, 'killed'), { recursive: true });

  for (let n = 0; n < restarts; n++) {
    // The files of a killed server are already on disk, whereas the server would have to sync this copy.
    execFileSync('sync');
    startMs = performance.now();
    await start();
    const text = 'FOR t IN texts FILTER FULLTEXT(t.text, "themisdb") RETURN t._key';
    const near =
      'FOR d IN vectors SORT APPROX_NEAR_COSINE(d.v, @target) DESC LIMIT 1 RETURN d._key';
    const searches = [() => client.query(text).all(), () => client.query(near, { target }).all()];
    const found = [await searches[n % 2]()];
    report('first search after kill -9', startMs);
    found.push(await searches[1 - (n % 2)]());
    report('  searches in both indexes', startMs);
    if (found.join() !== 'last,last') throw new Error('an acknowledged write was not found');
    await server.kill();
    rmSync(server.dataFolder, { recursive: true });
    cpSync(join(folder, 'killed'), server.dataFolder, { recursive: true });
  }

  await start();
  for (const { name, analyzer } of busy) {
    const collection = await client.createCollection({ name });
    await collection.createIndex({ type: 'text', fields: ['text'], params: { analyzer } });
  }
  for (let n = 0; n < restarts; n++) {
    await killDuringImports();
    startMs = performance.now();
    await start();
    const search = ({ name }) =>
      client.query(`FOR t IN ${name} FILTER FULLTEXT(t.text, "animal") LIMIT 1 RETURN 1`).all();
    await search(busy.at(-1 - ((2 * n) % busy.length)));
    report('first search after kill -9 during imports', startMs);
    await Promise.all(busy.map(search));
    report('  searches in all six indexes', startMs);
  }
} finally {
  await Promise.all([client.close(), server.kill()]);
  rmSync(folder, { recursive: true });
}
