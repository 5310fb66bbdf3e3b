import { expect, test } from 'vitest';
import { QueryLocalCache } from './query-local-cache.ts';

const megabyte = 2 ** 20;

/** Looks up each key for a hundred rows, and stores a result of the given size after each miss. */
function useForManyRows(keys: () => readonly object[], bytes: number) {
  const counts = { misses: 0, chargedBytes: 0 };
  const cache = new QueryLocalCache<object, boolean>({
    charge: (added) => (counts.chargedBytes += added),
    release: (freed) => (counts.chargedBytes -= freed),
  });
  for (let row = 0; row < 100; row++)
    for (const key of keys()) {
      if (cache.get(key) !== undefined) continue;
      counts.misses++;
      cache.set(key, true, bytes);
    }
  return counts;
}

test('large results that every row needs are computed at most twice', () => {
  const keys = [{}, {}, {}];
  const { misses, chargedBytes } = useForManyRows(() => keys, 9 * megabyte);
  expect(misses).toBeLessThanOrEqual(2 * keys.length);
  expect(chargedBytes).toBe(27 * megabyte);
});

test('results that differ for each row are not retained', () => {
  expect(useForManyRows(() => [{}], megabyte).chargedBytes).toBe(8 * megabyte);
});

test('only a few of many recurring results are pinned', () => {
  const keys = Array.from({ length: 200 }, () => ({}));
  expect(useForManyRows(() => keys, megabyte).chargedBytes).toBeLessThanOrEqual(24 * megabyte);
});
