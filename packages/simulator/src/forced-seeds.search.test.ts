// Some planted bugs need a combination of faults that drawn settings rarely have. These seeds force each combination.
import { describe, expect, test } from 'vitest';
import { seedsByEffort } from '@themisdb/testing/effort';
import { plantedBugs } from './bugs/bugs.ts';
import { drawSettings } from './config/settings.ts';
import { runSeed } from './run/run-seed.ts';

const forced = plantedBugs.filter(({ fixed }) => fixed !== undefined);
const distinct = [...new Map(forced.map((bug) => [JSON.stringify(bug.fixed), bug])).values()];

describe.each(distinct)('with the settings that reveal $name', ({ fixed }) => {
  test.each(seedsByEffort(1, 1, 20))('seed %i holds', async (seed) => {
    const { failure } = await runSeed(drawSettings(seed, { servers: 0, ...fixed }));
    expect(failure?.text).toBeUndefined();
  });
});
