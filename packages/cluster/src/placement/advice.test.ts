import { equalArcs } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { suggestionsFor } from './advice.ts';

test.each([
  ['an even load', 3, [2000, 2100, 1900, 2000], []],
  ['a quiet cluster', 1, [900, 0, 0, 0], []],
  ['one hot shard', 3, [500, 3000, 500, 500], [{ type: 'split', from: 2 }]],
  ['a node with nothing to lead', 3, [2000, 2100], [{ type: 'split', from: 2 }]],
  ['two cold shards', 2, [900, 900, 10, 20], [{ type: 'merge', from: 4, to: 3 }]],
  ['cold shards that are too large for one node', 3, [900, 900, 10, 20], []],
  ['a single hot key', 256, [9000, ...Array<number>(255).fill(0)], []],
])('%s', (_, nodes, perSecond, wanted) => {
  const rates = new Map(perSecond.map((rate, n) => [n + 1, rate]));
  expect(suggestionsFor({ map: equalArcs(rates.size), rates, nodes, hotRate: 1000 })).toMatchObject(
    wanted,
  );
});
