import { expect, test } from 'vitest';
import { Quota } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import { QueryAccount } from './memory.ts';
import { RememberedResults } from './remembered-results.ts';

test.each([2 ** 20, 2 ** 30])(
  'the results for ever new arguments take little of a memory of %i bytes',
  (limit) => {
    const memory = new QueryAccount({ pool: new Quota(4 * limit), memoryLimit: limit });
    const results = new RememberedResults(memory);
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
