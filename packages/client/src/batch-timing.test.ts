import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { BatchTiming } from './batch-timing.ts';

let flushed: (string | undefined)[];
let timing: BatchTiming;

beforeEach(() => {
  vi.useFakeTimers();
  flushed = [];
  timing = new BatchTiming((shard) => flushed.push(shard));
});
afterEach(() => void vi.useRealTimers());

test('a batch waits for the one in flight to its shard, and for no other', async () => {
  let end!: () => void;
  timing.sent('a', new Promise<void>((resolve) => (end = resolve)));
  timing.opened('a');
  timing.opened('b');
  await vi.advanceTimersByTimeAsync(2);
  expect(flushed).toEqual(['b']);
  end();
  await vi.advanceTimersByTimeAsync(2);
  expect(flushed).toEqual(['b', 'a']);
  expect(vi.getTimerCount()).toBe(0);
});

test('a request that hangs delays the next batch by ten milliseconds at most', async () => {
  timing.sent('a', new Promise(() => {}));
  timing.opened('a');
  await vi.advanceTimersByTimeAsync(12);
  expect(flushed).toEqual(['a']);
});
