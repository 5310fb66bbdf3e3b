// A child process that plants one bug and runs seeds until one fails. Its arguments are the bug as
// JSON, the first seed (or `standard`, for those of `test:search`) and the maximum number of seeds.
// It prints the result as JSON.
import { register } from 'node:module';
import { drawSettings, type Settings } from '../config/settings.ts';
import type { PlantedBug } from './planted-bug.ts';
import { drawnSeeds, forcedSeeds } from './standard-seeds.ts';

const [json, from, seedsMax] = process.argv.slice(2) as [string, string, string];
const bug = JSON.parse(json) as PlantedBug;
register('./plant-hooks.mjs', import.meta.url, { data: bug.edits });
const { runSeed } = await import('../run/run-seed.ts');

const draw = (first: number, length: number, fixed?: Partial<Settings>): Settings[] =>
  Array.from({ length }, (_, n) => drawSettings(first + n, fixed));
const forced = { servers: 0, ...bug.fixed };
// Complete servers are slow to simulate, so their seeds come last.
const runs =
  from === 'standard'
    ? [
        ...draw(1, forcedSeeds(bug), forced),
        ...draw(1, drawnSeeds).sort((a, b) => a.servers - b.servers),
      ]
    : draw(Number(from), Number(seedsMax), forced);

let found: { seeds: number; invariant: string; text: string } | undefined;
for (let n = 0; n < runs.length && found === undefined; n++) {
  const { failure } = await runSeed(runs[n]!);
  if (failure !== undefined)
    found = { seeds: n + 1, invariant: failure.invariant, text: failure.text };
}
console.log(JSON.stringify(found ?? null));
process.exit();
