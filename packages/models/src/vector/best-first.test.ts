import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { BestFirst } from './best-first.ts';

test('takes the highest score that is left, also between additions and in reused memory', () => {
  const prng = new Prng(1);
  const special = [NaN, Infinity, -Infinity, 0];
  for (let round = 0; round < 5; round++) {
    const queue = new BestFirst(10);
    const left = new Map<number, number>();
    const takeAndCheck = (): void => {
      const best = Math.max(...left.values());
      expect(queue.best).toBe(best);
      const position = queue.take()!;
      expect(left.get(position) ?? -Infinity).toBe(best);
      left.delete(position);
    };
    for (let part = 0; part < 5; part++) {
      const scores = Float64Array.from({ length: 70 }, () =>
        prng.chance(0.1) ? prng.pick(special) : prng.between(-20, 20),
      );
      const count = prng.below(scores.length);
      const first = queue.add(scores, count);
      for (const [i, score] of scores.subarray(0, count).entries())
        if (score !== -Infinity) left.set(first + i, Number.isNaN(score) ? Infinity : score);
      for (let i = 0; i < 10; i++) takeAndCheck();
    }
    while (left.size > 0) takeAndCheck();
    expect(queue.take()).toBeUndefined();
    queue.close();
  }
});
