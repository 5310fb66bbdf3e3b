import { test } from 'vitest';
import { splitWithCrashes } from './testing/killed-splits.ts';

const seeds = 4;

test.each(Array.from({ length: seeds }, (_, n) => n + 2))(
  'one shard becomes seven while servers crash, seed %i',
  (seed) => splitWithCrashes(seed, seed % 2 === 0 ? 3 : 5, 6),
);
