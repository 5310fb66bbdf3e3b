import { Latencies } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import type { Context, Workload, Result } from '../../harness/workload.ts';
import { importDocuments } from '../../harness/prepare.ts';
import { checkSame } from '../../harness/queries.ts';

const queries = {
  'scan that keeps 1 in 1,000': 'FOR d IN large FILTER d.amount < 10 SORT d._key RETURN d._key',
  'count and sum by group':
    'FOR d IN large COLLECT city = d.city AGGREGATE n = COUNT(1), s = SUM(d.age) SORT city RETURN [city, n, s]',
  'top 10': 'FOR d IN large SORT d.amount DESC, d.email LIMIT 10 RETURN d.email',
  'join by key, then count by group':
    'FOR d IN large FOR a IN ages FILTER a._key == TO_STRING(d.age) COLLECT decade = a.decade WITH COUNT INTO n RETURN [decade, n]',
  'hash join that keeps 1 in 1,000':
    'FOR d IN large FOR a IN ages FILTER a.age == d.age AND d.amount + a.decade < 15 SORT d._key RETURN d._key',
};

export const shardScans: Workload = {
  name: 'shard-scans',
  title: 'queries over a whole collection, by the number of shards',
  async *run(context) {
    const responses = new Map<string, unknown>();
    for (const shards of context.shards) {
      const cluster = await startThemisCluster(context, context.nodes, { shards });
      try {
        await importDocuments(cluster.client, 'large', context);
        await cluster.createCollection('ages');
        await cluster.client
          .query(
            'FOR age IN 0..119 INSERT { _key: TO_STRING(age), age, decade: FLOOR(age / 10) } INTO ages',
          )
          .all();
        yield* await runQueries(cluster, context, `ThemisDB, shards: ${shards}`, responses);
      } finally {
        await cluster.stop();
      }
    }
  },
};

/** Runs the queries. Every result must equal the first result recorded for the same query. */
async function runQueries(
  cluster: ThemisCluster,
  context: Context,
  system: string,
  responses: Map<string, unknown>,
): Promise<Result[]> {
  const results: Result[] = [];
  for (const [what, aql] of Object.entries(queries)) {
    const query = { what };
    const run = (): Promise<unknown> => cluster.client.query(aql).all();
    // This also fills the caches.
    const first = await run();
    if (!responses.has(what)) responses.set(what, first);
    const before = cluster.cpuSeconds();
    const latencies = new Latencies();
    while (latencies.count < context.rounds) {
      const startedMs = performance.now();
      checkSame(query, [await run(), responses.get(what)]);
      latencies.add(performance.now() - startedMs);
    }
    results.push({
      ...query,
      system,
      value: latencies.percentile(50),
      unit: 'ms',
      note: `${Math.round((1000 * (cluster.cpuSeconds() - before)) / context.rounds)} ms of processor time`,
    });
  }
  return results;
}
