import { expect, test } from 'vitest';
import { MemoryBudget } from './memory-budget.ts';

test('a holder may use the free memory, and always at least an equal share', () => {
  const budget = new MemoryBudget(100);
  const [busy, idle] = [{ bytes: 0 }, { bytes: 0 }];
  budget.join(busy);
  expect(budget.bytesFor(busy)).toBe(100);
  budget.join(idle);
  expect(budget.bytesFor(busy)).toBe(100);
  busy.bytes = 90;
  expect(budget.bytesFor(idle)).toBe(50);
  idle.bytes = 50;
  expect(budget.bytesFor(busy)).toBe(50);
  budget.leave(idle);
  expect(budget.bytesFor(busy)).toBe(100);
});
