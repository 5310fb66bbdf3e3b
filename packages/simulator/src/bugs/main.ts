// `npm run sim:bugs [-- --starts 3 --seeds 300 --workers 2 --only TEXT]`: plants bugs one by one and
// counts the seeds until each is found, from several starting seeds. A bug that names a test must fail that test, at the effort of CI.
// With `--standard`, there is one search, over exactly the seeds and sizes that the core of `.ci/run` runs.
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { plantedBugs } from './bugs.ts';
import type { PlantedBug } from './planted-bug.ts';

interface Found {
  readonly seeds: number;
  readonly invariant: string;
}

interface Row {
  readonly bug: PlantedBug;
  readonly found: readonly (Found | undefined)[];
}

const { values } = parseArgs({
  options: {
    starts: { type: 'string', default: '3' },
    seeds: { type: 'string', default: '300' },
    workers: { type: 'string', default: '1' },
    standard: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
  },
});
const trial = fileURLToPath(new URL('./trial.ts', import.meta.url));

async function runTrial(bug: PlantedBug, from: number | 'standard'): Promise<Found | undefined> {
  const args = [trial, JSON.stringify(bug), String(from), values.seeds];
  const child = spawn(process.execPath, [...process.execArgv, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const out = (await text(child.stdout)).trim().split('\n').at(-1)!;
  // If the planted bug crashes the process, there is no output.
  if (out === '') throw new Error('a trial exited without a result');
  return (JSON.parse(out) as Found | null) ?? undefined;
}

/** Returns the titles of the tests that fail with these edits. The first failure ends the run. */
async function failingTests(file: string, edits: PlantedBug['edits']): Promise<string[]> {
  const flags = ['--reporter=json', '--bail=1'];
  const args = ['node_modules/vitest/vitest.mjs', 'run', ...flags, `packages/${file}`];
  const child = spawn(process.execPath, args, {
    env: {
      ...process.env,
      TEST_EFFORT: 'standard',
      TEST_EDITS: JSON.stringify(edits),
    },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const { testResults } = JSON.parse(await text(child.stdout)) as {
    testResults: { assertionResults: { status: string; title: string }[] }[];
  };
  return testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === 'failed')
    .map(({ title }) => title);
}

async function rowOf(bug: PlantedBug): Promise<Row> {
  if (bug.test !== undefined) {
    const [title] = await failingTests(bug.test, bug.edits);
    return { bug, found: [title === undefined ? undefined : { seeds: 1, invariant: title }] };
  }
  if (values.standard) return { bug, found: [await runTrial(bug, 'standard')] };
  const found: (Found | undefined)[] = [];
  for (let start = 0; start < Number(values.starts); start++)
    found.push(await runTrial(bug, 1 + 10_000 * start));
  return { bug, found };
}

function describe({ bug, found }: Row): string {
  const seeds = found.map((each) => each?.seeds ?? Infinity).sort((a, b) => a - b);
  const median = seeds[Math.floor(seeds.length / 2)]!;
  const by = [...new Set(found.flatMap((each) => (each === undefined ? [] : [each.invariant])))];
  const name =
    bug.fixed === undefined || bug.test !== undefined ? bug.name : `${bug.name} (forced)`;
  return `| ${name} | ${Number.isFinite(median) ? median : 'not found'} | ${seeds.join(', ')} | ${by.join('; ')} |`;
}

const waiting = plantedBugs.filter(({ name }) => name.includes(values.only));
const total = waiting.length;
let missed = 0;
console.log('| Bug | Seeds, median | Seeds in each search | Found by |\n|---|---|---|---|');
await Promise.all(
  Array.from({ length: Number(values.workers) }, async () => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      const row = await rowOf(bug);
      if (row.found.every((each) => each === undefined)) missed++;
      console.log(describe(row));
    }
  }),
);
console.log(`\n${total - missed} of ${total} planted bugs are found`);
process.exitCode = missed === 0 ? 0 : 1;
