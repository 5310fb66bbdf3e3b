import { test } from 'vitest';
import { killAtEveryStep, victims } from '../testing/killed-move.ts';

test.each(victims)('a token moves as a whole at whichever step %s dies', (victim) =>
  killAtEveryStep({ seed: 1, dying: [victim], keeps: 'all', moves: 'one token' }),
);

test.each(victims)('a shard splits in place as a whole at whichever step %s dies', (victim) =>
  killAtEveryStep({ seed: 1, dying: [victim], keeps: 'all', moves: 'half, by a split in place' }),
);
