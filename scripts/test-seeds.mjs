// `npm run test:seeds [-- 200]`: runs the simulator and the model-based test with many more seeds. Further
// arguments go to vitest.
import { join } from 'node:path';
import { checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
const [seeds = '200', ...args] = process.argv.slice(2);
const vitest = join(root, 'node_modules/vitest/vitest.mjs');
process.exit(
  run(
    process.execPath,
    [vitest, 'run', 'packages/simulator/src/seeds', 'packages/database/src/model.test.ts', ...args],
    {
      env: { ...process.env, THEMIS_SEEDS: seeds },
    },
  ),
);
