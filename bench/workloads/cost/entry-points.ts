// The part of `request-cost` that counts a read through each entry point, and the work for one row of many.
import { setTimeout as sleep } from 'node:timers/promises';
import { untilQuiet } from '../../harness/cpu-time.ts';
import { startThemis, type ThemisServer } from '../../harness/themis.ts';
import type { Context } from '../../harness/workload.ts';
import { placeOfThemis, startProgram } from '../embedded/program.ts';
import { connectAll, sendMany } from '../embedded/protocols.ts';
import {
  batchRows,
  createTracker,
  longResultRows,
  newIssue,
  projects,
  statements,
} from '../embedded/tracker.ts';
import { metrics, probe, probeFlags, type Counts } from './meters.ts';

const rows = 5000;
const reads = 3000;
const repeatedBatches = 4;

type Counted = AsyncIterable<[request: string, Counts]>;

interface Work {
  readonly pid: number;
  /** The number of requests or rows in one call of `send`. */
  readonly units: number;
  send(): Promise<void>;
}

async function countsOf(
  { folder }: Context,
  meter: Parameters<typeof probe>[0],
  { pid, units, send }: Work,
): Promise<Counts> {
  const end = await probe(meter)([{ pid }], folder);
  await send();
  return Object.fromEntries(Object.entries(await end()).map(([name, all]) => [name, all / units]));
}

async function warmUp({ warmUp: rounds }: Context, { send }: Work): Promise<void> {
  for (let round = 0; round < 2 * rounds; round++) await send();
}

export async function* countProtocols(context: Context): Counted {
  const themis = await startThemis({ ...context, nodeFlags: probeFlags(context.folder) });
  const protocols = await connectAll(themis);
  try {
    await createTracker(async (text) => (await themis.client.sql(text)).rows, rows);
    const units = Math.ceil(reads * context.scale);
    for (const [name, each] of Object.entries(protocols.byName)) {
      const work = { pid: themis.pid, units, send: () => sendMany(each, 'read', units, rows) };
      await warmUp(context, work);
      yield [`read through ${name}`, await countsOf(context, 'heap', work)];
    }
    yield* countRepeatedWork(context, themis);
  } finally {
    await protocols.close();
    await themis.stop();
  }
}

/** Counts what a batch writes, and the work that the repetitions of a statement should share. */
async function* countRepeatedWork({ folder }: Context, { client, server }: ThemisServer): Counted {
  const during = async (work: () => Promise<unknown>): Promise<Counts> => {
    const end = await metrics([server], folder);
    await work();
    // The engine counts a key when it has left the buffer before RocksDB.
    await sleep(1000);
    await untilQuiet(server.pid!);
    return await end();
  };
  let serial = 0;
  const insert = async (batches: number): Promise<void> => {
    for (let n = 0; n < batches; n++)
      await client.sql(
        statements.batch,
        Array.from({ length: batchRows }, () => newIssue(serial++)).flat(),
      );
  };
  await during(() => insert(1));
  const repeated = await during(() => insert(repeatedBatches));
  yield [
    'row of a batch',
    { 'keys written': repeated['keys written']! / (repeatedBatches * batchRows) },
  ];
  yield ['repeated batch', { parses: repeated['parses']! / repeatedBatches }];

  const page = (limit: number, project: number): Promise<unknown> =>
    client.sql(statements.page.replace(/LIMIT \d+/, `LIMIT ${limit}`), [project]);
  // A first plan samples the tables, and is made again afterwards.
  await page(1, 1);
  const first = await during(() => Promise.all(Array.from({ length: 50 }, () => page(2, 1))));
  yield ['50 simultaneous first runs', { plans: first['plans']! }];
}

/** The counts include the program that calls `db.sql`. */
export async function* countEmbedded(context: Context): Counted {
  const setup = { ...placeOfThemis(context, 'embedded'), rows };
  const program = await startProgram(setup, probeFlags(context.folder));
  const workOf = (task: Parameters<typeof program.perform>[0], full: number, each = 1): Work => {
    const count = Math.ceil(full * context.scale);
    return { pid: program.pid, units: count * each, send: () => program.perform(task, count) };
  };
  const all = Object.entries({
    'read through db.sql': workOf('read', reads),
    'row of a long result': workOf('long result', 10, longResultRows),
    'update in a loop': workOf('loop', 40, projects),
    'row of a batch': workOf('batch', 4, batchRows),
  });
  try {
    await program.perform('load', 1);
    for (const [name, work] of all) {
      await warmUp(context, work);
      yield [name, await countsOf(context, 'heap', work)];
    }
    // Counting calls turns off the optimizer, so it comes last.
    for (const [name, work] of all) {
      // The background work of earlier writes would be counted too.
      await untilQuiet(program.pid);
      yield [name, await countsOf(context, 'calls', work)];
    }
  } finally {
    await program.stop();
  }
}
