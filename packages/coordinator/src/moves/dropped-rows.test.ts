import { equalArcs, tokensEnd } from '@themisdb/sharding';
import { runTransaction } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/internal';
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
          t.insertMany(
            c,
            Array.from({ length: 40 }, (_, n) => doc({ n })),
          ),
        );
        await store.dropCollection(c);
        for await (const _ of store.moveRange({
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
