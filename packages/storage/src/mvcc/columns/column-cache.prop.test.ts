import { expect, test } from 'vitest';
import { hasCode } from '@themisdb/base';
import { makeMemoryEngine, withReadCache } from '@themisdb/kv';
import { makeSimEnv } from '@themisdb/testing';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import type { CollectionInfo } from '@themisdb/catalog';
import type { ScannedColumns } from '../../contract/columns.ts';
import type { Transaction } from '../../contract/transaction.ts';
import { allOf, doc, idOf, openTestStore, withStore, write } from '../../testing/test-store.ts';

// Writers modify a collection while readers with snapshots of various ages scan all or part of it. Every
// full scan must match the point reads of the same transaction, which detects a segment served to the wrong
// snapshot.

type Scan = AsyncIterable<ScannedColumns<unknown>>;

async function scanned(t: Transaction, c: CollectionInfo, names: string[]): Promise<unknown[][]> {
  const rows: unknown[][] = [];
  for await (const { length, vectors } of (await t
    .reader(c)
    .scanColumns(names.map((name) => [name]))) as Scan)
    for (let i = 0; i < length; i++) rows.push(vectors.map((vector) => vector.at(i)));
  return rows;
}

async function scanEqualsGets(
  t: Transaction,
  c: CollectionInfo,
  keys: readonly string[],
  name = 'n',
): Promise<void> {
  const rows = await scanned(t, c, ['_key', name]);
  const got = await t.reader(c).getMany(keys.map((key) => idOf(c, key)));
  const expected = got.flatMap((r, i) =>
    r === undefined ? [] : [[keys[i], r.document()[name] ?? null]],
  );
  expect(rows.map(String).sort()).toEqual(expected.map(String).sort());
}

test.each(seedsByEffort(1, 3, 6))(
  'scans of old and new views are right under writers, seed %i',
  longTest,
  (seed) =>
    withStore(
      seed,
      async ({ store, env }) => {
        const { prng } = env;
        const keys = Array.from({ length: 400 }, (_, i) => `k${i}`);
        let c = await store.createCollection('default', { name: 'c' });
        await write(store, (t) =>
          t.writer(c).insertMany(keys.map((key) => doc({ _key: key, n: 0 }))),
        );
        let isOver = false;
        const writer = async (): Promise<void> => {
          while (!isOver) {
            await env.timers.sleep(prng.float() * 3);
            const t = store.begin();
            try {
              for (let i = prng.between(1, 4); i > 0; i--) {
                const uuid = idOf(c, prng.pick(keys));
                const there = await t.reader(c).get(uuid);
                if (there === undefined)
                  await t.writer(c).insert(doc({ _key: prng.pick(keys), n: 1 }));
                else if (prng.chance(0.3)) await t.writer(c).remove(uuid);
                else
                  await t
                    .writer(c)
                    .update(uuid, doc({ n: prng.below(1000), s: 'x'.repeat(prng.below(50)) }));
              }
              if (prng.chance(0.1)) await scanEqualsGets(t, c, keys);
              await t.commit();
            } catch (error) {
              t.rollback();
              if (!hasCode(error, 'WRITE_CONFLICT', 'KEY_EXISTS', 'COLLECTION_NOT_FOUND'))
                throw error;
            }
          }
        };
        const reader = async (): Promise<void> => {
          for (let i = 0; i < 25; i++) {
            await env.timers.sleep(prng.float() * 2);
            const t = store.begin({ readOnly: true });
            await env.timers.sleep(prng.chance(0.5) ? prng.float() * 10 : 0);
            if (prng.chance(0.3)) {
              // Stop the scan partway, so that only some segments are cached.
              for await (const rows of (await t.reader(c).scanColumns([['n']])) as Scan)
                if (rows.length > 0 && prng.chance(0.4)) break;
            }
            await scanEqualsGets(t, c, keys, prng.pick(['n', 's']));
            t.rollback();
          }
        };
        const writers = [writer(), writer()];
        await Promise.all([reader(), reader(), reader()]);
        c = await store.truncateCollection(c);
        const t = store.begin({ readOnly: true });
        await scanEqualsGets(t, c, keys);
        t.rollback();
        await Promise.all([reader(), reader()]);
        isOver = true;
        await Promise.all(writers);
      },
      // The cache is small enough to evict columns occasionally.
      { columnCacheBytes: prngBytes(seed), segmentRows: seed % 3 === 0 ? 3 : 50 },
    ),
);

function prngBytes(seed: number): number {
  return [0, 20_000, 60_000, 1_000_000][seed % 4]!;
}

test('a second scan asks the engine for nothing, and a write costs one record', () =>
  withStore(9, async ({ store, engine }) => {
    const c = await store.createCollection('default', { name: 'c' });
    const rows = Array.from({ length: 3000 }, (_, n) => doc({ _key: `${n}`, n }));
    await write(store, (t) => t.writer(c).insertMany(rows));
    const reads = async (): Promise<{ scans: number; gets: number }> => {
      const t = store.begin({ readOnly: true });
      const { scans, gets } = engine.stats();
      expect(await scanned(t, c, ['n'])).toHaveLength(3000);
      t.rollback();
      return { scans: engine.stats().scans - scans, gets: engine.stats().gets - gets };
    };
    expect((await reads()).scans).toBeGreaterThan(0);
    expect(await reads()).toEqual({ scans: 0, gets: 0 });
    await write(store, (t) => t.writer(c).update(idOf(c, '17'), doc({ n: -1 })));
    expect(await reads()).toEqual({ scans: 0, gets: 1 });
    await reads();
    expect(await reads()).toEqual({ scans: 0, gets: 0 });
    expect(store.context.columns.bytes).toBeGreaterThan(3000 * 8);
    await store.dropCollection(c);
    expect(store.context.columns.bytes).toBe(0);
  }));

test('columns that do not fit into memory come from a file, or from the records if that is damaged', () =>
  withStore(
    11,
    async ({ store, engine, env }) => {
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, (t) =>
        t
          .writer(c)
          .insertMany(
            Array.from({ length: 3000 }, (_, n) => doc({ _key: `${n}`, n, s: `text ${n}` })),
          ),
      );
      const files = (): string[] =>
        env.disk.files().flatMap(({ path }) => (path.startsWith('sort/') ? path : []));
      const scansFor = async (name: string): Promise<number> => {
        const t = store.begin({ readOnly: true });
        const expected = (await allOf(t.reader(c).scan())).map((record) => record.document()[name]);
        const { scans } = engine.stats();
        expect((await scanned(t, c, [name])).flat()).toEqual(expected);
        t.rollback();
        expect(store.context.columns.bytes).toBeLessThanOrEqual(60_000);
        return engine.stats().scans - scans;
      };
      for (const name of ['n', 's']) expect(await scansFor(name)).toBeGreaterThan(0);
      await write(store, (t) => t.writer(c).update(idOf(c, '17'), doc({ n: -1 })));
      expect(await scansFor('n')).toBe(0);
      for (let at = 0; at < env.disk.peek(files()[0]!).length; at += 3000)
        env.disk.flipBit(files()[0]!, at, 0);
      expect(await scansFor('n')).toBeGreaterThan(0);
      await store.dropCollection(c);
      await env.timers.sleep(100);
      expect(files()).toEqual([]);
    },
    { columnCacheBytes: 60_000, segmentRows: 1000 },
  ));

test('a row of nine numbers and four categories, as in TPC-H, is cached in 110 bytes', () =>
  withStore(12, async ({ store }) => {
    const c = await store.createCollection('default', { name: 'c' });
    const names = Array.from({ length: 13 }, (_, i) => `a${i}`);
    const rows = Array.from({ length: 3000 }, (_, n) =>
      doc(
        Object.fromEntries(names.map((name, i) => [name, i < 9 ? n + i / 4 : `category ${n % 5}`])),
      ),
    );
    await write(store, (t) => t.writer(c).insertMany(rows));
    const t = store.begin({ readOnly: true });
    await scanned(t, c, names);
    t.rollback();
    expect(store.context.columns.bytes / rows.length).toBeLessThanOrEqual(110);
  }));

test('large records are read a few at a time', longTest, () =>
  withStore(10, async ({ store }) => {
    const c = await store.createCollection('default', { name: 'c' });
    for (let i = 0; i < 40; i++)
      await write(store, (t) => t.writer(c).insert(doc({ _key: `${i}`, s: 'x'.repeat(300_000) })));
    const t = store.begin({ readOnly: true });
    await scanned(t, c, ['_key']);
    const sizes = [];
    for await (const batch of t.reader(c).scan({ limit: 20 })) sizes.push(batch.length);
    expect(Math.max(...sizes)).toBeLessThanOrEqual(3);
    t.rollback();
  }),
);

test.each([1, 5, 31, 32, 33])(
  'a scan is complete after one with a limit of %i has filled the read cache',
  (limit) => {
    const env = makeSimEnv(limit);
    return env.run(async () => {
      const engine = withReadCache(makeMemoryEngine(), { bytesMax: 2 ** 20 });
      const { store, wal } = await openTestStore(env, engine);
      const c = await store.createCollection('default', { name: 'c' });
      await write(store, (t) =>
        t.writer(c).insertMany(Array.from({ length: 100 }, (_, n) => doc({ n }))),
      );
      const t = store.begin({ readOnly: true });
      expect(await allOf(t.reader(c).scan({ limit }))).toHaveLength(limit);
      expect(await allOf(t.reader(c).scan())).toHaveLength(100);
      t.rollback();
      await store.close();
      await wal.close();
    });
  },
);
