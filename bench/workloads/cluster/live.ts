import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '@themisdb/client';
import { Latencies, load } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Workload } from '../../harness/workload.ts';
import { probe, probeFlags } from '../cost/meters.ts';

const [rooms, messagesPerRoom, writesPerSecond] = [10_000, 10, 200];
const query =
  'FOR m IN messages FILTER m.room == @room SORT m.at DESC LIMIT 50 RETURN { at: m.at, body: m.body }';

export const live: Workload = {
  name: 'live',
  title: `${rooms} live queries and ${writesPerSecond} writes a second, on three nodes with three shards`,
  defaults: { seconds: 15 },
  async *run(context) {
    const cluster = await startThemisCluster(context, 3, {
      shards: 3,
      coalesces: false,
      nodeFlagsOf: () => ['--expose-gc', ...probeFlags(context.folder)],
    });
    const subscribers = cluster.nodes.map(({ url }) => new ThemisClient({ url }));
    try {
      const messages = await cluster.client.createCollection({
        name: 'messages',
        shardKey: 'room',
      });
      await messages.createIndex({ type: 'persistent', fields: ['room', 'at'] });
      for (let at = -messagesPerRoom; at < 0; at++)
        await cluster.client
          .query(
            `FOR i IN 0..${rooms - 1} INSERT { room: CONCAT('r', i), at: ${at}, body: 'hello' } INTO messages`,
          )
          .all();
      await unrelatedWrites(cluster);
      yield ours('CPU per write, without subscriptions', await unrelatedWrites(cluster), 'µs');

      /** When each write was sent and acknowledged, and when its update arrived. */
      const writes: { sentMs: number; committedMs?: number; seenMs?: number }[] = [];
      const retained = await probe('retained')(cluster.nodes, context.folder);
      const following: Promise<void>[] = [];
      const subscribe = async (_: unknown, i: number): Promise<void> => {
        const results = subscribers[i % 3]!.live<{ at: number }>(query, { room: `r${i}` });
        await results.next();
        const follow = async (): Promise<void> => {
          for await (const rows of results)
            for (const { at } of rows) if (at >= 0) writes[at]!.seenMs ??= performance.now();
        };
        following.push(follow());
      };
      const beganMs = performance.now();
      await Promise.all(Array.from({ length: rooms }, subscribe));
      yield ours('subscribing', (1000 * rooms) / (performance.now() - beganMs), 'subscriptions/s');
      yield ours(
        'heap per subscription',
        (await retained())['heap kB']! / rooms,
        'kB',
        'on all nodes, including its result and cached rows; target: 10',
      );

      const pending: Promise<unknown>[] = [];
      for (let at = 0, startMs = performance.now(); at < context.seconds * writesPerSecond; at++) {
        const waitMs = startMs + (1000 * at) / writesPerSecond - performance.now();
        if (waitMs > 0) await sleep(waitMs);
        writes.push({ sentMs: performance.now() });
        pending.push(
          messages
            .insert({ room: `r${(at * 7919) % rooms}`, at, body: 'news' })
            .then(() => (writes[at]!.committedMs = performance.now())),
        );
      }
      await Promise.all(pending);
      while (writes.some(({ seenMs }) => seenMs === undefined)) await sleep(100);
      for (const [from, what] of [
        ['committedMs', 'acknowledged'],
        ['sentMs', 'sent'],
      ] as const) {
        const delays = new Latencies();
        for (const write of writes.slice(writes.length / 10))
          delays.add(write.seenMs! - write[from]!);
        const p99Ms = delays.percentile(99);
        yield {
          ...ours(
            `update after its write was ${what}, p99`,
            p99Ms,
            'ms',
            'target: 100 after the commit',
          ),
          p50Ms: delays.percentile(50),
          p99Ms,
        };
      }
      yield ours(
        'CPU per write that concerns no subscription',
        await unrelatedWrites(cluster),
        'µs',
      );
      await Promise.all([...subscribers.map((each) => each.close()), ...following]);
    } finally {
      await Promise.all(subscribers.map((each) => each.close()));
      await cluster.stop();
    }
  },
};

/** Writes to other rooms of the same collection, and returns the microseconds of CPU time for each write. */
async function unrelatedWrites(cluster: ThemisCluster): Promise<number> {
  const messages = cluster.client.collection('messages');
  const before = cluster.cpuSeconds();
  const { calls } = await load(
    64,
    6,
    async (worker, at) => void (await messages.insert({ room: `r${at}-${worker}`, at })),
  );
  return (1e6 * (cluster.cpuSeconds() - before)) / calls;
}
