import { expect, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import type { MemoryMeter } from './operator.ts';
import { RememberedResults } from './remembered-results.ts';

test.each([2 ** 20, 2 ** 30])(
  'the results for ever new arguments take little of a memory of %i bytes',
  (limit) => {
    const memory = {
      limit,
      used: 0,
      peak: 0,
      charge(bytes: number): void {
        this.peak = Math.max(this.peak, (this.used += bytes));
      },
      release(bytes: number): void {
        this.used -= bytes;
      },
    };
    const results = new RememberedResults(memory as unknown as MemoryMeter);
    let wrong = 0;
    for (let i = 0; i < byEffort(50_000, 1_000_000); i++) {
      results.set(String(i), i);
      if ((results.get(String(i)) ?? i) !== i) wrong++;
    }
    expect(wrong).toBe(0);
    expect(memory.peak).toBeGreaterThan(0);
    expect(memory.peak).toBeLessThanOrEqual(Math.min(limit / 8, 2 ** 21));
  },
);
