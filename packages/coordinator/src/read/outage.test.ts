import { expect, test } from 'vitest';
import { themisError } from '@themisdb/protocol';
import { equalArcs, loadTokenHash } from '@themisdb/sharding';
import { runTransaction, type Shard } from '@themisdb/storage';
import { doc, idOf } from '@themisdb/storage/testing';
import { Coordinator } from '../coordinator.ts';
import { withShards } from '../testing/with-shards.ts';

test('a node whose first read comes while a shard is down serves the other shards', () =>
  withShards(1, 2, async ({ store, stores, env }) => {
    const books = await store.createCollection('default', { name: 'books' });
    const keys = Array.from({ length: 20 }, (_, n) => `b${n}`);
    await runTransaction(store, {}, (t) =>
      t.writer(books).insertMany(keys.map((key) => doc({ _key: key }))),
    );
    const outage = themisError('NO_LEADER', { message: 'shard 2 is down' });
    const down: Partial<Shard> = { id: 2, outage, read: () => Promise.reject(outage) };
    const shards = new Map<number, Shard>([
      [1, stores.get(1)!.participant],
      [2, down as Shard],
    ]);
    const map = equalArcs(2);
    const other = new Coordinator({ env, map, shards, stores });
    const tokenOf = await loadTokenHash();
    for (const id of keys.map((key) => idOf(books, key))) {
      const reading = runTransaction(other, { readOnly: true }, (t) => t.reader(books).get(id));
      if (map.shardOf(tokenOf(id)) === 1) expect((await reading).result?.uuid).toBe(id);
      else await expect(reading).rejects.toBe(outage);
    }
    await other.close();
  }));

test('a read waits for a shard that its node has not heard of yet, but not for ever', () =>
  withShards(1, 2, async ({ store, stores, env }) => {
    const books = await store.createCollection('default', { name: 'books' });
    const documents = Array.from({ length: 20 }, (_, n) => doc({ _key: `b${n}` }));
    await runTransaction(store, {}, (t) => t.writer(books).insertMany(documents));
    const shards = new Map<number, Shard>([[1, stores.get(1)!.participant]]);
    const behind = new Coordinator({ env, map: equalArcs(1), shards, stores });
    const count = async (): Promise<number> =>
      (await runTransaction(behind, { readOnly: true }, (t) => t.reader(books).count())).result;
    await expect(count()).rejects.toMatchObject({ code: 'NO_LEADER' });
    env.timers.after(1000, () => behind.addShard(stores.get(2)!.participant));
    expect(await count()).toBe(20);
    await behind.close();
  }));

test('a writer that has only read one shard ends once its leadership is confirmed', () =>
  withShards(1, 3, async ({ store, stores }) => {
    const c = await store.createCollection('default', { name: 'c' });
    const deposed = new Error('the leader was deposed');
    for (const { participant } of stores.values()) {
      const read = participant.read.bind(participant);
      participant.read = (request) => read(request, () => Promise.reject(deposed));
    }
    const transaction = store.begin({});
    await transaction.reader(c).get(idOf(c, 'a'));
    await expect(transaction.commit()).rejects.toBe(deposed);
  }));
