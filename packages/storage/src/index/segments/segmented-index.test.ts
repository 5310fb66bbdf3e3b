import { expect, test } from 'vitest';
import { hasCode, MemoryBudget, Prng, type Env, type Value } from '@themisdb/base';
import { makeMemoryEngine, type KvBatch, type KvEngine, type KvEntry } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { makeSimEnv } from '@themisdb/testing';
import type { CollectionInfo } from '@themisdb/catalog';
import { longTest } from '@themisdb/testing/effort';
import { rangeOf, space, spaceOf } from '../../format/keys.ts';
import { openMachine } from '../../open.ts';
import { mustAgree, nearIndex } from '../../testing/near-index.ts';
import {
  allOf,
  doc,
  idOf,
  openTestStore,
  write,
  type TestStore,
} from '../../testing/test-store.ts';
import { runTransaction } from '../../contract/run.ts';
import { LocalKeys, segmentIdOf } from './local-keys.ts';
import { NodeResources } from './node-resources.ts';
import type { SegmentedIndex } from './segmented-index.ts';
import { OneShard } from '../../testing/one-shard.ts';

const options = {
  indexKinds: [nearIndex],
  segmentLimits: { memoryEntities: 10, builtEntities: 160, diskEntities: 400 },
};
const spec = { type: 'near', fields: ['n'] };
const local = new LocalKeys(1);
const allLocal = rangeOf(local.all());

interface Scene extends TestStore {
  readonly c: CollectionInfo;
  readonly logged: () => string[];
}

/** Runs a test with an indexed collection. `body` may replace the store, and returns the one to close. */
function withIndex(
  body: (scene: Scene) => Promise<TestStore | void>,
  {
    engine = makeMemoryEngine(),
    ...more
  }: { engine?: KvEngine; indexMemoryBytes?: MemoryBudget } = {},
): Promise<void> {
  const env = makeSimEnv(1);
  const logged = (): string[] => env.log.lines.map(({ message }) => message);
  return env.run(async () => {
    const test = await openTestStore(env, engine, { ...options, ...more });
    const c = await test.store.createCollection('default', { name: 'c' });
    await test.store.createIndex(c, spec);
    await close((await body({ ...test, c, logged })) ?? test);
  });
}

async function close({ store, wal }: TestStore): Promise<void> {
  await store.close();
  await wal.close();
}

async function insert(store: OneShard, c: CollectionInfo, count: number): Promise<void> {
  for (let n = 0; n < count; n += 5)
    await write(store, async (t) => {
      for (let i = 0; i < 5; i++) await t.writer(c).insert(doc({ n: n + i }));
    });
}

async function check(store: OneShard): Promise<void> {
  const t = store.begin({ readOnly: true });
  try {
    await mustAgree(t, t.catalog.find('default', 'c')!, 42);
  } finally {
    t.rollback();
  }
}

/** Lets the background work end, in simulated time. */
function settle(env: Env): Promise<void> {
  return env.timers.sleep(20_000);
}

function isBlock({ key }: { readonly key: Uint8Array }): boolean {
  return key[0] === 0x80 && spaceOf(key) === space.index && key[9] === 3;
}

async function blocksIn(engine: KvEngine): Promise<KvEntry[]> {
  return (await allOf(engine.scan(allLocal))).filter(isBlock);
}

function layoutOf(store: OneShard): number[] {
  const [index] = store.catalog().find('default', 'c')!.indexes;
  const { disk } = store.context.searchIndexes.find(index!).layout;
  return disk.map(({ segment }) => segment.info.id).sort((a, b) => a - b);
}

async function mustHaveNoOrphans(engine: KvEngine, store: OneShard): Promise<void> {
  const ids = new Set((await blocksIn(engine)).map(({ key }) => segmentIdOf(key)));
  expect([...ids]).toEqual(layoutOf(store));
}

/** Counts the records that are read from an engine. */
function countReads(engine: KvEngine): { count: number } {
  const reads = { count: 0 };
  const [scan, multiGet] = [engine.scan.bind(engine), engine.multiGet.bind(engine)];
  engine.multiGet = (keys, given) => {
    reads.count += keys.length;
    return multiGet(keys, given);
  };
  engine.scan = async function* (range, given) {
    for await (const batch of scan(range, given)) {
      reads.count += batch.length;
      yield batch;
    }
  };
  return reads;
}

test(
  'the index is complete after a crash at any write of a build, a sealing or a merge',
  longTest,
  async () => {
    const batches: KvBatch[] = [];
    const engine = makeMemoryEngine();
    const writeBatch = engine.write.bind(engine);
    engine.write = (batch) => (batches.push(batch), writeBatch(batch));
    let first = 0;
    await withIndex(
      async ({ env, store, c }) => {
        const prng = new Prng(1);
        const change = (): Promise<unknown> =>
          runTransaction(store, {}, async (t) => {
            for (const key of Array.from({ length: 4 }, () => String(prng.below(150)))) {
              if (prng.chance(0.8)) await t.writer(c).put(doc({ _key: key, n: prng.below(100) }));
              else await Promise.resolve(t.writer(c).remove(idOf(c, key))).catch(() => undefined);
            }
          });
        await store.dropIndex(c, store.catalog().byId(c.id)!.indexes[0]!);
        await insert(store, c, 100);
        const creation = store.createIndex(c, spec);
        for (let i = 0; i < 5; i++) await change();
        await creation;
        first = batches.findLastIndex((batch) =>
          batch.some((each) => each.type === 'deleteRange' && each.gte.length === 9),
        );
        for (let i = 0; i < 25; i++) await change();
        c = await store.truncateCollection(c);
        for (let i = 0; i < 3; i++) await change();
        await settle(env);
      },
      { engine },
    );
    let checked = 0;
    for (let end = first + 1; end <= batches.length; end++) {
      const env = makeSimEnv(end);
      await env.run(async () => {
        const recovered = makeMemoryEngine();
        await recovered.write(batches.slice(0, end).flat());
        const store = new OneShard(
          (await openMachine({ env, engine: recovered, ...options })).store,
        );
        const [index] = store.catalog().find('default', 'c')!.indexes;
        if (index !== undefined) {
          await store.context.searchIndexes.loaded(index);
          const t = store.begin({ readOnly: true });
          const measuring = store.context.indexReader.measure(
            store.context.views.current,
            index,
            0,
            [],
          );
          let step = await measuring.next();
          while (step.done !== true) step = await measuring.next();
          expect(step.value[0]).toBe(
            (await allOf(t.reader(t.catalog.byId(index.collectionId)!).scan())).length,
          );
          t.rollback();
          if (index.state === 'ready') await check(store);
          await settle(env);
          await mustHaveNoOrphans(recovered, store);
          checked++;
        }
        await store.close();
      });
    }
    expect(checked).toBeGreaterThan(60);
  },
);

test(
  'a restart reads little, and memory stays within the budget, whatever the size',
  longTest,
  async () => {
    const indexMemoryBytes = new MemoryBudget(40_000);
    await withIndex(
      async (scene) => {
        const { env, engine, store, c } = scene;
        await insert(store, c, 805);
        await check(store);
        await settle(env);
        const { cachedBytes } = NodeResources.of(indexMemoryBytes);
        expect(cachedBytes).toBeGreaterThan(0);
        expect(cachedBytes).toBeLessThan(indexMemoryBytes.freeBytes);
        expect(layoutOf(store).length).toBeLessThan(16);
        await close(scene);
        const reads = countReads(engine);
        const again = await openTestStore(env, engine, options);
        await again.store.context.searchIndexes.loaded(store.catalog().byId(c.id)!.indexes[0]!);
        expect(reads.count).toBeLessThan(50);
        await check(again.store);
        return again;
      },
      { indexMemoryBytes },
    );
  },
);

test('many indexes together leave as little work for a restart as two', () =>
  withIndex(async ({ store, env }) => {
    const all: CollectionInfo[] = [];
    for (let i = 0; i < 12; i++) {
      all.push(await store.createCollection('default', { name: `c${i}` }));
      await store.createIndex(all[i]!, spec);
      await insert(store, all[i]!, 5);
    }
    await settle(env);
    expect(unsealedIn(store, all)).toBe(2 * options.segmentLimits.memoryEntities);
  }));

/** Creates indexed collections, and returns them. */
async function createMany(store: OneShard, count: number): Promise<CollectionInfo[]> {
  for (let i = 0; i < count; i++)
    await store.createIndex(await store.createCollection('default', { name: `c${i}` }), spec);
  return Array.from({ length: count }, (_, i) => store.catalog().find('default', `c${i}`)!);
}

function indexOf(store: OneShard, { id }: CollectionInfo): SegmentedIndex {
  return store.context.searchIndexes.find(store.catalog().byId(id)!.indexes[0]!);
}

function unsealedIn(store: OneShard, all: readonly CollectionInfo[]): number {
  return all
    .flatMap((each) => indexOf(store, each).layout.memory)
    .reduce((sum, { writes }) => sum + writes, 0);
}

test('writers wait when the sealings of many indexes do not keep up', longTest, () =>
  withIndex(async ({ store, env, engine }) => {
    const all = await createMany(store, 12);
    const write = engine.write.bind(engine);
    engine.write = async (batch) => {
      if (batch.some((each) => each.type === 'put' && isBlock(each))) await env.timers.sleep(500);
      return write(batch);
    };
    let most = 0;
    for (let round = 0; round < 5; round++)
      for (const each of all) {
        await insert(store, each, 5);
        most = Math.max(most, unsealedIn(store, all));
      }
    // An index with few unsealed writes may always take one more batch.
    expect(most).toBeLessThanOrEqual(3 * options.segmentLimits.memoryEntities + 5 * all.length);
    await settle(env);
  }),
);

test('after a restart, the index that a search waits for is recovered first', async () => {
  const env = makeSimEnv(1);
  const [engine, roomy] = [
    makeMemoryEngine(),
    { ...options, segmentLimits: { memoryEntities: 60 } },
  ];
  await env.run(async () => {
    const before = await openTestStore(env, engine, roomy);
    const all = await createMany(before.store, 6);
    for (const each of all) await insert(before.store, each, 60);
    await settle(env);
    const padding = 'x'.repeat(20_000);
    for (const each of all)
      await write(before.store, async (t) => {
        for (let n = 0; n < 15; n++) await t.writer(each).insert(doc({ n, padding }));
      });
    await close(before);
    env.timers.yield = () => env.timers.sleep(100);
    const again = await openTestStore(env, engine, roomy);
    await env.timers.sleep(500);
    const loaded = (): boolean[] => all.map((each) => indexOf(again.store, each).isLoaded);
    await again.store.context.searchIndexes.loaded(all[4]!.indexes[0]!);
    expect(loaded()).toEqual([false, false, false, false, true, false]);
    await settle(env);
    expect(loaded()).not.toContain(false);
    await close(again);
  });
});

test.each(['a write', 'a read error'])(
  '%s during the recovery of an index leaves its segments intact',
  (event) =>
    withIndex(async (scene) => {
      const { env, engine, store, c, logged } = scene;
      await insert(store, c, 100);
      await settle(env);
      const segments = layoutOf(store);
      await close(scene);
      const scan = engine.scan.bind(engine);
      let failures = event === 'a read error' ? 1 : 0;
      engine.scan = async function* (range, given) {
        if (range.gte?.[0] === 0x80 && range.gte[9] === 2) {
          if (failures-- > 0)
            throw themisError('DISK_IO', { message: 'the journal is unreadable' });
          await env.timers.sleep(1000);
        }
        yield* scan(range, given);
      };
      const again = await openTestStore(env, engine, options);
      await env.timers.sleep(100);
      if (event === 'a write') await write(again.store, (t) => t.writer(c).insert(doc({ n: 1 })));
      await settle(env);
      await check(again.store);
      expect(layoutOf(again.store)).toEqual(segments);
      await mustHaveNoOrphans(engine, again.store);
      expect(logged().join()).not.toContain('damaged');
      return again;
    }),
);

test.each(['block', 'missing block', 'manifest', 'journal'])(
  'an index with a damaged %s is rebuilt from the records',
  async (what) => {
    await withIndex(async (scene) => {
      const { env, engine, store, c, logged } = scene;
      await insert(store, c, 100);
      await settle(env);
      await insert(store, c, 5);
      await close(scene);
      const tag = what === 'manifest' ? 1 : what === 'journal' ? 2 : 3;
      const { key, value } = (await allOf(engine.scan(allLocal))).find(
        (each) => each.key[9] === tag,
      )!;
      const damaged = value.map((byte, i) => (i === 3 ? byte ^ 1 : byte));
      await engine.write([
        what === 'missing block' ? { type: 'delete', key } : { type: 'put', key, value: damaged },
      ]);
      const again = await openTestStore(env, engine, options);
      // A search that meets the damage fails with a retryable error.
      await check(again.store).catch((error: unknown) =>
        expect(hasCode(error, 'INDEX_LOADING')).toBe(true),
      );
      await check(again.store);
      expect(logged()).toContain('an index is damaged, and is rebuilt from the records');
      await settle(env);
      await mustHaveNoOrphans(engine, again.store);
      return again;
    });
  },
);

test('stored segments are discarded after a build without them has written', async () => {
  await withIndex(async (scene) => {
    const { env, engine, store, c } = scene;
    await insert(store, c, 50);
    await settle(env);
    const stale = await allOf(engine.scan(allLocal));
    await insert(store, c, 50);
    await close(scene);
    await engine.write([
      { type: 'deleteRange', ...allLocal },
      ...stale.map((entry) => ({ type: 'put' as const, ...entry })),
    ]);
    const again = await openTestStore(env, engine, options);
    await check(again.store);
    return again;
  });
});

/** Makes the writes of blocks fail with DISK_FULL, if they are part of a segment with at least `count` entities. */
function fillDisk(engine: KvEngine, count: number): () => void {
  const writeBatch = engine.write.bind(engine);
  engine.write = (batch) =>
    batch.some((each) => each.type === 'put' && isBlock(each) && each.value.length >= 24 * count)
      ? Promise.reject(themisError('DISK_FULL', { message: 'the disk is full' }))
      : writeBatch(batch);
  return () => (engine.write = writeBatch);
}

test.each([
  ['a sealing', 1, 'an index could not be written to disk'],
  ['a merge', 30, 'the segments of an index could not be merged'],
])('%s that fills the disk loses nothing, and is repeated', async (_, count, message) => {
  await withIndex(async ({ env, engine, store, c, logged }) => {
    const freeSpace = fillDisk(engine, count);
    await insert(store, c, 100);
    await settle(env);
    expect(logged()).toContain(message);
    await check(store);
    await mustHaveNoOrphans(engine, store);
    freeSpace();
    await env.timers.sleep(120_000);
    await check(store);
    expect(layoutOf(store).length).toBeGreaterThan(0);
    expect(layoutOf(store).length).toBeLessThan(4);
  });
});

test('a cached filter serves only its own comparison and snapshot', async () => {
  await withIndex(async ({ env, store, c }) => {
    await insert(store, c, 200);
    await settle(env);
    const found = async (operator: '<' | '<=', bound: number): Promise<Value[]> => {
      const t = store.begin({ readOnly: true });
      const where = [[['n'], operator, bound, false] as const];
      const numbers: Value[] = [];
      for await (const hits of t
        .reader(c)
        .search(t.catalog.byId(c.id)!.indexes[0]!, { query: 0, where }))
        for (const { record } of hits) numbers.push(record.read({ steps: ['n'] }));
      t.rollback();
      return numbers;
    };
    await found('<', 2);
    await settle(env);
    for (let round = 0; round < 2; round++)
      expect([await found('<', 2), await found('<=', 2), await found('<', 1)]).toEqual([
        [0, 1],
        [0, 1, 2],
        [0],
      ]);
    await write(store, async (t) => {
      for (const record of await allOf(t.reader(c).scan()))
        if (record.read({ steps: ['n'] }) === 1) await t.writer(c).remove(record.uuid);
    });
    expect(await found('<', 2)).toEqual([0]);
  });
});

test('a build that fills the disk fails with DISK_FULL, and leaves nothing behind', async () => {
  await withIndex(async ({ engine, store, c }) => {
    await store.dropIndex(c, store.catalog().byId(c.id)!.indexes[0]!);
    await insert(store, c, 200);
    fillDisk(engine, 1);
    await expect(store.createIndex(c, spec)).rejects.toMatchObject({ code: 'DISK_FULL' });
    expect(store.catalog().byId(c.id)!.indexes).toEqual([]);
    expect(await allOf(engine.scan(allLocal))).toEqual([]);
  });
});

test('an index can be searched while its drop waits for disk space', () =>
  withIndex(async ({ env, engine, store, c }) => {
    await insert(store, c, 105);
    await settle(env);
    const writeBatch = engine.write.bind(engine);
    engine.write = () => Promise.reject(themisError('DISK_FULL', { message: 'the disk is full' }));
    const dropped = store.dropIndex(c, store.catalog().byId(c.id)!.indexes[0]!);
    await settle(env);
    await check(store);
    engine.write = writeBatch;
    await dropped;
    await settle(env);
    expect(await allOf(engine.scan(allLocal))).toEqual([]);
  }));

test.each(['space is freed', 'the store closes'])(
  'a build waits while the engine refuses all writes, until %s',
  (event) =>
    withIndex(async (scene) => {
      const { env, engine, store, c } = scene;
      await store.dropIndex(c, store.catalog().byId(c.id)!.indexes[0]!);
      await insert(store, c, 200);
      const writeBatch = engine.write.bind(engine);
      let isFull = false;
      engine.write = async (batch) => {
        isFull ||= batch.some((each) => each.type === 'put' && isBlock(each));
        if (isFull) throw themisError('DISK_FULL', { message: 'the disk is full' });
        await writeBatch(batch);
      };
      const outcome = store.createIndex(c, spec).catch((error: unknown) => error);
      await settle(env);
      if (event === 'the store closes') await close(scene);
      engine.write = writeBatch;
      expect(await outcome).toMatchObject(
        event === 'the store closes' ? { code: 'UNKNOWN_OUTCOME' } : { state: 'ready' },
      );
      const after =
        event === 'the store closes' ? await openTestStore(env, engine, options) : scene;
      await after.store.createIndex(c, spec);
      await check(after.store);
      await mustHaveNoOrphans(engine, after.store);
      return after;
    }),
);

test('truncating and dropping a collection free its segments', async () => {
  await withIndex(async ({ env, engine, store, c }) => {
    await insert(store, c, 100);
    await settle(env);
    c = await store.truncateCollection(c);
    await settle(env);
    expect(await blocksIn(engine)).toEqual([]);
    await insert(store, c, 100);
    await store.dropCollection(c);
    await settle(env);
    expect(await allOf(engine.scan(allLocal))).toEqual([]);
  });
});
