import { expect, test } from 'vitest';
import type { CollectionInfo } from '@themisdb/catalog';
import { tokensEnd } from '@themisdb/sharding';
import { pinLost, runTransaction, type ShardSnapshot, type Transaction } from '@themisdb/storage';
import { allOf, doc, idOf, plain } from '@themisdb/storage/testing';
import { byEffort } from '@themisdb/testing/effort';
import { openCoordinator } from '../testing/coordinators.ts';
import { withShards } from '../testing/with-shards.ts';

type Shards = Parameters<Parameters<typeof withShards>[2]>[0];

interface Given extends Shards {
  readonly items: CollectionInfo;
  /** Reads all shards as if they were on another node. */
  readonly reader: Transaction;
  /** Loses all states that are pinned for `reader`. */
  readonly restart: () => void;
}

const rows = 40;

function asRemote(state: ShardSnapshot, mustExist: () => void): ShardSnapshot {
  const { index, timestamp, historyStart, owned } = state;
  const remote: Partial<ShardSnapshot> = {
    index,
    timestamp,
    historyStart,
    owned,
    node: 2,
    withSchema: (schema) => asRemote(state.withSchema(schema), mustExist),
    release: () => state.release(),
    async get(keys) {
      mustExist();
      return await state.get(keys);
    },
    async *scan(range, options) {
      mustExist();
      for await (const batch of state.scan(range, { ...options, batchEntries: 3 })) {
        yield batch;
        mustExist();
      }
    },
  };
  return remote as ShardSnapshot;
}

function withReader(seed: number, body: (given: Given) => Promise<void>): Promise<void> {
  const run = async (shards: Shards): Promise<void> => {
    const { env, store, stores } = shards;
    const created = await store.createCollection('default', { name: 'items' });
    await store.createIndex(created, { type: 'persistent', fields: ['code'], unique: true });
    const items = store.catalog().byId(created.id)!;
    const documents = Array.from({ length: rows }, (_, code) => doc({ _key: `${code}`, code }));
    await runTransaction(store, {}, (t) => t.writer(items).insertMany(documents));
    let restarts = 0;
    const other = await openCoordinator(env, stores, async ({ name }, call) => {
      if (name !== 'open') return await call();
      const before = restarts;
      return asRemote((await call()) as ShardSnapshot, () => {
        if (restarts > before) throw pinLost('its node was restarted');
      });
    });
    const reader = await other.beginSnapshot({ readOnly: true, isLongLived: true });
    await body({ ...shards, items, reader, restart: () => void restarts++ });
    reader.rollback();
    await other.close();
    await env.timers.sleep(6000);
    for (const { context } of stores.values()) expect(context.views.openCount).toBe(0);
  };
  return withShards(seed, 3, run, { retention: { historyMs: 60_000 } });
}

/** Reads the collection in every way, and calls `between` within its scans and after each read. */
async function readAll({ reader, items }: Given, between: () => Promise<void>): Promise<unknown[]> {
  const table = reader.reader(items);
  const index = items.indexes[0]!;
  const found: unknown[] = [];
  for await (const batch of table.scan({ batchRows: 3 })) {
    found.push(...batch.map(plain));
    await between();
  }
  for (const reverse of [false, true])
    for await (const batch of table.scanIndex(index, { equal: [] }, { reverse, limit: 30 })) {
      found.push(...batch.map(({ uuid, values }) => [uuid, values]));
      await between();
    }
  for (let n = 0; n < rows + 10; n += 3) {
    found.push(plain(await table.get(idOf(items, `${n}`))), await table.count());
    found.push((await allOf(table.scanIndex(index, { equal: [n] }))).map(({ uuid }) => uuid));
    await between();
  }
  return found;
}

test.each(Array.from({ length: byEffort(1, 8, 200) }, (_, seed) => seed))(
  'a reader that keeps losing its states sees no later write, seed %i',
  (seed) =>
    withReader(seed, async (given) => {
      const { store, items, restart } = given;
      const { prng } = given.env;
      const expected = await readAll(given, () => Promise.resolve());
      const disturb = async (): Promise<void> => {
        const key = `${prng.below(rows + 10)}`;
        const code = prng.below(2 * rows);
        await runTransaction(store, {}, async (t) => {
          const writer = t.writer(items);
          await (code % 4 === 0
            ? writer.remove(idOf(items, key))
            : writer.put(doc({ _key: key, code })));
        }).catch(({ code: refusal }) => expect(refusal).toMatch(/UNIQUE_VIOLATION|NOT_FOUND/));
        if (prng.chance(0.3)) restart();
      };
      for (let n = 0; n < 20; n++) await disturb();
      expect(await readAll(given, disturb)).toEqual(expected);
    }),
);

test.each<[string, (given: Given) => Promise<unknown>]>([
  ['the table is truncated', ({ store, items }) => store.truncateCollection(items)],
  ['the table is dropped', ({ store, items }) => store.dropCollection(items)],
  [
    'rows move to another shard',
    async ({ store }) => {
      const range = { start: 0n, end: tokensEnd };
      for await (const _ of store.moves.moveRange({ from: 2, to: 3, range }));
    },
  ],
  [
    'the history expires',
    async ({ env, store, stores, items }) => {
      await runTransaction(store, {}, (t) => t.writer(items).remove(idOf(items, '1')));
      await env.timers.sleep(61_000);
      for (const shard of stores.values()) await shard.checkpoint();
    },
  ],
])('a reader that has lost its states fails with a conflict if %s', (_, change) =>
  withReader(1, async (given) => {
    await change(given);
    given.restart();
    const scanning = allOf(given.reader.reader(given.items).scan());
    await expect(scanning).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
  }),
);

test('a long-lived reader leaves no plain scan to the column cache of another node', () =>
  withReader(1, async ({ reader, items }) => {
    expect(await reader.reader(items).scanColumns([['code']], false)).toBeUndefined();
  }));
