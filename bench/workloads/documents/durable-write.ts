import { makeDocument } from '@themisdb/testing/bulk-rows';
import { ThemisClient } from '@themisdb/client';
import { load } from '../../harness/percentiles.ts';
import type { SharedContext, Result, SharedWorkload } from '../../harness/workload.ts';

const writers = 64;
const cases = { 'coalesced by the SDK': true, 'one request each': false };

export const durableWrite: SharedWorkload = {
  name: 'durable-write',
  title: `durable single writes, ${writers} writers, each acknowledged after fdatasync`,
  async *runShared(context) {
    for (const [what, coalesces] of Object.entries(cases)) {
      yield await measureThemis(context, what, coalesces);
      const peer = await measurePostgres(context, what);
      if (peer !== undefined) yield peer;
    }
  },
};

/** Warms up first, because Node's JIT compiler uses the measured CPUs for about four seconds. */
async function afterWarmUp(seconds: number, write: () => Promise<void>): ReturnType<typeof load> {
  await load(writers, seconds / 2, write);
  return load(writers, seconds, write);
}

async function measureThemis(
  { themis, seconds }: SharedContext,
  what: string,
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
    system: 'ThemisDB',
    what,
    value: perSecond,
    unit: 'writes/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}

async function measurePostgres(
  { postgres, seconds }: SharedContext,
  what: string,
): Promise<Result | undefined> {
  if (postgres === undefined) return undefined;
  await postgres.pool.query(
    'DROP TABLE IF EXISTS writes; CREATE TABLE writes (id text PRIMARY KEY, doc jsonb NOT NULL)',
  );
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
    system: 'PostgreSQL',
    what,
    value: perSecond,
    unit: 'writes/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}
