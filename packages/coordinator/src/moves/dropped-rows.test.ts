import { equalArcs, tokensEnd } from '@themisdb/sharding';
import { runTransaction } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { allOf, doc } from '@themisdb/storage/testing';
import { expect, test } from 'vitest';
import { withShards } from '../testing/with-shards.ts';

test.each([
  ['age', { historyMs: 100_000 }],
  ['size', { historyBytesMax: () => 100 }],
])(
  'the rows of a dropped collection move with their range, until they exceed the %s limit',
  (_, retention) =>
    withShards(
      1,
      2,
      async ({ env, store, stores }) => {
        const c = await store.createCollection('default', { name: 'c' });
        await runTransaction(store, {}, (t) =>
          t.writer(c).insertMany(Array.from({ length: 40 }, (_, n) => doc({ n }))),
        );
        await store.dropCollection(c);
        for await (const _ of store.moves.moveRange({
          from: 1,
          to: 2,
          range: { start: 0n, end: tokensEnd / 2n },
        }))
          await store.checkpoint();
        const { changes } = await store.readChanges({ limit: 100 });
        expect(changes.filter(({ document }) => document !== undefined)).toHaveLength(40);
        await env.timers.sleep(101_000);
        await store.checkpoint();
        for (const {
          context: { engine, keys },
        } of stores.values())
          expect(await allOf(engine.scan(rangeOf(keys.whole(space.record))))).toEqual([]);
      },
      { map: equalArcs(1), retention },
    ),
);

test('a shard that has missed a drop learns of it with its next range, although the entry is gone', () =>
  withShards(
    1,
    2,
    async ({ env, store, stores }) => {
      const move = async (from: number, to: number): Promise<void> => {
        for await (const _ of store.moves.moveRange({
          from,
          to,
          range: { start: 0n, end: tokensEnd },
        }));
      };
      const create = async (): Promise<number> => {
        const c = await store.createCollection('default', { name: 'c', shardKey: 'n' });
        await runTransaction(store, {}, (t) =>
          t.writer(c).insertMany(Array.from({ length: 20 }, (_, n) => doc({ n: `t${n}` }))),
        );
        return c.id;
      };
      const catalogOf = (shard: number) => stores.get(shard)!.context.views.current.catalog;
      const old = await create();
      await move(2, 1);
      await store.dropCollection(store.catalog().byId(old)!);
      await env.timers.sleep(101_000);
      await store.checkpoint();
      expect([1, 2].map((shard) => catalogOf(shard).entry(old)?.isDropped)).toEqual([
        undefined,
        false,
      ]);
      expect(catalogOf(1).mayHaveStored('sharded default')).toBe(true);
      expect(catalogOf(1).mayHaveStored('colocated default')).toBe(false);
      const id = await create();
      await move(1, 2);
      expect(
        catalogOf(2)
          .all()
          .map((each) => each.id),
      ).toEqual([id]);
      expect(catalogOf(2).isDropped(old)).toBe(true);
    },
    { retention: { changesMs: 100_000 } },
  ));
