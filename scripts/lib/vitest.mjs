// The command that runs test files against the built packages.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';

const processors = Math.min(4, availableParallelism());

/** How each tier runs. The projects are those of vitest.config.ts. */
export const tiers = {
  quick: { project: 'unit', effort: 'quick', workers: processors },
  search: { project: 'unit', effort: 'standard', workers: processors },
  // These tests spend much of their time waiting for servers.
  system: { project: 'system', effort: 'standard', workers: 3 },
  browser: { project: 'browser', effort: 'standard', workers: 2 },
  deploy: { project: 'deploy', effort: 'full', workers: 1 },
  operations: { project: 'operations', effort: 'full', workers: 1 },
};

/** Returns the arguments of Node.js, and the variables to add to its environment. `options` go to vitest. */
export function vitestCommand({ project, effort, workers }, files, options = []) {
  // The list is too long for a command line on Windows.
  const folder = mkdtempSync(join(tmpdir(), 'themis-tests-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const list = join(folder, 'files.json');
  writeFileSync(list, JSON.stringify(files));

  const args = ['node_modules/vitest/vitest.mjs', 'run', `--project=${project}`, ...options];
  if (!options.some((option) => option.startsWith('--maxWorkers')))
    args.push(`--maxWorkers=${workers}`);
  return { args, variables: { TEST_BUILT: '1', TEST_EFFORT: effort, TEST_FILES: list } };
}
