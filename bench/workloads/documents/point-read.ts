import { ThemisClient } from '@themisdb/client';
import { Prng } from '@themisdb/base';
import { load } from '../../harness/percentiles.ts';
import type { SharedContext, Result, SharedWorkload } from '../../harness/workload.ts';
import { prepareSmall, smallRows } from '../../harness/prepare.ts';

const inFlight = 64;
const cases = { 'coalesced by the SDK': true, 'one request each': false };

export const pointRead: SharedWorkload = {
  name: 'point-read',
  title: `point reads by key through the SDK, ${inFlight} in flight, ${smallRows} documents`,
  async *runShared(context) {
    await prepareSmall(context);
    for (const [what, coalesces] of Object.entries(cases)) {
      yield await measureThemis(context, what, coalesces);
      const peer = await measurePostgres(context, what);
      if (peer !== undefined) yield peer;
    }
  },
};

async function measureThemis(
  { themis, seconds }: SharedContext,
  what: string,
  coalesceReads: boolean,
): Promise<Result> {
  const client = new ThemisClient({ url: themis.url, connectionsMax: 64, coalesceReads });
  const collection = client.collection('small');
  const prng = new Prng(1);
  const { perSecond, latencies } = await load(inFlight, seconds, async () => {
    const found = await collection.get(`doc-${prng.below(smallRows)}`);
    if (found === undefined) throw new Error('a loaded document is missing');
  });
  await client.close();
  return {
    system: 'ThemisDB',
    what,
    value: perSecond,
    unit: 'reads/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}

async function measurePostgres(
  { postgres, seconds }: SharedContext,
  what: string,
): Promise<Result | undefined> {
  if (postgres === undefined) return undefined;
  const prng = new Prng(1);
  const { perSecond, latencies } = await load(inFlight, seconds, async () => {
    const { rows } = await postgres.pool.query({
      name: 'get',
      text: 'SELECT doc FROM small WHERE id = $1',
      values: [`doc-${prng.below(smallRows)}`],
    });
    if (rows.length !== 1) throw new Error('a loaded row is missing');
  });
  return {
    system: 'PostgreSQL',
    what,
    value: perSecond,
    unit: 'reads/s',
    p50Ms: latencies.percentile(50),
    p99Ms: latencies.percentile(99),
  };
}
