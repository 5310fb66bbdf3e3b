import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { tokensEnd } from '@themisdb/sharding';
import { runTransaction, verify, type Store, type ShardStore } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { rangeOf, space } from '@themisdb/storage/format';
import { doc, idOf } from '@themisdb/storage/testing';
import { hasFixedSamples, longTest, seedsByEffort } from '@themisdb/testing/effort';
import { withShards } from '../testing/with-shards.ts';

type PointsByTime = Map<number, number>;

const start = Date.UTC(2026, 0, 1);
const hosts = Array.from({ length: 12 }, (_, n) => `h${n}`);

async function readSeries(
  store: Store,
  cpu: CollectionInfo,
  host: string,
): Promise<[number, number][]> {
  const transaction = store.begin({ readOnly: true });
  const points: [number, number][] = [];
  const series = idOf(cpu, JSON.stringify({ host }));
  for await (const { times, values } of transaction.reader(cpu).readPoints(series))
    times.forEach((time, i) => points.push([time, values[i]!]));
  transaction.rollback();
  return points;
}

/** Writes a few hundred points in one transaction, and sometimes removes one. */
async function writeSome(
  store: Store,
  cpu: CollectionInfo,
  host: string,
  points: PointsByTime,
  prng: Prng,
): Promise<void> {
  const first = start + prng.below(20) * 3_600_000;
  const times = Array.from({ length: 1 + prng.below(600) }, (_, i) => first + i * 1000);
  const values = times.map(() => prng.below(1000) / 10);
  const removed = [...points.keys()].slice(0, prng.below(2));
  await runTransaction(store, {}, async (t) => {
    await t.writer(cpu).removePoints(removed.map((time) => doc({ time, host })));
    await t.writer(cpu).putPoints([{ tags: doc({ host }), times, values }]);
  });
  for (const time of removed) points.delete(time);
  times.forEach((time, i) => points.set(time, values[i]!));
}

async function blocksIn({ context }: ShardStore): Promise<number> {
  let count = 0;
  for await (const batch of context.engine.scan(rangeOf(context.keys.whole(space.series))))
    count += batch.length;
  return count;
}

const seeds = seedsByEffort(1, 2, 20);

test.each(seeds)(
  'points move with their series while they are written: seed %i',
  longTest,
  (seed) =>
    withShards(seed, 3, async ({ store, stores, env }) => {
      const cpu = await store.createCollection('default', { name: 'cpu', model: 'timeseries' });
      let isOver = false;
      const writers = hosts.map(async (host, n): Promise<PointsByTime> => {
        const prng = new Prng(seed * 100 + n);
        const points: PointsByTime = new Map();
        while (!isOver) {
          await writeSome(store, cpu, host, points, prng);
          await env.timers.sleep(prng.below(20));
        }
        return points;
      });
      await env.timers.sleep(100);
      let moved = 0;
      for (const [from, to] of [
        [1, 2],
        [2, 3],
        [3, 1],
        [1, 2],
      ] as const) {
        const range = { start: 0n, end: tokensEnd };
        for await (const { entities } of store.moves.moveRange({ from, to, range }))
          moved += entities;
        await env.timers.sleep(50);
      }
      isOver = true;
      const written = await Promise.all(writers);
      if (hasFixedSamples) expect(moved).toBeGreaterThan(hosts.length);
      for (const [n, host] of hosts.entries()) {
        const expected = [...written[n]!].sort(([a], [b]) => a - b);
        expect(await readSeries(store, cpu, host)).toEqual(expected);
      }
      const blocks = await Promise.all([1, 2, 3].map((n) => blocksIn(stores.get(n)!)));
      expect(blocks).toEqual([0, expect.any(Number), 0]);
      expect((await verify(...stores.values())).faults).toEqual([]);
    }),
);
