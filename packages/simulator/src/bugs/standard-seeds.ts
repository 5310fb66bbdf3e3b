// The seeds that the core of `.ci/run` runs. `npm run sim:bugs -- --standard` checks that they find the planted bugs.
import { plantedBugs } from './bugs.ts';
import type { PlantedBug } from './planted-bug.ts';

/** The number of seeds whose settings are all drawn. */
export const drawnSeeds = 25;

/** The number of seeds with the settings that a bug forces. Bugs with equal settings share them. */
export function forcedSeeds({ fixed }: PlantedBug): number {
  if (fixed === undefined) return 0;
  const alike = plantedBugs.filter((bug) => JSON.stringify(bug.fixed) === JSON.stringify(fixed));
  return Math.max(...alike.map(({ seeds = 1, test }) => (test === undefined ? seeds : 0)));
}
