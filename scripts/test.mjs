// `npm test`: runs the type check, the linter and every test that a laptop can run. Arguments go to
// vitest. The build already type-checks the sources, so only the tests need a separate check.
import { join } from 'node:path';
import { build, buildConsole, checkNode, install, root, run } from './lib/prepare.mjs';

checkNode();
install();
build();
buildConsole();
const bin = (path) => [join(root, 'node_modules', path)];
const steps = [
  ['types of tests', [...bin('typescript/bin/tsc'), '-p', 'tsconfig.tests.json']],
  [
    'lint',
    [
      ...bin('oxlint/bin/oxlint'),
      '--type-aware',
      '--tsconfig',
      'tsconfig.check.json',
      '--deny-warnings',
    ],
  ],
  ['tests', [...bin('vitest/vitest.mjs'), 'run', ...process.argv.slice(2)]],
];
for (const [name, args] of steps) {
  const status = run(process.execPath, args);
  if (status === 0) continue;
  console.error(`npm test: ${name} failed (exit code ${status}).`);
  process.exit(status);
}
