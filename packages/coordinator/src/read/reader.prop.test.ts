import { expect, test } from 'vitest';
import type { Prng } from '@themisdb/base';
import { tokensEnd } from '@themisdb/sharding';
import { runTransaction, type Transaction } from '@themisdb/storage';
import type { CollectionInfo } from '@themisdb/catalog';
import { doc, idOf, mustAgree, nearIndex } from '@themisdb/storage/testing';
import { hasFixedSamples, longTest, seedsByEffort } from '@themisdb/testing/effort';
import type { Coordinator } from '../coordinator.ts';
import { withShards } from '../testing/with-shards.ts';

async function change(t: Transaction, c: CollectionInfo, prng: Prng): Promise<void> {
  const key = String(prng.below(60));
  if (prng.below(4) === 0)
    await Promise.resolve(t.writer(c).remove(idOf(c, key))).catch(() => undefined);
  else await t.writer(c).put(doc({ _key: key, n: prng.below(1000) }));
}

/** Moves an eighth of the ring from one shard to the next. */
async function moveSome(store: Coordinator, prng: Prng): Promise<void> {
  const from = 1 + prng.below(3);
  const start = (tokensEnd / 8n) * BigInt(prng.below(8));
  const range = { start, end: start + tokensEnd / 8n };
  for await (const _ of store.moves.moveRange({ from, to: (from % 3) + 1, range }));
}

test.each(seedsByEffort(1, 3, 5))(
  'a search over several shards sees what a scan sees: old snapshots, own writes, writers and moves beside it, seed %i',
  longTest,
  async (seed) => {
    const body = async ({
      store,
      stores,
      env,
    }: Parameters<Parameters<typeof withShards>[2]>[0]): Promise<void> => {
      const prng = env.prng.fork();
      const c = await store.createCollection('default', { name: 'c' });
      const writeMuch = async (): Promise<void> => {
        for (let i = 0; i < 20; i++) await runTransaction(store, {}, (t) => change(t, c, prng));
      };
      await writeMuch();
      // The index is loaded under concurrent writes.
      await Promise.all([store.createIndex(c, { type: 'near', fields: ['n'] }), writeMuch()]);
      const open: Transaction[] = [];
      for (let step = 0; step < 15; step++) {
        open.push(store.begin({ readOnly: true }));
        const reading = open.map((t) => mustAgree(t, c, prng.below(1000)));
        await Promise.all([...reading, writeMuch(), moveSome(store, prng)]);
        if (open.length > 2) open.shift()!.rollback();
        await runTransaction(store, {}, async (t) => {
          for (let i = prng.below(5); i >= 0; i--) await change(t, c, prng);
          await mustAgree(t, c, prng.below(1000));
        });
      }
      for (const t of open) t.rollback();
      const [index] = store.catalog().find('default', 'c')!.indexes;
      const parts = [...stores.values()].map((each) => each.indexStatistics(index!).entries);
      if (hasFixedSamples) expect(Math.min(...parts)).toBeGreaterThan(0);
      const entries = parts.reduce((a, b) => a + b);
      expect(store.statistics.indexStatistics(index!)).toMatchObject({
        entries,
        inMemory: { state: 'ready', entities: entries },
      });
    };
    await withShards(seed, 3, body, { indexKinds: [nearIndex] });
  },
);
