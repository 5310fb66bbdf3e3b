import { makeDocument } from '@themisdb/testing/bulk-rows';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import { pgbench, run, sqlUrlOf } from '../../harness/programs.ts';
import { load } from '../../harness/percentiles.ts';
import type { Context, Workload, Result } from '../../harness/workload.ts';
import { importDocuments, smallRows } from '../../harness/prepare.ts';

type Call = (client: ThemisClient, n: number) => Promise<unknown>;

const works: readonly (readonly [what: string, inFlight: number, call: Call])[] = [
  [
    'aggregate',
    4,
    (client) =>
      client
        .query('FOR d IN small COLLECT city = d.city AGGREGATE s = SUM(d.amount) RETURN s')
        .all(),
  ],
  ['get', 64, (client, n) => client.get(`small/doc-${n}`)],
  ['put', 64, (client, n) => client.put(`small/doc-${n}`, makeDocument(n))],
];

export const processes: Workload = {
  name: 'processes',
  title: `CPU time for a request to one node with ${smallRows} documents, by the number of its processes`,
  async *run(context) {
    for (const count of context.processes.toReversed()) yield* await measure(context, count);
  },
};

async function measure({ folder, command, seconds }: Context, count: number): Promise<Result[]> {
  const port = await freePortRange(count + 1);
  const server = new ServerProcess({
    folder: join(folder, `processes-${count}`),
    port,
    command,
    config: { processes: count },
  });
  const urls =
    count === 1
      ? [server.url]
      : Array.from({ length: count }, (_, n) => `http://127.0.0.1:${port + n + 1}`);
  const client = new ThemisClient({
    urls,
    coalesceReads: false,
    coalesceWrites: false,
    timeoutMs: 600_000,
  });
  const results: Result[] = [];
  const system = count === 1 ? 'one process' : `ThemisDB, ${count} processes`;
  /** @param send Sends requests for some seconds, and returns their number. */
  const add = async (what: string, send: (seconds: number) => Promise<number>): Promise<void> => {
    await send(seconds);
    const before = server.cpuSeconds();
    const startMs = performance.now();
    const calls = await send(seconds);
    const note = `${Math.round((1000 * calls) / (performance.now() - startMs))} calls/s`;
    const value = (1e6 * (server.cpuSeconds() - before)) / calls;
    results.push({ system, what, value, unit: 'µs', note });
  };
  try {
    server.start();
    await server.untilReady();
    await importDocuments(client, 'small', { folder, rows: smallRows });
    for (const [what, inFlight, call] of works) {
      const once = async (): Promise<void> =>
        void (await call(client, Math.floor(Math.random() * smallRows)));
      await add(what, async (duration) => (await load(inFlight, duration, once)).calls);
    }
    // Unlike the SDK, a connection cannot choose the process that has a row.
    await run('pgbench', '-i', sqlUrlOf(server));
    await add(
      'lookup in SQL',
      async (duration) =>
        duration * (await pgbench(sqlUrlOf(server), '-S', '-Mprepared', '-c16', `-T${duration}`)),
    );
    return results;
  } finally {
    await client.close();
    await server.stop();
  }
}
