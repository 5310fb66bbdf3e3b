// `npm test` and `npm run test:TIER`: builds, and runs one of the tiers that docs/internals/testing.md describes.
// `npm test -- PATH` runs the tests of that path in all tiers. `--effort NAME` overrides the effort of a tier,
// `--files-from FILE` replaces the files of `npm test` by those on its lines, and other arguments go to vitest.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { relative, resolve, sep } from 'node:path';
import { build, buildConsole, checkNode, install, root, run } from './lib/prepare.mjs';
import {
  alsoTestedIn,
  quickFiles,
  slowFiles,
  testFiles,
  testsOf,
  tierOf,
} from './lib/test-files.mjs';
import { tiers, vitestCommand } from './lib/vitest.mjs';

const [command, ...args] = process.argv.slice(2);
const givenEffort = takeOption('--effort');
const listFile = takeOption('--files-from');
const minutes = takeOption('--minutes');
const processors = String(availableParallelism());
const failures = [];

function takeOption(name) {
  const at = args.indexOf(name);
  return at < 0 ? undefined : args.splice(at, 2)[1];
}

async function node(name, command, variables = {}) {
  const env = { ...process.env, ...variables };
  const child = spawn(process.execPath, command, { cwd: root, stdio: 'inherit', env });
  const [code, signal] = await once(child, 'exit');
  if (code !== 0) failures.push(`Failed: ${name} (exit code ${code ?? signal}).`);
}

function npm(script, ...rest) {
  const code = run('npm', ['run', script, '--', ...rest]);
  if (code !== 0) failures.push(`Failed: ${[script, ...rest].join(' ')} (exit code ${code}).`);
}

/** Runs files with the settings of a tier. */
function vitest(name, files, { effort = tiers[name].effort, filters = [] } = {}) {
  const tier = { ...tiers[name], effort: givenEffort ?? effort };
  const { args: nodeArgs, variables } = vitestCommand(tier, files, [...args, ...filters]);
  return node(`${name} tests`, nodeArgs, variables);
}

const filesOf = (tier) => testFiles.filter((file) => tierOf(file) === tier);
const wholeTier = (name) => vitest(name, filesOf(name));

/** The paths among the arguments, relative to the repository and without line numbers. */
async function givenPaths() {
  if (args.length === 0) return [];
  const { parseCLI } = await import('vitest/node');
  return parseCLI(['vitest', 'run', ...args]).filter.map((path) =>
    relative(root, resolve(root, path.replace(/:\d+$/, ''))).replaceAll(sep, '/'),
  );
}

/** Runs all tests of these folders or parts of file names, each file once, in its own tier. */
async function testPaths(paths, effort) {
  const files = new Set(
    paths.flatMap((path) => {
      const ofFolder = testsOf(path);
      return ofFolder.length > 0 ? ofFolder : testFiles.filter((file) => file.includes(path));
    }),
  );
  const filters = paths.flatMap((path) => alsoTestedIn[path] ?? []);
  const parts = ['quick', 'search', 'system', 'browser']
    .map((name) => [name, filesOf(name).filter((file) => files.has(file))])
    .filter(([, part]) => part.length > 0);
  if (parts.length === 0) failures.push(`No test file matches ${paths.join(' or ')}.`);
  for (const [name, part] of parts) await vitest(name, part, { effort, filters });
}

async function quick() {
  if (listFile !== undefined) return vitest('quick', readFileSync(listFile, 'utf8').split('\n'));
  const paths = await givenPaths();
  if (paths.length > 0) return testPaths(paths);
  await vitest('quick', quickFiles);
  const gone = slowFiles.filter((file) => !testFiles.includes(file));
  for (const file of gone)
    console.error(`scripts/lib/slow-tests.txt names ${file}, which does not exist.`);
  const slow = slowFiles.length - gone.length;
  const others = testFiles.length - quickFiles.length - slow;
  console.error(
    `Left out: the ${slow} files in scripts/lib/slow-tests.txt, and ${others} files of searches, ` +
      'system tests and browser tests.\n"npm test -- packages/NAME" runs all tests of a package.',
  );
}

function searchNewSeeds() {
  const options = [
    '--minutes',
    minutes,
    '--from',
    String(randomInt(1e6, 1e9)),
    '--workers',
    processors,
  ];
  return node('new seeds', ['packages/simulator/dist/bin/sim.js', ...options, '--shrink', ...args]);
}

const commands = {
  quick,
  system: () => wholeTier('system'),
  search: () => (minutes === undefined ? wholeTier('search') : searchNewSeeds()),
  browser: () => wholeTier('browser'),
  deploy: () => wholeTier('deploy'),
  operations: () => wholeTier('operations'),
  async full() {
    for (const folder of ['conformance/sql/clients', 'examples/drizzle'])
      if (run('npm', ['ci', '--ignore-scripts', '--prefix', folder]) !== 0)
        failures.push(`Failed: the installation in ${folder}.`);
    const paths = await givenPaths();
    await testPaths(paths.length > 0 ? paths : [''], 'full');
    if (args.length > 0) return;
    npm('lint:all', 'types', 'oxlint');
    npm('test:sdks');
    for (const name of ['raft', 'faults', 'scale', 'deploy', 'operations']) npm('suite', name);
    npm('sim:bugs', '--workers', processors);
  },
};

checkNode();
install();
build();
buildConsole();
await commands[command]();
for (const failure of failures) console.error(failure);
process.exitCode = failures.length === 0 ? 0 : 1;
