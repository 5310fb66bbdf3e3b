import { expect, test } from 'vitest';
import { makeMemoryEngine } from '@themisdb/kv';
import { openLocalShards } from '@themisdb/coordinator/testing';
import { runTransaction } from '@themisdb/storage';
import { rangeOf, space } from '@themisdb/storage/format';
import { doc, idOf, longTime } from '@themisdb/storage/testing';
import { makeSimEnv } from '@themisdb/testing';
import { openWal } from '@themisdb/wal';
import { verifyConstraints } from './verify-constraints.ts';

test('a unique value that is held twice and an orphan are found across shards', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = makeMemoryEngine();
    const wal = await openWal(env, { directory: 'wal' });
    // A store without rules does not enforce foreign keys.
    const { store, stores, close } = await openLocalShards({ env, engine, wal }, 4);
    const users = await store.createCollection('default', { name: 'users' });
    await store.createIndex(users, {
      name: 'mail',
      type: 'persistent',
      fields: ['mail'],
      unique: true,
    });
    const orders = await store.createCollection('default', {
      name: 'shop-orders',
      sql: { schema: 'shop', name: 'orders' },
      foreignKeys: [{ column: 'user', references: { collection: 'users' } }],
    });
    await runTransaction(store, {}, async (t) => {
      for (let n = 0; n < 20; n++) {
        await t.writer(users).insert(doc({ _key: `u${n}`, mail: n }));
        await t.writer(orders).insert(doc({ _key: `o${n}`, user: `u${n}` }));
      }
    });
    const { signal } = new AbortController();
    expect(await verifyConstraints(store, signal)).toEqual([]);

    for (const each of stores.values()) {
      const { keys } = each.context;
      await engine.write([{ type: 'deleteRange', ...rangeOf(keys.whole(space.placed)) }]);
    }
    // A commit on every shard makes the lost claims visible.
    await store.createIndex(users, { type: 'persistent', fields: ['other'] });
    await runTransaction(store, {}, async (t) => {
      await t.writer(users).insert(doc({ _key: 'twin', mail: 7 }));
      await t.writer(users).remove(idOf(users, 'u3'));
    });
    expect(await verifyConstraints(store, signal)).toEqual(
      expect.arrayContaining([
        { collection: 'users', index: 'mail', what: expect.stringContaining(idOf(users, 'twin')) },
        { collection: 'shop.orders', what: expect.stringContaining(idOf(orders, 'o3')) },
      ]),
    );
    await close();
    await wal.close();
  }, longTime);
});
