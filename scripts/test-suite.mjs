// `npm run test:browser` and `npm run test:slow`: builds, and runs the tests of `vitest.<suite>.config.ts`.
import { join } from 'node:path';
import { build, buildConsole, checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
build();
buildConsole();
const vitest = join(root, 'node_modules/vitest/vitest.mjs');
const [suite, ...args] = process.argv.slice(2);
const config = join(root, `vitest.${suite}.config.ts`);
process.exit(run(process.execPath, [vitest, 'run', '--config', config, ...args]));
