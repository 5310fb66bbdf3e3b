import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import { peakMiB } from '../../harness/process-memory.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import {
  mustBeIntact,
  SummedDocuments,
  timeoutMs,
  type SummedDocument,
} from './summed-documents.ts';

const parts = 20;
const lookups = 10_000;
const config = {
  memoryBytes: '2GiB',
  'query.runtimeMsMax': '1h',
  'limits.requestTimeoutMs': '1h',
};

/** The data stays in `--inputs` until the last part is measured, so the same command continues an interrupted run. */
export const growth: Workload = {
  name: 'growth',
  title:
    'the CPU time of a loaded row, a lookup and a restart, and memory, as one node with 2 GiB fills',
  defaults: { megabytes: 40_000, documentBytes: 4000 },
  async *run({ megabytes, documentBytes, inputs, command }) {
    const folder = join(inputs, `growth-${megabytes}-${documentBytes}`);
    const server = new ServerProcess({ folder, port: await freePortRange(1), config, command });
    const client = new ThemisClient({ url: server.url, timeoutMs });
    const path = join(folder, 'parts.json');
    const done = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Result[][]) : [];
    const partRows = Math.ceil((1e6 * megabytes) / documentBytes / parts);
    yield* done.flat();
    try {
      server.start();
      await server.untilReady({ timeoutMs });
      if (!existsSync(path)) await client.createCollection({ name: 'large' });
      while (done.length < parts) {
        writeFileSync(path, JSON.stringify(done));
        const from = done.length * partRows;
        const size = `${((done.length + 1) * megabytes) / parts / 1000} GB`;
        const results = await addPart(server, client, {
          from,
          end: from + partRows,
          documentBytes,
        });
        done.push(results.map((each) => ({ ...each, what: `${each.what}, ${size}` })));
        yield* done.at(-1)!;
      }
    } finally {
      await client.close();
      await server.stop();
    }
    rmSync(folder, { recursive: true });
  },
};

/** Loads the rows [from, end), looks up rows of all parts, and then kills and restarts the server. */
async function addPart(
  server: ServerProcess,
  client: ThemisClient,
  { from, end, documentBytes }: Record<'from' | 'end' | 'documentBytes', number>,
): Promise<Result[]> {
  const collection = client.collection<SummedDocument>('large');
  const microsecondsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const before = server.cpuSeconds();
    await work();
    return 1e6 * (server.cpuSeconds() - before);
  };
  const lookUp = async (): Promise<void> =>
    mustBeIntact((await collection.get(`k${Math.floor(Math.random() * end)}`))!);
  const lookUpMany = async (): Promise<void> => {
    for (let n = 0; n < lookups; n += 50) await Promise.all(Array.from({ length: 50 }, lookUp));
  };
  const onDuplicate = (await collection.get(`k${from}`)) ? 'ignore' : 'error';
  const chunks = new SummedDocuments(end, documentBytes).chunks(from);
  const load = await microsecondsOf(() => collection.import(chunks, { onDuplicate }));
  await lookUpMany();
  const lookup = await microsecondsOf(lookUpMany);
  const memory = peakMiB(server.pid!);
  await server.kill();
  server.start();
  await server.untilReady({ timeoutMs });
  await lookUp();
  return [
    ours('loaded row', load / (end - from), 'µs'),
    ours('lookup', lookup / lookups, 'µs'),
    ours('restart', server.cpuSeconds(), 's'),
    ours('peak memory', memory, 'MiB'),
  ];
}
