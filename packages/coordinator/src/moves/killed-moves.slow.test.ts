import { test } from 'vitest';
import { killAtEveryStep, victims } from '../testing/killed-move.ts';

const together = [1, 2, 3, 4, 5, 6, 7].map((bits) => victims.filter((_, n) => (bits >> n) & 1));
const cases = together.flatMap((dying, n) =>
  (['all', 'none'] as const).map((keeps, m) => ({
    who: dying.join(' and '),
    dying,
    keeps,
    seed: 2 * n + m,
  })),
);

for (const { who, ...options } of cases)
  test(`a shard moves as a whole, killing ${who} at every step; of the open log ${options.keeps} is kept`, () =>
    killAtEveryStep({ ...options, moves: 'all' }));

for (const { who, ...options } of cases)
  test(`a shard splits in place, killing ${who} at every step; of the open log ${options.keeps} is kept`, () =>
    killAtEveryStep({ ...options, moves: 'half, by a split in place' }));
