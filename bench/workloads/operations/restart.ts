import { cpSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { defaultSegmentLimits } from '@themisdb/storage/indexes';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { untilIndexLoaded } from '../../harness/prepare.ts';
import { run } from '../../harness/programs.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { MixedData } from './mixed-data.ts';

/** Arranges two worst cases, neither of which depends on the size of the data. */
export const restart: Workload = {
  name: 'restart',
  title: 'the longest time from the start of a killed server to its first searches',
  defaults: { rounds: 5 },
  async *run(context) {
    const themis = await startThemis(context, { memoryBytes: '1GiB' });
    const data = new MixedData(themis.client);
    try {
      yield* longest(
        ['first search', 'both indexes'],
        await beforeCheckpoint(themis, data, context.rounds),
      );
      yield* longest(
        ['first search after imports', 'six indexes after imports'],
        await duringImports(themis, data, context.rounds),
      );
    } finally {
      await themis.stop();
    }
  },
};

function longest(names: readonly string[], rounds: readonly number[][]): Result[] {
  return names.map((what, n) => ours(what, Math.max(...rounds.map((round) => round[n]!)), 's'));
}

/** Starts the server, and returns the seconds until the end of each step. */
async function timeStart(
  server: ServerProcess,
  steps: readonly (() => Promise<unknown>)[],
): Promise<number[]> {
  const startMs = performance.now();
  server.start();
  await server.untilReady();
  const seconds = [];
  for (const step of steps) {
    await step();
    seconds.push((performance.now() - startMs) / 1000);
  }
  return seconds;
}

/** The log is just short of a checkpoint, and a text index and a vector index are just short of a sealing. */
async function beforeCheckpoint(
  themis: ThemisServer,
  data: MixedData,
  rounds: number,
): Promise<number[][]> {
  const { server } = themis;
  const indexed = ['texts', 'vectors'] as const;
  await data.createCollections();
  for (const kind of indexed) await data.load(kind, 20_000).then(() => data.buildIndex(kind));
  // The files of the log reach their full size, which a restart has to check.
  await loadUntilCheckpoint(server, data);
  const perCheckpoint = await loadUntilCheckpoint(server, data);
  for (const kind of indexed) await untilIndexLoaded({ themis }, kind);
  const flushed = await flushedIndex(server);
  // The documents come first, because an index seals its writes when it has been idle for two seconds.
  await data.load('documents', 0.55 * perCheckpoint);
  const target = data.vector();
  await data.query('INSERT { _key: "last", v: @target } INTO vectors', { target });
  await data.query('INSERT { _key: "last", text: "themisdb" } INTO texts');
  await Promise.all(
    indexed.map((kind) => data.load(kind, defaultSegmentLimits.memoryEntities - 100)),
  );
  if ((await flushedIndex(server)) !== flushed)
    throw new Error('a checkpoint has shortened the log');
  await server.kill();
  const killed = `${server.dataFolder}-killed`;
  cpSync(server.dataFolder, killed, { recursive: true });

  const searches = [() => data.searchTexts('themisdb'), () => data.searchVectors(target)].map(
    (search) => async () => {
      if ((await search())[0] !== 'last') throw new Error('an acknowledged write was not found');
    },
  );
  const times = [];
  while (times.length < rounds) {
    await server.kill();
    rmSync(server.dataFolder, { recursive: true });
    cpSync(killed, server.dataFolder, { recursive: true });
    // The files of a killed server are already on disk, whereas the server would have to sync this copy.
    await run('sync');
    times.push(await timeStart(server, searches.reverse()));
  }
  return times;
}

/** The server is killed while imports into six text indexes run as fast as they can. */
async function duringImports(
  { server, client }: ThemisServer,
  data: MixedData,
  rounds: number,
): Promise<number[][]> {
  const names = Array.from({ length: 6 }, (_, n) => `busy${n}`);
  for (const [n, name] of names.entries()) {
    const collection = await client.createCollection({ name });
    await collection.createIndex({
      type: 'text',
      fields: ['text'],
      params: { analyzer: n < 4 ? 'text_en' : 'text_de' },
    });
  }
  const importUntilKilled = async (name: string, n: number): Promise<void> => {
    const sentences = n === 2 || n === 3 ? 50 : 2;
    while (!server.wasKilled) {
      const lines = Array.from({ length: 2000 / sentences }, () =>
        JSON.stringify({ text: data.text(sentences) }),
      );
      const response = await fetch(`${server.url}/collections/${name}/import`, {
        method: 'POST',
        headers: { 'content-type': 'application/x-ndjson' },
        body: lines.join('\n'),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    }
  };
  const search = (name: string): Promise<unknown> =>
    data.query(`FOR t IN ${name} FILTER FULLTEXT(t.text, "animal") LIMIT 1 RETURN 1`);
  const times: number[][] = [];
  while (times.length < rounds) {
    const imports = names.map(importUntilKilled);
    await Promise.race([...imports, sleep(data.prng.between(6000, 10_000))]);
    await Promise.allSettled([server.kill(), ...imports]);
    const first = names.at(-1 - ((2 * times.length) % names.length))!;
    times.push(
      await timeStart(server, [() => search(first), () => Promise.all(names.map(search))]),
    );
  }
  return times;
}

/** Returns the number of documents that it took. */
async function loadUntilCheckpoint(server: ServerProcess, data: MixedData): Promise<number> {
  const before = await flushedIndex(server);
  let count = 0;
  for (; (await flushedIndex(server)) === before; count += 2000) await data.load('documents', 2000);
  return count;
}

async function flushedIndex({ url }: ServerProcess): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^themis_log_flushed_index\S* (\S+)/m.exec(text)![1]);
}
