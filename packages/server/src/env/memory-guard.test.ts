import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { guardMemory } from './memory-guard.ts';

const MiB = 2 ** 20;
const v8 = vi.hoisted(() => ({ heap: 0, buffers: 0, collections: [] as string[] }));
vi.mock('node:v8', () => ({
  setFlagsFromString: () => undefined,
  getHeapSpaceStatistics: () => [],
  getHeapStatistics: () => ({ used_heap_size: v8.heap, external_memory: v8.buffers }),
}));
vi.mock('node:vm', () => ({
  constants: {},
  createContext: () => ({ gc: ({ type = 'full' } = {}) => v8.collections.push(type) }),
}));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

test.each([
  ['buffers', 200, []],
  ['heap', 350, []],
  ['buffers', 350, ['minor', 'full']],
  ['heap', 550, ['minor', 'full']],
] as const)(
  '40 MiB more of %s at %i of 640 MiB cause the collections %j',
  (part, mib, expected) => {
    Object.assign(v8, { heap: 0, buffers: 0, collections: [] });
    vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => mib * MiB + v8[part]);
    const stop = guardMemory(640 * MiB, { write: () => undefined });
    v8[part] = 40 * MiB;
    vi.advanceTimersByTime(5000);
    stop();
    expect(v8.collections).toEqual(expected);
  },
);
