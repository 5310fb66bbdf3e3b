import { MemoryBudget } from '@themisdb/base';
import { expect, test } from 'vitest';
import { NodeResources } from './node-resources.ts';

test('blocks of a low priority replace idle entries, but not those in regular use', () => {
  const node = NodeResources.of(new MemoryBudget(1_200_000));
  node.resize();
  const cache = node.newCache();
  const keys = Array.from({ length: 120 }, (_, i) => `large ${i}`);
  for (const key of keys) cache.set(key, { byteLength: 7500 });
  let offered = 0;
  const flood = (used: readonly string[]): void => {
    for (let round = 0; round < 10; round++) {
      for (const key of used) cache.get(key);
      for (let i = 0; i < 400; i++) cache.set(offered++, { byteLength: 1000 }, 'low');
    }
  };
  const cachedKeys = (): string[] => keys.filter((key) => cache.get(key) !== undefined);
  flood(keys);
  expect(cachedKeys()).toEqual(keys);
  flood(keys.slice(0, 10));
  expect(cachedKeys()).toEqual(keys.slice(0, 10));
  expect(node.cachedBytes).toBeGreaterThan(990_000);
});
