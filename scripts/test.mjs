// `npm test` and `npm run test:TIER`: builds, and runs one of the tiers that docs/internals/testing.md describes.
// `--effort NAME` overrides the effort of the tier. Other arguments, such as paths, go to vitest.
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { build, buildConsole, checkNode, install, root, run } from './lib/prepare.mjs';

const [tier, ...args] = process.argv.slice(2);
const givenEffort = takeOption('--effort');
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

function vitest(projects, effort, workers = Math.min(4, availableParallelism())) {
  const options = projects.map((name) => `--project=${name}`);
  if (!args.some((arg) => arg.startsWith('--maxWorkers'))) options.push(`--maxWorkers=${workers}`);
  return node(
    `${projects.join(' and ')} tests`,
    ['node_modules/vitest/vitest.mjs', 'run', ...options, ...args],
    {
      TEST_BUILT: '1',
      TEST_EFFORT: givenEffort ?? effort,
    },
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

const tiers = {
  quick: () => vitest(['quick'], 'quick'),
  // These tests spend much of their time waiting for servers.
  system: () => vitest(['system'], 'standard', 3),
  search: () => (minutes === undefined ? vitest(['search'], 'standard') : searchNewSeeds()),
  browser: () => vitest(['browser'], 'standard', 2),
  deploy: () => vitest(['deploy'], 'full', 1),
  operations: () => vitest(['operations'], 'full', 1),
  async full() {
    for (const folder of ['conformance/sql/clients', 'examples/drizzle'])
      if (run('npm', ['ci', '--ignore-scripts', '--prefix', folder]) !== 0)
        failures.push(`Failed: the installation in ${folder}.`);
    await vitest(['unit', 'search', 'system', 'browser'], 'full', 2);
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
await tiers[tier]();
for (const failure of failures) console.error(failure);
process.exitCode = failures.length === 0 ? 0 : 1;
