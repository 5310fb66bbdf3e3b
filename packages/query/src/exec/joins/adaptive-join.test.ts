import { expect, test } from 'vitest';
import { withThresholds } from '@themisdb/testing';
import { TestDatabase } from '../../testing/test-database.ts';

test('a join that looks its rows up also tests the condition whose index would have built its hash table', () =>
  withThresholds({ adaptiveRowsMin: 10 }, () =>
    TestDatabase.with(async (database) => {
      const items = Array.from({ length: 3000 }, (_, n) => ({
        _key: `i${n}`,
        n,
        isOpen: n % 20 === 0,
      }));
      await database.load('items', items, [
        { fields: ['n'] },
        { fields: ['isOpen'], storedValues: ['n'] },
      ]);
      await database.load(
        'orders',
        items.map(({ n }) => ({ item: n })),
      );
      // The planner cannot tell that so few orders pass.
      const text = `LET least = MIN(FOR o IN orders RETURN o.item) FOR o IN orders FILTER o.item - least < 3
      FOR i IN items FILTER i.n == o.item && i.isOpen == true RETURN i.n`;
      expect(await database.query(text)).toEqual([0]);
      expect(database.plan(text)).toMatch(/hash join on .* over index .*isOpen/);
    }),
  ));
