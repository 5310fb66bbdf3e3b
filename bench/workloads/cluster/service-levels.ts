import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '@themisdb/client';
import { makeDocument } from '@themisdb/testing/bulk-rows';
import { Latencies, load } from '../../harness/percentiles.ts';
import { peakMiB } from '../../harness/process-memory.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

const documents = 10_000;
const writesPerSecond = 200;
const readsPerSecond = 1000;
const inFlight = 64;

export const serviceLevels: Workload = {
  name: 'service-levels',
  title:
    'replication lag and read latency under load, queries through a router, and management operations',
  defaults: { seconds: 5 },
  async *run(context) {
    const cluster = await startThemisCluster(context, 3);
    try {
      yield ours('memory of a new node', peakMiB((await cluster.leader()).pid!), 'MiB');
      const entries = await cluster.client.createCollection({ name: 'entries' });
      const lines = Array.from({ length: documents }, (_, n) =>
        JSON.stringify({ ...makeDocument(n), _key: `k${n}` }),
      );
      await entries.import(lines.join('\n'));
      // The servers need a warm-up.
      await load(16, 2 * context.seconds, async () => {
        await overwrite(cluster.client);
        await cluster.client.get(`entries/${anyKey()}`);
      });
      yield* await latencies(cluster, context.seconds);
      yield* throughRouter(cluster, context.seconds);
      yield* management(cluster, context.seconds);
    } finally {
      await cluster.stop();
    }
  },
};

const anyKey = (): string => `k${randomInt(documents)}`;

function overwrite(client: ThemisClient): Promise<unknown> {
  const _key = anyKey();
  return client.put(`entries/${_key}`, { ...makeDocument(0), _key });
}

/** Starts calls at a fixed rate. A latency counts from the time at which its call was due, so a stall hides nothing. */
async function atRate(
  perSecond: number,
  seconds: number,
  call: () => Promise<unknown>,
): Promise<Latencies> {
  const times = new Latencies();
  const calls: Promise<void>[] = [];
  for (const startMs = performance.now(); calls.length < perSecond * seconds;) {
    const dueMs = startMs + (1000 * calls.length) / perSecond;
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    else calls.push(call().then(() => times.add(performance.now() - dueMs)));
  }
  await Promise.all(calls);
  return times;
}

/** The lag is the time from the acknowledgement of a write until both followers have returned it. */
async function latencies(
  { client, nodes, leader }: ThemisCluster,
  seconds: number,
): Promise<Result[]> {
  const leading = await leader();
  const followers = nodes
    .filter((node) => node !== leading)
    .map(({ url }) => new ThemisClient({ url, consistency: 'eventual' }));
  const lags = new Latencies();
  const probe = async (): Promise<void> => {
    const name = `entries/${crypto.randomUUID()}`;
    await client.put(name, {});
    const startMs = performance.now();
    for (const follower of followers) while (!(await follower.get(name))) await sleep(1);
    lags.add(performance.now() - startMs);
    await sleep(10);
  };
  const [reads] = await Promise.all([
    atRate(readsPerSecond, seconds, () => client.get(`entries/${anyKey()}`)),
    atRate(writesPerSecond, seconds, () => overwrite(client)),
    load(1, seconds, probe),
  ]);
  await Promise.all(followers.map((follower) => follower.close()));
  const note = `${writesPerSecond} writes and ${readsPerSecond} reads a second`;
  return [
    ours('replication lag, p99', lags.percentile(99), 'ms', note),
    ours('strong read, p99', reads.percentile(99), 'ms', note),
  ];
}

async function* throughRouter(cluster: ThemisCluster, seconds: number): AsyncIterable<Result> {
  const router = await cluster.startRouter();
  yield ours('memory of a new router', peakMiB(router.pid!), 'MiB');
  const client = new ThemisClient({ url: router.url });
  const query = async (): Promise<void> => {
    const rows = await client
      .query('FOR e IN entries FILTER e._key == @key RETURN e', { key: anyKey() })
      .all();
    if (rows.length !== 1) throw new Error('a document is missing');
  };
  await load(inFlight, seconds, query);
  const routerBefore = router.cpuSeconds();
  const nodesBefore = cluster.cpuSeconds();
  const { perSecond, calls } = await load(inFlight, seconds, query);
  yield ours('queries through a router', perSecond, 'queries/s');
  yield ours('CPU time of the router', (1e6 * (router.cpuSeconds() - routerBefore)) / calls, 'µs');
  yield ours('CPU time of the nodes', (1e6 * (cluster.cpuSeconds() - nodesBefore)) / calls, 'µs');
  await client.close();
}

/** One client at a time. Each change is a durable write of the cluster's state. */
async function* management({ client }: ThemisCluster, seconds: number): AsyncIterable<Result> {
  const lists = await load(1, seconds / 2, () => client.request('GET', '/api/v1/shards'));
  yield ours('listing the shards', lists.perSecond, 'operations/s');
  const changes = await load(1, seconds / 2, (_, n) =>
    client.request('POST', `/api/admin/rebalance/${n % 2 === 0 ? 'pause' : 'resume'}`),
  );
  yield ours('pausing and resuming moves', changes.perSecond, 'operations/s');
}
