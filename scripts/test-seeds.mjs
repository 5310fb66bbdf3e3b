// `npm run test:seeds [-- 200]`: runs the simulator's tests with many more seeds than `npm test` does.
import { join } from 'node:path';
import { checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
const seeds = process.argv[2] ?? '200';
const vitest = join(root, 'node_modules/vitest/vitest.mjs');
process.exit(
  run(process.execPath, [vitest, 'run', 'packages/simulator/src/seeds'], {
    env: { ...process.env, THEMIS_SEEDS: seeds },
  }),
);
