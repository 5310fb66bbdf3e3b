import { expect, test } from 'vitest';
import { Intake } from './intake.ts';

test('requests begin in their order, sixteen in a turn', async () => {
  const turns: (() => void)[] = [];
  const intake = new Intake({ yield: () => new Promise((resolve) => turns.push(resolve)) });
  const begun: number[] = [];
  const numbers = Array.from({ length: 40 }, (_, n) => n);
  for (const n of numbers) intake.add(() => begun.push(n));
  for (const count of [16, 32, 40]) {
    expect(begun).toEqual(numbers.slice(0, count));
    turns.shift()?.();
    await Promise.resolve();
  }
});
