import { expect, test } from 'vitest';
import { tokensEnd } from '@themisdb/sharding';
import { runTransaction, verify } from '@themisdb/storage';
import { allOf, doc } from '@themisdb/storage/testing';
import { withShards } from '../../testing/with-shards.ts';

const retried = { attemptsMax: 100 };
const count = 300;

test.each([
  [1, false],
  [2, false],
  [3, true],
  [4, true],
])('an index is complete after a build during writes and moves, seed %i', (seed, unique) =>
  withShards(seed, 3, async ({ store, stores, env }) => {
    const prng = env.prng.fork();
    const c = await store.createCollection('default', { name: 'c' });
    const values = Array.from({ length: count }, (_, n) => n);
    const row = (n: number): ReturnType<typeof doc> => doc({ _key: `k${n}`, v: values[n]! });
    await runTransaction(store, {}, (t) => t.writer(c).insertMany(values.map(row)));
    let isBuilding = true;
    const write = async (): Promise<void> => {
      // One entity takes over the value of another, which must not look like a duplicate to the build.
      for (let fresh = count; isBuilding; fresh++) {
        const a = prng.below(count);
        const b = (a + 1 + prng.below(count - 1)) % count;
        [values[a], values[b]] = [fresh, values[a]!];
        for (const n of [a, b])
          await runTransaction(store, retried, (t) => t.writer(c).put(row(n)));
      }
    };
    const move = async (): Promise<void> => {
      for (let from = 1; isBuilding; from = (from % 3) + 1) {
        const start = (tokensEnd / 8n) * BigInt(prng.below(8));
        const range = { start, end: start + tokensEnd / 8n };
        for await (const _ of store.moves.moveRange({ from, to: (from % 3) + 1, range }));
        await env.timers.sleep(5);
      }
    };
    const building = store.createIndex(c, { type: 'persistent', fields: ['v'], unique });
    const [index] = await Promise.all([
      building.finally(() => (isBuilding = false)),
      write(),
      move(),
    ]);
    const { result } = await runTransaction(store, { readOnly: true }, (t) =>
      allOf(t.reader(c).scanIndex(index, { equal: [] })),
    );
    expect(result.map((entry) => entry.values[0])).toEqual(values.toSorted((a, b) => a - b));
    await env.timers.sleep(2000);
    await store.checkpoint();
    expect((await verify(...stores.values())).faults.filter((fault) => fault.index)).toEqual([]);
  }),
);

test('concurrent batches on different shards find a duplicate value', () =>
  withShards(1, 4, async ({ store }) => {
    for (let other = 1; other < 6; other++) {
      const c = await store.createCollection('default', { name: `c${other}` });
      const rows = [0, other].map((n) => doc({ _key: `k${n}`, v: 1 }));
      await runTransaction(store, {}, (t) => t.writer(c).insertMany(rows));
      await expect(
        store.createIndex(c, { type: 'persistent', fields: ['v'], unique: true }),
      ).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      expect(store.catalog().byId(c.id)!.indexes).toEqual([]);
    }
  }));

test('a unique index gets all claims if shards commit while its linked entries are read', () =>
  withShards(
    1,
    3,
    async ({ store, stores, env }) => {
      const c = await store.createCollection('default', { name: 'c' });
      const other = await store.createCollection('default', { name: 'other' });
      const rows = Array.from({ length: 60 }, (_, n) => doc({ _key: `k${n}`, v: n }));
      await runTransaction(store, {}, (t) => t.writer(c).insertMany(rows));
      // After a snapshot, the shards keep their recent states for some seconds.
      await store.refreshMap();

      for (const { participant } of stores.values()) {
        const open = participant.open.bind(participant);
        const stage = participant.stage.bind(participant);
        // Commits between the two rounds of a snapshot make the shards reconstruct their states.
        participant.open = async (...args) => {
          const empties = Array.from({ length: 20 }, () => doc({}));
          await runTransaction(store, retried, (t) => t.writer(other).insertMany(empties));
          return await open(...args);
        };
        // The removal of a staging area would begin a new base for those states.
        const delayedStage: typeof stage = async (name, argument) => {
          if (name === 'closeArea') await env.timers.sleep(1000);
          return await stage(name, argument);
        };
        Object.assign(participant, { stage: delayedStage });
      }
      await store.createIndex(c, { type: 'persistent', fields: ['v'], unique: true });

      const indexed = store.catalog().byId(c.id)!;
      for (let v = 0; v < rows.length; v++)
        await expect(
          runTransaction(store, {}, (t) => t.writer(indexed).insert(doc({ v }))),
        ).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
      await env.timers.sleep(2000);
    },
    { hasSortedRuns: true, limits: { bulkBytesMin: 256 } },
  ));
