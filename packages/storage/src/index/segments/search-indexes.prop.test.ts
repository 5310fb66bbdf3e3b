import { expect, test } from 'vitest';
import type { Prng } from '@themisdb/base';
import { makeMemoryEngine } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import type { CollectionInfo } from '@themisdb/catalog';
import type { LogEntry } from '../../contract/command-log.ts';
import type { Transaction } from '../../contract/transaction.ts';
import type { SegmentLimits } from './limits.ts';
import { openMachine } from '../../open.ts';
import { openHeld } from '../../testing/held-log.ts';
import { mustAgree, nearIndex } from '../../testing/near-index.ts';
import { runTransaction } from '../../contract/run.ts';
import { doc, idOf, openTestStore, withStore, write } from '../../testing/test-store.ts';
import { OneShard } from '../../testing/one-shard.ts';

const indexKinds = [nearIndex];
/** Even seeds use segments that are so small that most commits seal or merge one. */
const limitsOf = (seed: number): Partial<SegmentLimits> =>
  seed % 2 === 0 ? { memoryEntities: 8, builtEntities: 128, diskEntities: 200 } : {};
const spec = { type: 'near', fields: ['n'] };

async function change(t: Transaction, c: CollectionInfo, prng: Prng): Promise<void> {
  const key = String(prng.below(60));
  if (prng.below(4) === 0)
    await Promise.resolve(t.writer(c).remove(idOf(c, key))).catch(() => undefined);
  else await t.writer(c).put(doc({ _key: key, n: prng.below(1000) }));
}

async function workOn(store: OneShard, prng: Prng): Promise<void> {
  let c = store.catalog().find('default', 'c')!;
  const open: Transaction[] = [];
  for (let step = 0; step < 80; step++) {
    const what = prng.below(12);
    if (what === 0) open.push(store.begin({ readOnly: true }));
    else if (what === 1 && open.length > 0) {
      const [t] = open.splice(prng.below(open.length), 1);
      await mustAgree(t!, t!.catalog.find('default', 'c')!, prng.below(1000));
      t!.rollback();
    } else if (what === 2 && prng.below(10) === 0) {
      const old = c;
      for (const t of open) await mustAgree(t, old, 500);
      c = await store.truncateCollection(old);
      // The index goes with the replaced collection, but an older transaction keeps its results.
      for (const t of open.splice(0)) {
        await mustAgree(t, old, 500);
        t.rollback();
      }
    } else {
      const t = store.begin();
      for (let i = prng.below(5); i >= 0; i--) await change(t, c, prng);
      if (what === 3) await mustAgree(t, t.catalog.find('default', 'c')!, prng.below(1000));
      await t.commit();
    }
  }
  for (const t of open) {
    await mustAgree(t, t.catalog.find('default', 'c')!, 500);
    t.rollback();
  }
}

test.each(sampleByEffort([1, 2, 3, 4, 6], 1))(
  'a search sees what a scan sees: in old snapshots, with own writes, after a restart, seed %i',
  async (seed) => {
    const env = makeSimEnv(seed);
    const prng = env.prng.fork();
    await env.run(async () => {
      const options = { indexKinds, segmentLimits: limitsOf(seed) };
      const { engine, store, wal } = await openTestStore(env, undefined, options);
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, async (t) => {
        for (let i = 0; i < 300; i++) await t.writer(c).put(doc({ _key: String(i), n: i }));
      });
      // Both indexes are loaded under concurrent writes.
      const [index] = await Promise.all([store.createIndex(c, spec), writeMuch(store, c, prng)]);
      expect(index).toMatchObject({ type: 'near', state: 'ready' });
      await workOn(store, prng);
      const last = store.catalog().find('default', 'c')!;
      expect(store.statistics.indexStatistics(last.indexes[0]!).inMemory?.state).toBe('ready');
      await store.close();
      await wal.close();

      const again = await openTestStore(env, engine, options);
      const early = again.store.begin({ readOnly: true });
      const searched = mustAgree(early, last, 7);
      await writeMuch(again.store, last, prng);
      await searched;
      early.rollback();
      await workOn(again.store, prng);
      await again.store.close();
      await again.wal.close();
    });
  },
);

async function writeMuch(store: OneShard, c: CollectionInfo, prng: Prng): Promise<void> {
  for (let i = 0; i < 20; i++) await runTransaction(store, {}, (t) => change(t, c, prng));
}

test(
  'superseded versions are dropped, while older transactions still read them',
  longTest,
  async () => {
    const env = makeSimEnv(9);
    await env.run(async () => {
      const options = { indexKinds, segmentLimits: { memoryEntities: 150, builtEntities: 2400 } };
      const { store, wal } = await openTestStore(env, undefined, options);
      const c = await store.createCollection('default', { name: 'c' });
      const index = await store.createIndex(c, spec);
      const rewrite = (to: number): Promise<void> =>
        write(store, async (t) => {
          for (let i = 0; i < 100; i++) await t.writer(c).put(doc({ _key: String(i), n: i * to }));
        });
      await rewrite(1);
      const before = store.statistics.indexStatistics(index).inMemory!.bytes;
      const early = store.begin({ readOnly: true });
      for (let to = 2; to < 40; to++) {
        await rewrite(to);
        const late = store.begin({ readOnly: true });
        await Promise.all([mustAgree(early, c, 50), mustAgree(late, c, 50)]);
        late.rollback();
      }
      early.rollback();
      for (let to = 1; to < 4; to++) await rewrite(to);
      expect(store.statistics.indexStatistics(index).inMemory).toMatchObject({
        state: 'ready',
        entities: 100,
      });
      // Without sealing, the 42 versions of each entity would take far more memory.
      expect(store.statistics.indexStatistics(index).inMemory!.bytes).toBeLessThan(before * 5);
      await store.close();
      await wal.close();
    });
  },
);

test.each(sampleByEffort([1, 2, 4], 1))(
  'a replica has the index of the commands it applies, and of a snapshot, seed %i',
  async (seed) => {
    const env = makeSimEnv(seed);
    const prng = env.prng.fork();
    await env.run(async () => {
      const options = { env, indexKinds, segmentLimits: limitsOf(seed) };
      const leader = await openHeld({ ...options, engine: makeMemoryEngine() });
      const replica = await openMachine({ ...options, engine: makeMemoryEngine() });
      const follower = new OneShard(replica.store);
      const sent: LogEntry[] = [];
      const propose = leader.log.propose.bind(leader.log);
      leader.log.propose = (datas) => {
        const { nextIndex, term } = leader.log;
        sent.push(...datas.map((data, i) => ({ index: nextIndex + i, term, data })));
        return propose(datas);
      };
      const compare = async (): Promise<void> => {
        const t = follower.begin({ readOnly: true });
        await mustAgree(t, t.catalog.find('default', 'c')!, prng.below(1000));
        t.rollback();
      };
      const c = await leader.store.createCollection('default', { name: 'c' });
      await writeMuch(leader.store, c, prng);
      await leader.store.createIndex(c, spec);
      for (let round = 0; round < 6; round++) {
        await writeMuch(leader.store, c, prng);
        if (round === 3) {
          // The replica was offline for so long that the entries it needs were truncated.
          sent.length = 0;
          const state = leader.machine.hold();
          await replica.machine.install(state.runs());
          state.release();
        } else await replica.machine.apply(sent.splice(0));
        await compare();
      }
      await leader.store.close();
      await follower.close();
    });
  },
);

test(
  'adjacency lists are evicted when they outgrow the memory, and return when they fit',
  longTest,
  async () => {
    await withStore(
      5,
      async ({ env, store }) => {
        const links = await store.createCollection('default', { name: 'links', type: 'edge' });
        const degreeAfter = async (added: number): Promise<unknown> => {
          await write(store, async (t) => {
            for (let i = 0; i < added; i++)
              await t.writer(links).insert(doc({ _from: 'c/a', _to: 'c/b' }));
          });
          await env.timers.sleep(100);
          const t = store.begin({ readOnly: true });
          const [edges] = await t.reader(links).edges({ end: '_from', vertices: ['c/a'] });
          t.rollback();
          return edges?.targets.length;
        };
        expect(await degreeAfter(400)).toBeUndefined();
        expect(await degreeAfter(1)).toBe(401);
        expect(await degreeAfter(2000)).toBeUndefined();
        await write(store, async (t) => {
          for await (const records of t.reader(links).scan())
            for (const { uuid } of records) await t.writer(links).remove(uuid);
        });
        await degreeAfter(1);
        expect(await degreeAfter(1)).toBe(2);
      },
      { indexMemoryBytes: 120_000 },
    );
  },
);

test('a search of a slowly loading index reports its progress without blocking others', async () => {
  const env = makeSimEnv(6);
  await env.run(async () => {
    const first = await openTestStore(env, undefined, { indexKinds });
    const c = await first.store.createCollection('default', { name: 'c' });
    await write(first.store, async (t) => {
      for (let i = 0; i < 300; i++) await t.writer(c).insert(doc({ n: i }));
    });
    await first.store.createIndex(c, spec);
    await first.store.close();
    await first.wal.close();

    const { engine } = first;
    const scan = engine.scan.bind(engine);
    engine.scan = async function* (range, options) {
      for await (const batch of scan(range, options)) {
        yield batch;
        if (batch.length === 256) await env.timers.sleep(15_000);
      }
    };
    const { store, wal } = await openTestStore(env, engine, { indexKinds });
    engine.scan = scan;
    const t = store.begin({ readOnly: true });
    await expect(mustAgree(t, t.catalog.find('default', 'c')!, 5)).rejects.toMatchObject({
      code: 'INDEX_LOADING',
      details: { entities: 256, expected: 300 },
    });
    await write(store, (other) => other.writer(c).insert(doc({ n: 5 })));
    await mustAgree(t, t.catalog.find('default', 'c')!, 5);
    t.rollback();
    await store.close();
    await wal.close();
  });
});
