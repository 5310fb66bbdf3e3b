import { expect, test } from 'vitest';
import { CallIds } from './call-ids.ts';

test('ids wrap around, skipping 0 and ids in use', () => {
  const ids = new CallIds(2 ** 32 - 3);
  const taken = new Set([2, 3, 2 ** 32 - 1]);
  const given = Array.from({ length: 4 }, () => ids.next(taken));
  expect(given).toEqual([2 ** 32 - 2, 1, 4, 5]);
  expect(new CallIds().next(new Set())).toBe(1);
});
