import { test } from 'vitest';
import { runModel } from './testing/model/run.ts';

/** `npm test` runs 4 seeds, `npm run test:seeds` 50. Even seeds use three shards, odd seeds one. */
const seeds = Math.ceil(Number(process.env['THEMIS_SEEDS'] ?? 16) / 4);

test.each(Array.from({ length: seeds }, (_, n) => n + 1))(
  'the database behaves like the model with seed %i',
  (seed) => runModel(seed, 150),
  60_000,
);
