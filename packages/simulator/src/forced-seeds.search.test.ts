// Some planted bugs need a combination of faults that drawn settings rarely have. These seeds force each combination.
import { describe, expect, test } from 'vitest';
import { effort, seedsByEffort } from '@themisdb/testing/effort';
import { plantedBugs } from './bugs/bugs.ts';
import { forcedSeeds } from './bugs/standard-seeds.ts';
import { drawSettings } from './config/settings.ts';
import { runSeed } from './run/run-seed.ts';

// The settings of a bug that another test finds are forced only at full effort.
const forced = plantedBugs.filter((bug) =>
  effort === 'full' ? bug.fixed !== undefined : forcedSeeds(bug) > 0,
);
const distinct = [...new Map(forced.map((bug) => [JSON.stringify(bug.fixed), bug])).values()];

describe.each(distinct)('with the settings that reveal $name', (bug) => {
  test.each(seedsByEffort(1, forcedSeeds(bug), 20))('seed %i holds', async (seed) => {
    const { failure } = await runSeed(drawSettings(seed, { servers: 0, ...bug.fixed }));
    expect(failure?.text).toBeUndefined();
  });
});
