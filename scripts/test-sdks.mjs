// `npm run test:sdks [-- LANGUAGE …]`: runs the same conformance cases against the packaged SDK of each
// language.
import { join } from 'node:path';
import { build, checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
build();
const tsc = join(root, 'node_modules/typescript/bin/tsc');
const status = run(process.execPath, [tsc, '-b', 'conformance/sdk']);
if (status !== 0) process.exit(status);
// The cases start about a hundred servers, which share their compiled code.
process.env.NODE_COMPILE_CACHE ??= join(root, 'node_modules/.cache/compiled');
const main = join(root, 'conformance/sdk/dist/main.js');
process.exit(run(process.execPath, [main, ...process.argv.slice(2)]));
