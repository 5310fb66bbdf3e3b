import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Timers } from '@themisdb/base';
import { guardMemory } from './memory-guard.ts';

const after: Timers['after'] = (delayMs, run) => {
  const timer = setTimeout(run, delayMs);
  return { cancel: () => clearTimeout(timer) };
};

const MiB = 2 ** 20;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test.each([
  ['buffers', 200, []],
  ['heap', 350, []],
  ['buffers', 350, ['minor', 'full']],
  ['heap', 550, ['minor', 'full']],
])('40 MiB more of %s at %i of 640 MiB cause the collections %j', (part, mib, expected) => {
  const collections: string[] = [];
  let grown = 0;
  const stop = guardMemory(
    640 * MiB,
    { write: () => undefined },
    {
      after,
      measure: () => ({
        resident: mib * MiB + grown,
        retained: grown,
        buffers: part === 'buffers' ? grown : 0,
      }),
      collectGarbage: (options) => collections.push(options?.type ?? 'full'),
    },
  );
  grown = 40 * MiB;
  vi.advanceTimersByTime(5000);
  stop();
  expect(collections).toEqual(expected);
});

test('a process far above the limit is not collected at every small growth', () => {
  let [resident, collections] = [2000 * MiB, 0];
  const stop = guardMemory(
    640 * MiB,
    { write: () => undefined },
    {
      after,
      measure: () => ({ resident, retained: resident, buffers: resident }),
      collectGarbage: () => collections++,
    },
  );
  for (; resident < 3000 * MiB; resident += 10 * MiB) vi.advanceTimersByTime(100);
  stop();
  expect(collections).toBe(0);
});

test('an earlier peak of the resident memory allows no more garbage', () => {
  let [buffers, collections] = [100 * MiB, 0];
  const stop = guardMemory(
    640 * MiB,
    { write: () => undefined },
    {
      after,
      measure: () => ({ resident: 900 * MiB, retained: buffers, buffers }),
      collectGarbage: () => collections++,
    },
  );
  buffers += 40 * MiB;
  vi.advanceTimersByTime(1000);
  stop();
  expect(collections).toBe(2);
});
