import { expect, test, vi } from 'vitest';
import { equalArcs, loadTokenHash, tokensEnd } from '@themisdb/sharding';
import { runTransaction, verify } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { allOf, doc, idOf, plain } from '@themisdb/storage/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import type { Coordinator } from '../coordinator.ts';
import { withShards } from '../testing/with-shards.ts';
import type { MoveStep, RangeMove } from './range-mover.ts';

const all = { start: 0n, end: tokensEnd };

async function moveAll(store: Coordinator, move: RangeMove): Promise<MoveStep[]> {
  const parts: MoveStep[] = [];
  for await (const part of store.moves.moveRange(move)) parts.push(part);
  return parts;
}

test.each([
  { primary: 3, regions: [] },
  { primary: 2, regions: [undefined, undefined, 'eu'] },
  { primary: 1, regions: [undefined, 'us', 'eu'] },
])(
  'a shard gives away all it has, and everything is found as before, with the decisions on shard $primary',
  ({ primary, regions }) =>
    withShards(7, 3, async ({ store, stores, env }) => {
      const books = await store.createCollection('default', { name: 'books' });
      await store.createIndex(books, { type: 'persistent', fields: ['isbn'], unique: true });
      const keys = Array.from({ length: 300 }, (_, n) => `b${n}`);
      await runTransaction(store, {}, (t) =>
        t
          .writer(books)
          .insertMany(keys.map((key, n) => doc({ _key: key, isbn: n, text: 'x'.repeat(500) }))),
      );
      const before = store.lastCommit;
      await env.timers.sleep(10);
      await runTransaction(store, {}, (t) =>
        t.writer(books).update(idOf(books, 'b1'), doc({ isbn: 1001 })),
      );

      Object.assign(store, { placement: { soleRegionOf: (shard: number) => regions[shard - 1] } });
      const decide = vi.spyOn(stores.get(primary)!.participant, 'decide');
      const moved = await moveAll(store, { from: 2, to: 3, range: all });
      expect(decide).toHaveBeenCalledTimes(moved.length);
      store.placement = undefined;
      expect(moved.reduce((sum, { entities }) => sum + entities, 0)).toBeGreaterThan(50);
      expect(store.shardMap.rangesOf(2)).toEqual([]);
      expect(stores.get(2)!.approximateCount(books)).toBe(0);

      const t = store.begin();
      const { indexes } = t.catalog.find('default', 'books')!;
      expect(await t.reader(books).count()).toBe(300);
      expect(
        new Set((await allOf(t.reader(books).scan())).map((record) => record.document()['_key'])),
      ).toEqual(new Set(keys));
      const range = { equal: [] };
      expect((await allOf(t.reader(books).scanIndex(indexes[0]!, range))).length).toBe(300);
      // The entries that enforce the unique index have moved too.
      await expect(t.writer(books).insert(doc({ isbn: 7 }))).rejects.toMatchObject({
        code: 'UNIQUE_VIOLATION',
      });
      await t.writer(books).insert(doc({ isbn: 1 }));
      await t.commit();
      const past = store.begin({ asOf: before });
      expect(plain(await past.reader(books).get(idOf(books, 'b1')))).toMatchObject({ isbn: 1 });
      past.rollback();
      expect((await verify(...stores.values())).faults).toEqual([]);
    }),
);

test('a database of one shard spreads over others that have nothing yet', () =>
  withShards(
    8,
    4,
    async ({ store, stores }) => {
      const books = await store.createCollection('default', { name: 'books' });
      const documents = Array.from({ length: 400 }, (_, n) => doc({ n }));
      await runTransaction(store, {}, (t) => t.writer(books).insertMany(documents));
      expect(stores.get(1)!.approximateCount(books)).toBe(400);
      for (const { start, end, shard } of equalArcs(4).ranges)
        if (shard !== 1) await moveAll(store, { from: 1, to: shard, range: { start, end } });
      expect(store.shardMap.ranges.map(({ start, end, shard }) => ({ start, end, shard }))).toEqual(
        equalArcs(4).ranges.map(({ start, end, shard }) => ({ start, end, shard })),
      );
      for (const each of stores.values()) expect(each.approximateCount(books)).toBeGreaterThan(50);
      const t = store.begin({ readOnly: true });
      expect(await t.reader(books).count()).toBe(400);
      t.rollback();
    },
    { map: equalArcs(1) },
  ));

test('writers do not notice a move, and each write goes to the current owner of its token', () =>
  withShards(9, 2, async ({ store, env }) => {
    const counters = await store.createCollection('default', { name: 'counters' });
    const keys = Array.from({ length: byEffort(3, 20) }, (_, n) => `c${n}`);
    for (const key of keys)
      await runTransaction(store, {}, (t) => t.writer(counters).insert(doc({ _key: key, n: 0 })));
    let isOver = false;
    const counting = keys.map(async (key) => {
      let n = 0;
      for (; !isOver; n++) {
        await runTransaction(store, {}, async (t) => {
          const { n: before } = plain(await t.reader(counters).get(idOf(counters, key))) as {
            n: number;
          };
          await t.writer(counters).update(idOf(counters, key), doc({ n: before + 1 }));
        });
        await env.timers.sleep(1);
      }
      return n;
    });
    for (let round = 0; round < byEffort(1, 3); round++) {
      await moveAll(store, { from: 1, to: 2, range: all });
      await moveAll(store, { from: 2, to: 1, range: all });
    }
    isOver = true;
    const counts = await Promise.all(counting);
    const t = store.begin({ readOnly: true });
    for (const [i, key] of keys.entries())
      expect(plain(await t.reader(counters).get(idOf(counters, key)))).toMatchObject({
        n: counts[i],
      });
    t.rollback();
  }));

test('an entity that is larger than a step takes a few steps, not one for each bit of its token', () =>
  withShards(9, 2, async ({ store, stores }) => {
    const books = await store.createCollection('default', { name: 'books' });
    const large = Array.from({ length: 12 }, (_, n) =>
      doc({ _key: `b${n}`, text: 'x'.repeat(5000) }),
    );
    await runTransaction(store, {}, (t) => t.writer(books).insertMany(large));
    const entities: number[] = [];
    for await (const part of store.moves.moveRange(
      { from: 1, to: 2, range: all },
      { stepBytes: () => 1000 },
    ))
      entities.push(part.entities);
    expect(stores.get(2)!.approximateCount(books)).toBe(large.length);
    expect(Math.max(...entities)).toBe(1);
    expect(entities.length).toBeLessThan(30);
  }));

test('while a step is in doubt, only transactions that use its tokens wait', () =>
  withShards(10, 2, async ({ store, stores, env }) => {
    const books = await store.createCollection('default', { name: 'books' });
    const tokenOf = await loadTokenHash();
    const keys = Array.from({ length: 20 }, (_, n) => `b${n}`);
    const [moving, staying] = keys
      .map((key) => idOf(books, key))
      .filter((id) => store.shardMap.shardOf(tokenOf(id)) === 1);
    await runTransaction(store, {}, (t) =>
      t.writer(books).insertMany(keys.map((key) => doc({ _key: key, n: 0 }))),
    );
    await store.moves.recordOwners();
    // The source shard is not told of the decision, and has to ask for it.
    vi.spyOn(stores.get(1)!.participant, 'commitPrepared').mockRejectedValueOnce(new Error('lost'));
    const range = { start: tokenOf(moving!), end: tokenOf(moving!) + 1n };
    await store.moves.moveRange({ from: 1, to: 2, range }).next();
    await env.timers.sleep(1);

    await runTransaction(store, {}, (t) => t.writer(books).update(staying!, doc({ n: 1 })));
    expect(stores.get(1)!.context.prepared.all.map(({ id }) => id)).toHaveLength(1);
    await runTransaction(store, {}, (t) => t.reader(books).get(moving!));
    expect(stores.get(1)!.context.prepared.all.map(({ id }) => id)).toHaveLength(0);
    expect((await verify(...stores.values())).faults).toEqual([]);
  }));

test(
  'idempotency records move with their expiry entries, and expire on the target shard',
  longTest,
  () =>
    withShards(11, 2, async ({ store, stores, env }) => {
      const keyCount = async (shard: number): Promise<number> => {
        const { engine, keys } = stores.get(shard)!.context;
        return (await allOf(engine.scan(rangeOf(keys.whole(space.dedup))))).length;
      };
      const records = 20;
      await runTransaction(store, {}, async (t) => {
        for (let n = 0; n < records; n++)
          t.putIdempotencyRecord(`key-${n}`, { fingerprint: 'PUT /x', body: n });
      });
      expect(await keyCount(1)).toBeGreaterThan(0);

      await moveAll(store, { from: 1, to: 2, range: all });
      // Each record has two keys: the record itself and its expiry entry.
      expect(await keyCount(2)).toBe(2 * records);

      await env.timers.sleep(25 * 3_600_000);
      for (const each of stores.values()) await each.checkpoint();
      expect([await keyCount(1), await keyCount(2)]).toEqual([0, 0]);
    }),
);
