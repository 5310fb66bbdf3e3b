import { expect, test } from 'vitest';
import { equalArcs, tokensEnd } from '@themisdb/sharding';
import { runTransaction } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { allOf, doc, idOf, plain } from '@themisdb/storage/testing';
import { withShards } from '../testing/with-shards.ts';

const historyMs = 10_000;

test('moved history is garbage collected, so a removed entity does not reappear in historical reads', () =>
  withShards(
    1,
    2,
    async ({ store, stores, env }) => {
      const books = await store.createCollection('default', { name: 'books' });
      const put = (n: number): Promise<{ timestamp: bigint }> =>
        runTransaction(store, {}, (t) => t.writer(books).put(doc({ _key: 'a', n })));
      const readAt = async (asOf: bigint): Promise<unknown> => {
        const t = store.begin({ asOf });
        return plain(
          await Promise.resolve(t.reader(books).get(idOf(books, 'a'))).finally(() => t.rollback()),
        );
      };
      const first = await put(1);
      await put(2);
      for await (const _ of store.moves.moveRange({
        from: 1,
        to: 2,
        range: { start: 0n, end: tokensEnd },
      }));
      await runTransaction(store, {}, (t) => t.writer(books).remove(idOf(books, 'a')));
      await store.checkpoint();
      expect(await readAt(first.timestamp)).toMatchObject({ n: 1 });

      await env.timers.sleep(2 * historyMs);
      await store.checkpoint();
      expect(await readAt(store.lastCommit)).toBeUndefined();
      await expect(readAt(first.timestamp)).rejects.toMatchObject({ code: 'SNAPSHOT_TOO_OLD' });
      const { engine, keys } = stores.get(2)!.context;
      expect(await allOf(engine.scan(rangeOf(keys.whole(space.history))))).toEqual([]);
    },
    { map: equalArcs(1), retention: { historyMs } },
  ));
