import { Prng } from '@themisdb/base';
import type { Transaction } from '@themisdb/storage';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestDatabase } from '../../testing/test-database.ts';

const keys = Array.from({ length: 12 }, (_, i) => String(i));
const walk = 'FOR v, e IN 1..@depth ANY @start links RETURN [v._key, e._key]';

async function isInMemory(database: TestDatabase, transaction: Transaction): Promise<boolean> {
  const [list] = await transaction.reader(database.collection('links')).edges({
    end: '_to',
    vertices: ['v/0'],
  });
  return list !== undefined;
}

/** Begins two transactions on the same snapshot. The second has no lists, and so uses the on-disk index. */
async function beginBoth({ store }: TestDatabase): Promise<readonly [Transaction, Transaction]> {
  const withoutLists = store.begin({ readOnly: true });
  const open = withoutLists.reader.bind(withoutLists);
  withoutLists.reader = (table) => Object.assign(open(table), { edges: () => Promise.resolve([]) });
  return [store.begin({ readOnly: true }), withoutLists];
}

test.each(byEffort([3], [1, 3]))(
  'adjacency lists give the rows of the index in its order, in any snapshot, on %i shards',
  async (shards) => {
    const prng = new Prng(shards);
    const vertex = (): string => `v/${prng.pick(keys)}`;
    const body = async (database: TestDatabase): Promise<void> => {
      await database.load(
        'v',
        keys.map((_key) => ({ _key })),
      );
      // More than a page of edges at one vertex.
      await database.load(
        'links',
        Array.from({ length: 1100 }, (_, i) =>
          i % 2 === 0 ? { _from: 'v/0', _to: vertex() } : { _from: vertex(), _to: 'v/0' },
        ),
        [],
        'edge',
      );
      let fromMemory = 0;
      const compare = async (
        both: readonly [Transaction, Transaction],
        start: string,
        depth: number,
      ): Promise<void> => {
        if (await isInMemory(database, both[0])) fromMemory++;
        expect(await isInMemory(database, both[1])).toBe(false);
        const [listed, indexed] = await Promise.all(
          both.map((transaction) => database.query(walk, { start, depth }, {}, { transaction })),
        );
        expect(listed).toEqual(indexed);
        for (const each of both) each.rollback();
      };
      for (let i = 0; i < 2; i++) {
        await compare(await beginBoth(database), 'v/0', 1);
        await database.env.timers.sleep(100);
      }
      expect(fromMemory).toBe(1);

      await database.store.truncateCollection(database.collection('links'));
      const open: (readonly [Transaction, Transaction])[] = [];
      for (let step = 0; step < 60; step++) {
        const edge = { _key: String(prng.below(30)), _from: vertex(), _to: vertex() };
        await database.query(
          prng.chance(0.8)
            ? 'INSERT @edge INTO links OPTIONS { overwriteMode: "replace" }'
            : 'REMOVE @edge IN links OPTIONS { ignoreErrors: true }',
          { edge },
        );
        open.push(await beginBoth(database));
        if (open.length > 3) await compare(open.shift()!, vertex(), 2);
      }
      for (const both of open) await compare(both, vertex(), 2);
      expect(fromMemory).toBeGreaterThan(50);
    };
    await TestDatabase.with(body, {}, shards);
  },
);
