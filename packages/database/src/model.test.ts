import { test } from 'vitest';
import { seedsByEffort } from '@themisdb/testing/effort';
import { runModel } from './testing/model/run.ts';

// Even seeds use three shards, odd seeds one.
test.each(seedsByEffort(2, 16, 50))('the database behaves like the model with seed %i', (seed) =>
  runModel(seed, 150),
);
