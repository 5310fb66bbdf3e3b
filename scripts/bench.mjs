// `npm run bench`: builds, and runs the benchmarks. `npm run bench -- --help` lists the options.
import { join } from 'node:path';
import { build, checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
build();
process.exit(run(process.execPath, [join(root, 'bench/dist/main.js'), ...process.argv.slice(2)]));
