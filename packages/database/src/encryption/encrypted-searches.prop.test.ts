import type { Value } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';

const numbers = [-1e300, -2.5, -1, -0, 1e-300, 1, 12, 12.000000000001, 1.7e12, 2n ** 60n + 1n];
const texts = [
  '',
  'a',
  'a\0',
  'a%b',
  'ab',
  'abcdefghijklmX',
  'abcdefghijklmY',
  '12',
  'ä',
  '\uffff',
  '😀😀😀',
];
const values: readonly Value[] = [null, false, true, ...numbers, ...texts, ['a'], { a: 1 }];
const filters = [
  'd.r < @a',
  'd.r >= @a',
  'd.r > @a AND d.r <= @b',
  'd.r IN [@a, @b]',
  'd.p IN [@a, @b]',
  'd.p >= @a',
  'STARTS_WITH(d.p, @a)',
  'd.p LIKE CONCAT(@a, "%") OR d.r == @b',
];

test.each(byEffort([2], [1, 2]))('on %i shards, tokens find what a plain scan finds', (shards) =>
  withDatabase({ rootKeys: () => testRootKeys(7), shards }, async ({ database }) => {
    const encryption = { fields: { p: ['prefix'], r: ['range'] } } as const;
    const hidden = await database.createCollection({ name: 'hidden', encryption });
    const plain = await database.createCollection({ name: 'plain' });
    const documents = values.map((value, n) => ({ _key: `k${n}`, p: value, r: value }));
    for (const collection of [hidden, plain]) await collection.insertMany(documents);
    for (const name of ['p', 'r'])
      await hidden.createIndex({ type: 'persistent', name, fields: [name] });

    for (const filter of filters) {
      const isIndexed = filter !== 'd.p >= @a' && !filter.includes(' OR ');
      const hint = isIndexed ? 'OPTIONS { indexHint: ["p", "r"], forceIndexHint: true }' : '';
      for (let n = 0; n < values.length; n += shards === 1 ? 1 : 7) {
        const params = { a: values[n], ...(filter.includes('@b') && { b: values[n + 1] ?? 0 }) };
        const rows = (from: string): Promise<unknown> =>
          database
            .query(`FOR d IN ${from} FILTER ${filter} SORT d._key RETURN d._key`, params)
            .all();
        expect(await rows(`hidden ${hint}`), `${filter}, value ${n}`).toEqual(await rows('plain'));
      }
    }
  }),
);
