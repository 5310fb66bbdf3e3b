// `npm run demo`: loads public data sets and runs example queries.
import { join } from 'node:path';
import { build, checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
build();
process.exit(
  run(process.execPath, [
    '--disallow-code-generation-from-strings',
    join(root, 'examples/dist/demo.js'),
    ...process.argv.slice(2),
  ]),
);
