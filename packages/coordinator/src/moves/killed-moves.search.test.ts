import { test } from 'vitest';
import { sampleByEffort } from '@themisdb/testing/effort';
import { killAtEveryStep, victims } from '../testing/killed-move.ts';

test.each(sampleByEffort(victims, 1))(
  'a token moves as a whole at whichever step %s dies',
  (victim) => killAtEveryStep({ seed: 1, dying: [victim], keeps: 'all', moves: 'one token' }),
);

test.each(sampleByEffort(victims, 1))(
  'a shard splits in place as a whole at whichever step %s dies',
  (victim) =>
    killAtEveryStep({ seed: 1, dying: [victim], keeps: 'all', moves: 'half, by a split in place' }),
);

const together = [1, 2, 3, 4, 5, 6, 7].map((bits) => victims.filter((_, n) => (bits >> n) & 1));
const cases = together.flatMap((dying, n) =>
  (['all', 'none'] as const).map((keeps, m) => ({
    who: dying.join(' and '),
    dying,
    keeps,
    seed: 2 * n + m,
  })),
);

for (const { who, ...options } of sampleByEffort(cases.toReversed(), 0, 2))
  test(`a shard moves as a whole, killing ${who} at every step; of the open log ${options.keeps} is kept`, () =>
    killAtEveryStep({ ...options, moves: 'all' }));

for (const { who, ...options } of sampleByEffort(cases.toReversed(), 0, 2))
  test(`a shard splits in place, killing ${who} at every step; of the open log ${options.keeps} is kept`, () =>
    killAtEveryStep({ ...options, moves: 'half, by a split in place' }));
