// A child process that plants one bug and runs seeds until one fails. Its arguments are the bug as
// JSON, the first seed and the maximum number of seeds. It prints the result as JSON.
import { register } from 'node:module';
import type { PlantedBug } from './planted-bug.ts';

const [json, from, seedsMax] = process.argv.slice(2) as [string, string, string];
const bug = JSON.parse(json) as PlantedBug;
register('./plant-hooks.mjs', import.meta.url, { data: bug.edits });
const { runSeed } = await import('../run/run-seed.ts');
const { drawSettings } = await import('../config/settings.ts');

let found: { seeds: number; invariant: string; text: string } | undefined;
for (let n = 0; n < Number(seedsMax) && found === undefined; n++) {
  const { failure } = await runSeed(drawSettings(Number(from) + n, { servers: 0, ...bug.fixed }));
  if (failure !== undefined)
    found = { seeds: n + 1, invariant: failure.invariant, text: failure.text };
}
console.log(JSON.stringify(found ?? null));
process.exit();
