import { equalArcs } from '@themisdb/sharding';
import { expect, test } from 'vitest';
import { busyLeaderOf, splitForSize, suggestionsFor } from './advice.ts';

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

test.each([
  ['small shards', 9, [0, 10, 15], undefined],
  ['a shard above the limit', 3, [900, 1100, 1050], { from: 2 }],
  ['large shards that every node holds anyway', 3, [900, 900], undefined],
  ['a first shard that spare nodes would have to store', 4, [20, 900], { from: 1, isWhole: true }],
  ['more nodes than shards', 4, [0, 20, 30], { from: 3 }],
  ['as many shards as nodes', 4, [0, 20, 30, 20], undefined],
])('%s', (_, nodes, sizes, wanted) => {
  const bytes = new Map(sizes.map((size, n) => [n + 1, size]));
  const found = splitForSize({
    map: equalArcs(bytes.size),
    bytes,
    nodes,
    replicas: 3,
    shardBytesMax: 1000,
  });
  expect(found).toEqual(wanted && expect.objectContaining(wanted));
});

test.each([
  ['few writes', 3, [900], undefined],
  ['a lone node', 1, [5000], undefined],
  ['even writes', 3, [2000, 2100, 1900], undefined],
  ['one shard on three nodes', 3, [1500], { shard: 1, writesPerSecond: 1500 }],
  ['one of several shards', 3, [100, 3000, 200], { shard: 2, writesPerSecond: 3000 }],
])('the leader that limits the writes: %s', (_, nodes, perSecond, wanted) => {
  const rates = new Map(perSecond.map((rate, n) => [n + 1, rate]));
  expect(busyLeaderOf({ map: equalArcs(rates.size), rates, nodes, hotRate: 1000 })).toEqual(wanted);
});
