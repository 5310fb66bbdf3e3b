// `npm test`: runs the type check, the linter and every test that a laptop can run. Arguments go to
// vitest. The build already type-checks the sources, so only the tests need a separate check.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants, getPriority, setPriority } from 'node:os';
import { join } from 'node:path';
import { build, buildConsole, checkNode, install, root } from './lib/prepare.mjs';

checkNode();
install();
build();
buildConsole();

/** Runs a program from node_modules, and returns a message if it fails. */
async function step(name, [program, ...args], priority) {
  const path = join(root, 'node_modules', program);
  const child = spawn(process.execPath, [path, ...args], { cwd: root, stdio: 'inherit' });
  // The priority cannot be raised, so it is left alone if `npm test` already has a lower one.
  if (priority > getPriority()) setPriority(child.pid, priority);
  const [code, signal] = await once(child, 'exit');
  return code === 0 ? [] : [`npm test: ${name} failed (exit code ${code ?? signal}).`];
}

/** The checks use the processor time that is left while tests wait. */
async function check() {
  const low = constants.priority.PRIORITY_BELOW_NORMAL;
  const lint = ['--type-aware', '--tsconfig', 'tsconfig.check.json', '--deny-warnings'];
  return [
    ...(await step('types of tests', ['typescript/bin/tsc', '-p', 'tsconfig.tests.json'], low)),
    ...(await step('lint', ['oxlint/bin/oxlint', ...lint], low)),
  ];
}

const tests = step('tests', ['vitest/vitest.mjs', 'run', ...process.argv.slice(2)]);
const failures = (await Promise.all([check(), tests])).flat();
for (const failure of failures) console.error(failure);
process.exitCode = failures.length === 0 ? 0 : 1;
