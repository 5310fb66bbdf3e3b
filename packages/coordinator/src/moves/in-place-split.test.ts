import type { Awaitable } from '@themisdb/base';
import { expect, test } from 'vitest';
import { equalArcs, tokensEnd } from '@themisdb/sharding';
import {
  runTransaction,
  verify,
  type Store,
  type Transaction,
  type ShardStore,
} from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { rangeOf, space, spaceOf } from '@themisdb/storage/format';
import { allOf, doc, idOf, mustAgree, nearIndex, plain } from '@themisdb/storage/testing';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import type { Coordinator } from '../coordinator.ts';
import { withShards } from '../testing/with-shards.ts';
import type { MoveStep } from './range-mover.ts';

const historyMs = 600_000;
const options = { map: equalArcs(1), retention: { historyMs }, indexKinds: [nearIndex] };
const upperHalf = { from: 1, to: 2, range: { start: tokensEnd / 2n, end: tokensEnd } };

function split(store: Coordinator, move = upperHalf): AsyncGenerator<MoveStep, void> {
  const nodes = {
    members: () => Promise.resolve([1]),
    copy: (_: number, request: Parameters<Coordinator['moves']['copyForSplit']>[2]) =>
      store.moves.copyForSplit(move.from, move.to, request),
  };
  return store.moves.splitRange(move, { nodes, stepBytes: () => 2000 });
}

async function finish(steps: AsyncIterable<MoveStep>): Promise<void> {
  for await (const _ of steps);
}

function write(store: Store, work: (t: Transaction) => Awaitable<unknown>): Promise<unknown> {
  return runTransaction(store, {}, work);
}

async function fill(
  store: Coordinator,
  name: string,
  count: number,
  isWhole = false,
): Promise<CollectionInfo> {
  const c = await store.createCollection('default', { name, isWhole });
  await store.createIndex(c, { type: 'persistent', fields: ['n'] });
  await store.createIndex(c, { type: 'persistent', fields: ['id'], unique: true });
  await write(store, async (t) => {
    for (let id = 0; id < count; id++)
      await t.writer(c).put(doc({ _key: `${id}`, id, n: id % 10 }));
  });
  return c;
}

/** Returns the number of entities according to the count, a scan, and a scan of the first index. */
async function countsOf(store: Store, { namespace, name }: CollectionInfo): Promise<number[]> {
  const counting = await runTransaction(store, { readOnly: true }, async (t) => {
    const c = t.catalog.find(namespace, name)!;
    const entries = await allOf(t.reader(c).scanIndex(c.indexes[0]!, { equal: [] }));
    return [await t.reader(c).count(), (await allOf(t.reader(c).scan())).length, entries.length];
  });
  return counting.result;
}

function contextOf(stores: ReadonlyMap<number, ShardStore>, shard: number): ShardStore['context'] {
  return stores.get(shard)!.context;
}

async function mustBeIntact(stores: ReadonlyMap<number, ShardStore>): Promise<void> {
  for (const shard of stores.keys()) await contextOf(stores, shard).splits.disowned.pending;
  expect((await verify(...stores.values())).faults).toEqual([]);
}

test.each([10, 3000])(
  'a split of %i entities takes two entries in the log of the source',
  longTest,
  (count) =>
    withShards(
      1,
      2,
      async ({ store, stores }) => {
        const c = await fill(store, 'c', count);
        const { pipeline } = contextOf(stores, 1);
        // Raising the read timestamp limit for a snapshot is not counted.
        const { participant } = stores.get(1)!;
        const entries = (): number => pipeline.applied.index - participant.readLimitRaises;
        const [before, bytes] = [entries(), pipeline.bytesLogged];
        await finish(split(store));
        expect(entries() - before).toBe(2);
        expect(pipeline.bytesLogged - bytes).toBeLessThan(2000);
        expect(contextOf(stores, 2).pipeline.bytesLogged).toBeLessThan(2000);
        expect(store.shardMap.rangesOf(2)).toMatchObject([upperHalf.range]);
        expect(await countsOf(store, c)).toEqual([count, count, count]);
        await mustBeIntact(stores);
      },
      options,
    ),
);

test.each(sampleByEffort([1, 2, 3, 4], 1))(
  'the copy follows writes and schema changes, seed %i',
  longTest,
  (seed) =>
    withShards(
      seed,
      2,
      async ({ store, stores, env }) => {
        const prng = env.prng.fork();
        const [kept, emptied, dropped] = [
          await fill(store, 'kept', 900),
          await fill(store, 'emptied', 900),
          await fill(store, 'dropped', 900),
        ];
        const searched = await store.createCollection('default', { name: 'searched' });
        await store.createIndex(searched, { type: 'near', fields: ['n'] });
        // A batch reaches the engine some time before the replica learns that it was written.
        const { engine } = contextOf(stores, 1);
        const writeNow = engine.write.bind(engine);
        engine.write = (batch) =>
          Promise.resolve(writeNow(batch)).then(() => env.timers.sleep(2 * prng.float()));
        const ids = new Set(Array.from({ length: 900 }, (_, id) => id));
        const change = async (): Promise<void> => {
          const id = prng.below(1000);
          const removes = ids.has(id) && prng.chance(0.4);
          await write(store, (t) =>
            removes
              ? t.writer(kept).remove(idOf(kept, `${id}`))
              : t.writer(kept).put(doc({ _key: `${id}`, id, n: prng.below(10) })),
          );
          await write(store, (t) => t.writer(searched).put(doc({ _key: `${id % 50}`, n: id })));
          if (removes) ids.delete(id);
          else ids.add(id);
        };
        let late: CollectionInfo | undefined;
        const changes = prng.shuffle([
          () => store.truncateCollection(emptied),
          () => store.dropCollection(dropped),
          () => store.createIndex(kept, { type: 'persistent', fields: ['n', 'id'], global: true }),
          async () => (late = await fill(store, 'late', 50)),
        ]);
        let isSplit = false;
        const writing = (async () => {
          while (!isSplit) await change();
        })();
        for await (const _ of split(store)) {
          await env.timers.sleep(3);
          if (prng.chance(0.5)) await changes.pop()?.();
        }
        isSplit = true;
        await writing;
        expect(changes).toEqual([]);
        expect(await countsOf(store, kept)).toEqual([ids.size, ids.size, ids.size]);
        expect(await countsOf(store, emptied)).toEqual([0, 0, 0]);
        expect(await countsOf(store, late!)).toEqual([50, 50, 50]);
        await runTransaction(store, { readOnly: true }, (t) => mustAgree(t, searched, 400));
        await expect(
          write(store, (t) => t.writer(kept).put(doc({ _key: 'other', id: [...ids][0]! }))),
        ).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
        await env.timers.sleep(1000);
        await mustBeIntact(stores);
      },
      options,
    ),
);

test('the range is not scanned again while it is locked', () =>
  withShards(
    1,
    2,
    async ({ store, stores }) => {
      await fill(store, 'c', 100);
      const { engine, prepared } = contextOf(stores, 1);
      const scan = engine.scan.bind(engine);
      engine.scan = (range, given) => {
        expect(spaceOf(range.gte!) === space.record && !prepared.isEmpty).toBe(false);
        return scan(range, given);
      };
      await finish(split(store));
    },
    options,
  ));

test('index entries that were given away stay invisible, and do not return with their range', () =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      const c = await fill(store, 'c', 600);
      // Delay the deletion of the entries.
      const { engine, splits } = contextOf(stores, 1);
      engine.prune = () => env.timers.sleep(300);
      await finish(split(store));
      await write(store, async (t) => {
        for (let id = 0; id < 100; id++) await t.writer(c).remove(idOf(c, `${id}`));
      });
      expect(await countsOf(store, c)).toEqual([500, 500, 500]);
      expect(splits.disowned.pending).toBeDefined();
      await finish(store.moves.moveRange({ ...upperHalf, from: 2, to: 1 }));
      expect(await countsOf(store, c)).toEqual([500, 500, 500]);
      await mustBeIntact(stores);
    },
    options,
  ));

test('a whole table that is created just after a split keeps its index entries', () =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      await fill(store, 'c', 100);
      const { engine, splits } = contextOf(stores, 1);
      engine.prune = () => env.timers.sleep(3000);
      await finish(split(store));
      const whole = await fill(store, 'whole', 100, true);
      expect([whole.home, splits.disowned.pending]).not.toContain(undefined);
      await mustBeIntact(stores);
    },
    options,
  ));

test.each(['a range move', 'nothing'])('an abandoned copy is deleted if %s follows', (next) =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      const c = await fill(store, 'c', 600);
      const { engine, keys } = contextOf(stores, 2);
      const copied = (): Promise<unknown[]> =>
        allOf(engine.scan(rangeOf(keys.whole(space.record))));
      for await (const _ of split(store)) if ((await copied()).length > 0) break;
      await runTransaction(store, {}, async (t) => {
        for (const { uuid } of await allOf(t.reader(c).scan())) await t.writer(c).remove(uuid);
      });
      if (next === 'nothing') await env.timers.sleep(301_000);
      else await finish(store.moves.moveRange(upperHalf));
      expect(await copied()).toEqual([]);
      await mustBeIntact(stores);
    },
    options,
  ),
);

test('a shard that has owned ring tokens before receives the range by a move', () =>
  withShards(
    1,
    2,
    async ({ store, stores }) => {
      const c = await fill(store, 'c', 100);
      await finish(split(store));
      await finish(store.moves.moveRange({ ...upperHalf, from: 2, to: 1 }));
      await finish(split(store));
      expect(store.shardMap.rangesOf(2)).toMatchObject([upperHalf.range]);
      expect(await countsOf(store, c)).toEqual([100, 100, 100]);
      await mustBeIntact(stores);
    },
    options,
  ));

test('old versions and idempotency records go along, and expire on the new shard', () =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      const c = await fill(store, 'c', 20);
      const asOf = store.lastCommit;
      for (let id = 0; id < 20; id++)
        await write(store, async (t) => {
          await t.writer(c).remove(idOf(c, `${id}`));
          t.putIdempotencyRecord(`key-${id}`, { fingerprint: 'f', body: id });
        });
      await finish(split(store));
      for (let id = 0; id < 20; id++) {
        const old = store.begin({ asOf });
        expect(plain(await old.reader(c).get(idOf(c, `${id}`)))).toMatchObject({ id });
        await old.commit();
        expect(await store.findIdempotencyRecord(`key-${id}`)).toMatchObject({ body: id });
      }
      const { engine, keys } = contextOf(stores, 2);
      const expiring = [keys.whole(space.history), keys.whole(space.dedup), keys.meta('W')];
      const sizes = (): Promise<number[]> =>
        Promise.all(expiring.map(async (each) => (await allOf(engine.scan(rangeOf(each)))).length));
      expect(await sizes()).not.toContain(0);
      await env.timers.sleep(2 * historyMs);
      await store.checkpoint();
      expect(await sizes()).toEqual([0, 0, 0]);
    },
    { ...options, retention: { historyMs, idempotencyMs: historyMs } },
  ));

test('points go along with their series', () =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      const cpu = await store.createCollection('default', { name: 'cpu', model: 'timeseries' });
      const hosts = ['a', 'b', 'c', 'd', 'e', 'f'];
      let next = Date.UTC(2026, 0, 1);
      const written: number[] = [];
      const addPoints = async (): Promise<void> => {
        const times = Array.from({ length: 300 }, () => (next += 1000));
        const series = hosts.map((host) => ({ tags: doc({ host }), times, values: times }));
        await write(store, (t) => t.writer(cpu).putPoints(series));
        written.push(...times);
      };
      await addPoints();
      for await (const _ of split(store)) if (written.length < 3000) await addPoints();
      await addPoints();
      await env.timers.sleep(120_000);
      for (const host of hosts)
        await runTransaction(store, { readOnly: true }, async (t) => {
          const found: number[] = [];
          for await (const { times } of t
            .reader(cpu)
            .readPoints(idOf(cpu, JSON.stringify({ host }))))
            found.push(...times);
          expect(found).toEqual(written);
        });
      expect(contextOf(stores, 2).counters.get(cpu.id)).toBeGreaterThan(0);
    },
    options,
  ));

test(
  'a move writes each record once, and a split shares those files, beside other writes',
  longTest,
  () =>
    withShards(
      1,
      3,
      async ({ store, stores }) => {
        const c = await fill(store, 'c', 0);
        const pad = 'x'.repeat(4000);
        const put = (t: Transaction, id: number, n: number): Awaitable<unknown> =>
          t.writer(c).put(doc({ _key: `${id}`, id, n, pad }));
        await write(store, async (t) => {
          for (let id = 0; id < 300; id++) await put(t, id, 0);
        });
        const { engine } = contextOf(stores, 1);
        let removed = 0;
        /** Returns the bytes of the new files, relative to the size of the collection. */
        const writtenBy = async (steps: AsyncIterable<MoveStep>): Promise<number> => {
          const before = engine.stats().runs!.bytesWritten;
          for await (const _ of steps)
            if (removed < 30)
              await write(store, async (t) => {
                await t.writer(c).remove(idOf(c, `${removed}`));
                await put(t, 299 - removed, 1);
              }).then(() => removed++);
          expect(await countsOf(store, c)).toEqual(Array(3).fill(300 - removed));
          await mustBeIntact(stores);
          return (engine.stats().runs!.bytesWritten - before) / (300 * pad.length);
        };
        const whole = { from: 1, to: 3, range: { start: 0n, end: tokensEnd } };
        const moved = await writtenBy(store.moves.moveRange(whole, { stepBytes: () => 100_000 }));
        expect(moved).toBeGreaterThan(0.8);
        expect(moved).toBeLessThan(1.2);
        expect(await writtenBy(split(store, { ...upperHalf, from: 3 }))).toBeLessThan(0.1);
        expect(stores.get(2)!.approximateCount(c)).toBeGreaterThan(100);
      },
      { ...options, hasSortedRuns: true, limits: { bulkBytesMin: 4096 } },
    ),
);
