import { ThemisClient } from '@themisdb/client';
import { load } from '../percentiles.ts';
import { makeDocument } from '../documents.ts';
import type { Context, Result, Workload } from '../workload.ts';

const writers = 64;

export const w2: Workload = {
  name: 'W2',
  title: `durable single writes, ${writers} writers, each acknowledged after fdatasync`,
  async run(context) {
    const results = [await measureThemis(context, false), await measureThemis(context, true)];
    const peer = await measurePostgres(context);
    return peer === undefined ? results : [...results, peer];
  },
};

/** Warms up first, because Node's JIT compiler uses the measured CPUs for about four seconds. */
async function afterWarmUp(seconds: number, write: () => Promise<void>): ReturnType<typeof load> {
  await load(writers, seconds / 2, write);
  return load(writers, seconds, write);
}

async function measureThemis(
  { themis, seconds }: Context,
  coalesceWrites: boolean,
): Promise<Result> {
  const client = new ThemisClient({ url: themis.url, connectionsMax: writers, coalesceWrites });
  const collection = await client.createCollection({
    name: coalesceWrites ? 'coalesced' : 'writes',
  });
  let n = 0;
  const { perSecond, latencies } = await afterWarmUp(seconds, async () => {
    const document = makeDocument(n++);
    await collection.put(String(document['_key']), document);
  });
  await client.close();
  return {
    workload: 'W2',
    system: 'ThemisDB',
    what: coalesceWrites
      ? 'put, coalesced by the SDK'
      : 'put, one request and idempotency key each',
    value: perSecond,
    unit: 'writes/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}

async function measurePostgres({ postgres, seconds }: Context): Promise<Result | undefined> {
  if (postgres === undefined) return undefined;
  await postgres.pool.query('CREATE TABLE writes (id text PRIMARY KEY, doc jsonb NOT NULL)');
  let n = 0;
  const { perSecond, latencies } = await afterWarmUp(seconds, async () => {
    const document = makeDocument(n++);
    await postgres.pool.query({
      name: 'put',
      text: 'INSERT INTO writes VALUES ($1, $2) ON CONFLICT (id) DO UPDATE SET doc = excluded.doc',
      values: [document['_key'], JSON.stringify(document)],
    });
  });
  return {
    workload: 'W2',
    system: 'PostgreSQL',
    what: 'INSERT … ON CONFLICT, synchronous_commit=on',
    value: perSecond,
    unit: 'writes/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}
