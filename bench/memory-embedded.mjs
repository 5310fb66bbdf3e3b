// Runs inserts, three index builds and queries that spill to disk at the same time in an embedded database, and compares the peak
// of the resident memory with `memoryBytes`. Exits with code 1 if the budget was exceeded.
//
//   npm run build && node bench/memory-embedded.mjs [memoryBytes in MiB] [documents]
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@themisdb/base';
import { open } from '../packages/themisdb/dist/index.js';
import { definitions } from './dist/definitions.js';
import { makeDocument } from './dist/documents.js';

const [budgetMiB, count] = [Number(process.argv[2] ?? 640), Number(process.argv[3] ?? 400_000)];
const [prng, sentences, dimension] = [new Prng(1), definitions(), 96];
const document = (i) => ({ ...makeDocument(i), body: prng.pick(sentences).padEnd(150, '.') });
const folder = mkdtempSync(join(tmpdir(), 'themis-memory-'));
const queryLimits = { runtimeMsMax: 3_600_000 };
const db = await open(folder, { memoryBytes: budgetMiB * 2 ** 20, queryLimits });

async function load(name, rows, documentOf) {
  await db.createCollection({ name });
  for (let i = 0; i < rows;) {
    const batch = Array.from({ length: Math.min(1000, rows - i) }, () => documentOf(i++));
    await db.query(`FOR d IN @batch INSERT d INTO ${name}`, { batch }).all();
  }
}

async function queries() {
  await db.query(`FOR d IN documents SORT d.name, d._key LIMIT ${count - 1}, 1 RETURN d`).all();
  await db
    .query(
      'FOR a IN documents FOR b IN documents FILTER a.email == b.email COLLECT WITH COUNT INTO n RETURN n',
    )
    .all();
  await db
    .query(
      'FOR d IN documents COLLECT e = d.email AGGREGATE a = SUM(d.amount) FILTER a < 1 RETURN e',
    )
    .all();
}

try {
  await load('documents', count, document);
  await load('texts', count / 4, () => ({
    text: `${prng.pick(sentences)}. ${prng.pick(sentences)}`,
  }));
  await load('vectors', count / 20, () => ({
    v: Array.from({ length: dimension }, () => prng.float()),
  }));
  await Promise.all([
    load('more', count / 2, document),
    db.collection('documents').createIndex({ type: 'persistent', fields: ['amount'] }),
    db.collection('texts').createIndex({ type: 'text', fields: ['text'] }),
    db.collection('vectors').createIndex({ type: 'vector', fields: ['v'], params: { dimension } }),
    queries(),
    queries(),
  ]);
  const peakMiB = Math.round(process.resourceUsage().maxRSS / 1024);
  console.log(
    `Node ${process.versions.node}, ${count} documents: peak ${peakMiB} of ${budgetMiB} MiB`,
  );
  if (peakMiB > budgetMiB) process.exitCode = 1;
} finally {
  await db.close();
  rmSync(folder, { recursive: true });
}
