import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '@themisdb/client';
import { Latencies } from '../../harness/percentiles.ts';
import { startThemisCluster, type ThemisCluster } from '../../harness/themis-cluster.ts';
import { ours, type Context, type Result, type Workload } from '../../harness/workload.ts';
import { probe, probeFlags } from '../cost/meters.ts';

const [rooms, messagesPerRoom, writesPerSecond] = [10_000, 10, 200];
/** Each turn has 1,024 writes. */
const turns = 15;
const query =
  'FOR m IN messages FILTER m.room == @room SORT m.at DESC LIMIT 50 RETURN { at: m.at, body: m.body }';

export const live: Workload = {
  name: 'live',
  title: `${rooms} live queries and ${writesPerSecond} writes a second, on three nodes with three shards`,
  defaults: { seconds: 15 },
  async *run(context) {
    const cluster = await startChat(context);
    try {
      yield* follow(cluster, context, compareWithTwin(cluster, context));
    } finally {
      await cluster.stop();
    }
  },
};

/** Subscribes to every room and writes to some. The subscriptions end after `meanwhile`. */
async function* follow(
  cluster: ThemisCluster,
  context: Context,
  meanwhile: AsyncIterable<Result> | readonly Result[],
): AsyncIterable<Result> {
  const subscribers = cluster.nodes.map(({ url }) => new ThemisClient({ url }));
  const messages = cluster.client.collection('messages');
  try {
    await fill(cluster);
    /** When each write was sent and acknowledged, and when its update arrived. */
    const writes: { sentMs: number; committedMs?: number; seenMs?: number }[] = [];
    const retained = await probe('retained')(cluster.nodes, context.folder);
    const following: Promise<void>[] = [];
    const subscribe = async (_: unknown, i: number): Promise<void> => {
      const results = subscribers[i % 3]!.live<{ at: number }>(query, { room: `r${i}` });
      await results.next();
      const receive = async (): Promise<void> => {
        for await (const rows of results)
          for (const { at } of rows) if (at >= 0) writes[at]!.seenMs ??= performance.now();
      };
      following.push(receive());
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
    yield* meanwhile;
    await Promise.all([...subscribers.map((each) => each.close()), ...following]);
  } finally {
    await Promise.all(subscribers.map((each) => each.close()));
  }
}

function startChat(context: Context): Promise<ThemisCluster> {
  return startThemisCluster(context, 3, {
    shards: 3,
    coalesces: false,
    nodeFlagsOf: () => ['--expose-gc', ...probeFlags(context.folder)],
  });
}

/** Also warms up the write path. */
async function fill(cluster: ThemisCluster): Promise<void> {
  const { client } = cluster;
  const messages = await client.createCollection({ name: 'messages', shardKey: 'room' });
  await messages.createIndex({ type: 'persistent', fields: ['room', 'at'] });
  for (let at = -messagesPerRoom; at < 0; at++)
    await client
      .query(
        `FOR i IN 0..${rooms - 1} INSERT { room: CONCAT('r', i), at: ${at}, body: 'hello' } INTO messages`,
      )
      .all();
  await writeInTurns([cluster], turns);
}

/**
 * Compares writes that concern no subscription with those on a cluster that has done the same, and whose subscriptions have ended.
 * A comparison of before and after would also measure compactions, and code that V8 has specialized for writes alone.
 */
async function* compareWithTwin(cluster: ThemisCluster, context: Context): AsyncIterable<Result> {
  const twin = await startChat(context);
  try {
    for await (const _ of follow(twin, context, []));
    const both = [cluster, twin];
    await writeInTurns(both, turns);
    const before = both.map((each) => each.cpuSeconds());
    await writeInTurns(both, 2 * turns);
    const seconds = both.map((each, i) => each.cpuSeconds() - before[i]!);
    const ends = await Promise.all(both.map(({ nodes }) => probe('calls')(nodes, context.folder)));
    await writeInTurns(both, 2);
    const calls = await Promise.all(ends.map(async (end) => (await end())['calls']!));
    yield ours('unrelated write: CPU time', seconds[0]! / seconds[1]!, 'times');
    yield ours('unrelated write: calls', calls[0]! / calls[1]!, 'times');
  } finally {
    await twin.stop();
  }
}

/** Writes to rooms without subscribers, whose keys lie between those of the others. */
async function writeInTurns(clusters: readonly ThemisCluster[], count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++)
    for (const { client } of clusters) {
      const write = async (_: unknown, worker: number): Promise<void> => {
        for (let at = 0; at < 16; at++) {
          const room = `r${((turn * 16 + at) * 7919) % rooms}-${worker}`;
          await client.collection('messages').insert({ room, at });
        }
      };
      await Promise.all(Array.from({ length: 64 }, write));
    }
}
