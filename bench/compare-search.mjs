// Compares the CPU time of text and vector indexes in two builds, with the data and the queries of W8 to W10.
// `node bench/compare-search.mjs OLD_CHECKOUT NEW_CHECKOUT [texts | 128 | 768 ...]` opens an embedded database from each
// built checkout, in processes of their own. They load at the same time and then search in turn, so that drift in the
// machine's speed affects both alike. The CPU time includes all threads. In the environment, ROUNDS sets the number of
// measured bursts of each search (12). The first few thousand searches include the time of V8's compiler.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Prng } from '@themisdb/base';
import { definitions, searches } from './dist/definitions.js';
import { makeVectors } from './dist/workloads/vectors.js';

const [warmUps, rounds, burst] = [10, Number(process.env.ROUNDS ?? 12), 100];
const cpuUs = () => process.cpuUsage().user + process.cpuUsage().system;

async function insert(db, name, count, documentOf) {
  for (let from = 0; from < count; from += 2500) {
    const rows = Array.from({ length: 2500 }, (_, i) => documentOf(from + i));
    await db.query(`FOR d IN @rows INSERT d INTO ${name}`, { rows }).all();
  }
}

/** Waits until the background work has ended. The pause exceeds the time after which an index counts as idle. */
async function settle() {
  for (let before = 0; cpuUs() - before > 60_000; await sleep(4000)) before = cpuUs();
}

/** Each returns its steps by name. A step with a `count` runs once, and the others are searches. */
async function texts(db) {
  const [all, prng, count] = [definitions(), new Prng(10), 200_000];
  const words = searches(all, warmUps * burst);
  const collection = await db.createCollection({ name: 'texts' });
  const text = () => [prng.pick(all), prng.pick(all), prng.pick(all)].join('. ');
  await insert(db, 'texts', count, (i) => ({ _key: `t${i}`, text: text() }));
  await settle();
  const search = (aql) => ({ run: (i) => db.query(aql, { words: words[i % words.length] }).all() });
  const best = (match) =>
    search(`FOR t IN texts LET score = FULLTEXT(t.text, @words, { match: "${match}" })
      FILTER score > 0 SORT score DESC LIMIT 10 RETURN t._key`);
  return {
    indexing: { count, run: () => collection.createIndex({ type: 'text', fields: ['text'] }) },
    count: search(
      'FOR t IN texts FILTER FULLTEXT(t.text, @words) COLLECT WITH COUNT INTO n RETURN n',
    ),
    'all words': best('all'),
    'any word': best('any'),
  };
}

async function vectors(db, dimension) {
  const count = dimension === 128 ? 100_000 : 20_000;
  const set = makeVectors(count, dimension);
  const collection = await db.createCollection({
    name: 'v',
    model: 'vector',
    vector: { field: 'v', dimension },
  });
  await collection.createIndex({ type: 'persistent', fields: ['n'] });
  const search = (filter) => {
    const aql = `FOR d IN v ${filter} SORT APPROX_NEAR_COSINE(d.v, @target) DESC LIMIT 10 RETURN d._key`;
    const target = (i) => set.targets[i % set.targets.length];
    // Each bound is new, so that no cache knows the filter.
    const bound = (i) => (filter.includes('@bound') ? { bound: 1 / (1 + i) } : {});
    return { run: (i) => db.query(aql, { target: target(i), ...bound(i) }).all() };
  };
  const documentOf = (i) => ({ _key: `k${i}`, v: set.vectors[i], n: (i * 7919) % 100 });
  return {
    loading: { count, run: () => insert(db, 'v', count, documentOf) },
    'ten nearest': search(''),
    'filter 10 %': search('FILTER d.n < 10'),
    'filter 1 %': search('FILTER d.n < 1'),
    'filter 1 %, never repeated': search('FILTER d.n < @bound'),
  };
}

async function serve(checkout, data, folder) {
  const { open } = await import(resolve(checkout, 'packages/themisdb/dist/index.js'));
  const db = await open(folder, { memoryBytes: 8 * 2 ** 30 });
  const steps = await (data === 'texts' ? texts(db) : vectors(db, Number(data)));
  async function measure({ name, round }) {
    const { count, run } = steps[name];
    const before = cpuUs();
    for (let i = 0; i < (count === undefined ? burst : 1); i++) await run(round * burst + i);
    // The first filtered search starts loading the filter's attribute.
    if (round === 0) await settle();
    process.send((cpuUs() - before) / (count ?? burst));
  }
  process.on('message', (asked) => void measure(asked));
  process.on('disconnect', () => void db.close());
  process.send(Object.entries(steps).map(([name, { count }]) => [name, count !== undefined]));
}

async function compare(checkouts, data) {
  const folder = mkdtempSync(join(tmpdir(), 'themis-search-'));
  const children = checkouts.map((checkout, n) =>
    fork(fileURLToPath(import.meta.url), [checkout, data, join(folder, String(n))]),
  );
  const reply = async (child) => (await once(child, 'message'))[0];
  const ask = (child, name, round) => (child.send({ name, round }), reply(child));
  const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];
  const [steps] = await Promise.all(children.map(reply));
  for (const [name, isOnce] of steps) {
    const pairs = [await Promise.all(children.map((child) => ask(child, name, 0)))];
    for (let round = 1; !isOnce && round < warmUps + rounds; round++) {
      pairs.push([]);
      for (const n of round % 2 === 0 ? [0, 1] : [1, 0])
        pairs[round][n] = await ask(children[n], name, round);
    }
    const measured = pairs.slice(-rounds);
    const [before, after] = [0, 1].map((n) => median(measured.map((pair) => pair[n])).toFixed(0));
    const ratio = median(measured.map((pair) => pair[1] / pair[0])).toFixed(2);
    console.log(`${data}, ${name}: old ${before} µs, new ${after} µs, new / old ${ratio}`);
  }
  for (const child of children) child.disconnect();
  await Promise.all(children.map((child) => once(child, 'exit')));
  rmSync(folder, { recursive: true });
}

const [first, second, ...rest] = process.argv.slice(2);
if (process.send !== undefined) await serve(first, second, rest[0]);
else
  for (const data of rest.length > 0 ? rest : ['texts', '128', '768'])
    await compare([first, second], data);
