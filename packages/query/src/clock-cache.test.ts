import { expect, test } from 'vitest';
import { ClockCache } from './clock-cache.ts';

test('an item in use outlasts many that come once', () => {
  const cache = new ClockCache<number>(3);
  cache.set('used', -1, 1);
  for (let n = 0; n < 10; n++) {
    expect(cache.get('used')).toBe(-1);
    cache.set(String(n), n, 1);
  }
  expect(['7', '8', '9'].map((key) => cache.get(key))).toEqual([undefined, 8, 9]);
});

test('a replaced item weighs once, and one that is too heavy stays alone', () => {
  const cache = new ClockCache<number>(3);
  cache.set('a', 1, 1);
  cache.set('b', 2, 2);
  cache.set('b', 3, 2);
  expect([cache.get('a'), cache.get('b')]).toEqual([1, 3]);
  cache.set('c', 4, 9);
  expect([cache.get('a'), cache.get('b'), cache.get('c')]).toEqual([undefined, undefined, 4]);
});
