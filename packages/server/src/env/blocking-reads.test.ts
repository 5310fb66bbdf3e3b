import { expect, test } from 'vitest';
import { BlockingReads } from './blocking-reads.ts';

test('a disk that takes 10 ms a read blocks the main thread for under 1% of the time, until it is fast again', () => {
  let nowMs = 0;
  const reads = new BlockingReads(() => nowMs);
  const countBlocking = (readMs: number): number => {
    let count = 0;
    for (const endMs = nowMs + 10_000; nowMs < endMs; nowMs++)
      if (reads.attempt(() => (nowMs += readMs)) !== undefined) count++;
    return count;
  };
  expect(countBlocking(0)).toBe(10_000);
  expect(countBlocking(10)).toBeLessThan(10);
  expect(countBlocking(0)).toBeGreaterThan(7900);
});

test('a thread that is preempted now and then keeps reading', () => {
  let nowMs = 0;
  const reads = new BlockingReads(() => nowMs);
  for (let n = 0; n < 2000; n++)
    expect(reads.attempt(() => (nowMs += n % 500 === 0 ? 12 : 0.003))).toBeDefined();
});
