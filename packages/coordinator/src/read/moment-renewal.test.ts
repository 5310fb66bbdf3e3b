import { expect, test } from 'vitest';
import { runTransaction } from '@themisdb/storage';
import type { ShardStore } from '@themisdb/storage/internal';
import { doc, idOf } from '@themisdb/storage/testing';
import { withShards } from '../testing/with-shards.ts';

test('leaders forget old writes although no request reads all shards, and an idle database writes nothing', () =>
  withShards(1, 2, async ({ store, stores, env }) => {
    const books = await store.createCollection('default', { name: 'books' });
    for (let n = 0; n < 100; n++) {
      await runTransaction(store.near([idOf(books, `b${n}`)])!, {}, (t) =>
        t.insert(books, doc({ _key: `b${n}` })),
      );
      await env.timers.sleep(500);
    }
    for (const shard of stores.values())
      expect((shard as ShardStore).context.recent.size).toBeLessThan(20);
    await env.timers.sleep(10_000);
    const { commits } = store.stats();
    await env.timers.sleep(10_000);
    expect(store.stats().commits).toBe(commits);
  }));
