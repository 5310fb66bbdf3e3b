import { ringRangeOfPrefix, tokensEnd } from '@themisdb/sharding';
import { runTransaction, syncAtHome, type Placement } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { doc, idOf } from '@themisdb/storage/testing';
import { expect, test, vi } from 'vitest';
import { withShards } from '../testing/with-shards.ts';

test('a shard erases the removed keys of a range that has left, and the feed still reports them', () =>
  withShards(1, 2, async ({ store, stores }) => {
    const range = { start: 0n, end: tokensEnd };
    const c = await store.createCollection('default', { name: 'c' });
    const names = Array.from({ length: 20 }, (_, n) => `secret${n}`);
    await runTransaction(store, {}, (t) =>
      t.writer(c).insertMany(names.map((_key) => doc({ _key }))),
    );
    for (const name of names)
      await runTransaction(store, {}, (t) => t.writer(c).remove(idOf(c, name)));
    const { changes } = await store.readChanges({ limit: 100 });
    for await (const _ of store.moves.moveRange({ from: 2, to: 1, range }));
    const quotes = async (shard: number): Promise<boolean> => {
      const { engine, keys } = stores.get(shard)!.context;
      for await (const batch of engine.scan(rangeOf(keys.whole(space.change))))
        if (batch.some(({ value }) => Buffer.from(value).includes('secret'))) return true;
      return false;
    };
    expect(await quotes(2)).toBe(true);
    for (const each of stores.values()) expect(await each.eraseMoved([range])).toBeUndefined();
    expect([await quotes(1), await quotes(2)]).toEqual([true, false]);
    expect((await store.readChanges({ limit: 100 })).changes).toEqual(changes);
  }));

test('moved points are erased only after some minutes, and a backup that still needs them is told so', () =>
  withShards(1, 2, async ({ store, stores, env }) => {
    const range = { start: 0n, end: tokensEnd };
    const c = await store.createCollection('default', { name: 'c', model: 'timeseries' });
    const points = Array.from({ length: 20 }, (_, n) =>
      doc({ time: 1000, value: n, host: `h${n}` }),
    );
    await runTransaction(store, {}, (t) => t.writer(c).insertMany(points));
    for await (const _ of store.moves.moveRange({ from: 2, to: 1, range }));
    const read = async (after?: string): Promise<void> => {
      const { next, hasMore } = await store.readChanges({ limit: 100, after, isForBackup: true });
      if (hasMore) await read(next);
    };
    const waitMs = await stores.get(2)!.eraseMoved([range]);
    await read();
    await env.timers.sleep(waitMs! + 1);
    expect(await stores.get(2)!.eraseMoved([range])).toBeUndefined();
    await expect(read()).rejects.toMatchObject({ code: 'CHANGES_TRIMMED' });
  }));

test('a shard that has received a range notices the outdated definition of an empty collection', () =>
  withShards(1, 2, async ({ store }) => {
    const c = await store.createCollection('default', { name: 'c' });
    const old = store.catalog();
    await store.createIndex(c, { type: 'persistent', fields: ['n'] });
    const range = ringRangeOfPrefix('default');
    for await (const _ of store.moves.moveRange({ from: 1, to: 2, range }));
    store.placement = { homeRange: (_: string) => range } as Placement;
    const syncCatalog = vi.fn<() => undefined>();
    await syncAtHome(store, 'default', syncCatalog);
    expect(syncCatalog).not.toHaveBeenCalled();
    vi.spyOn(store, 'catalog').mockReturnValue(old);
    await syncAtHome(store, 'default', syncCatalog);
    expect(syncCatalog).toHaveBeenCalledOnce();
  }));
