// `npm run suite -- NAME [ARGUMENT …]`: runs one of the suites that are seldom needed. Without a name, it lists them.
import { build, checkNode, install, run } from './lib/prepare.mjs';

const node = (...args) => [process.execPath, ...args];
const typeScript = ['--import', './packages/testing/src/ts-register.mjs', '--no-warnings'];
/** Runs a TypeScript program against the built packages. */
const onBuild = (path) => node(...typeScript, path);
/** Runs a TypeScript program against the packages' sources. */
const onSources = (path) => node(...typeScript, '--conditions', 'themis-src', path);
const compile =
  (...projects) =>
  () => {
    const status = run(process.execPath, ['node_modules/typescript/bin/tsc', '-b', ...projects]);
    if (status !== 0) process.exit(status);
  };
const raftProjects = ['conformance/raft/scripts', 'conformance/raft/oracle'];

const suites = {
  writes: {
    summary: 'compares random programs of writes with PostgreSQL, and shrinks each difference',
    guide: 'packages/sql-session/src/testing/writes/README.md',
    command: onSources('packages/sql-session/src/testing/writes/main.ts'),
  },
  concurrency: {
    summary:
      'compares random programs of concurrent sessions with PostgreSQL, and shrinks each fault',
    guide: 'packages/sql-session/src/testing/concurrency/README.md',
    command: onSources('packages/sql-session/src/testing/concurrency/main.ts'),
  },
  'sql-clients': {
    summary: 'compares real drivers, ORMs and migration tools on ThemisDB and on PostgreSQL',
    guide: 'conformance/sql/clients/README.md',
    command: node('scripts/test.mjs', 'full', 'conformance/sql/clients'),
  },
  'next-example': {
    summary: 'runs the first tutorial and the Next.js example in Chromium',
    guide: 'examples/tasks/README.md',
    command: node('scripts/test.mjs', 'browser', '--effort', 'full', 'apps/admin/e2e/example'),
  },
  upgrade: {
    summary: "upgrades the last release's folders, cluster, backups and documented programs",
    guide: 'tests/formats/README.md',
    command: node('scripts/test.mjs', 'system', '--effort', 'full', 'tests/formats'),
  },
  raft: {
    summary: "compares the Raft core with etcd's (needs Go)",
    guide: 'conformance/raft/oracle/README.md',
    prepare: compile(...raftProjects),
    command: node('conformance/raft/run.mjs'),
  },
  'raft-mutations': {
    summary: 'plants bugs in the Raft core, and shows which test finds each',
    guide: 'docs/internals/raft.md',
    prepare: compile(...raftProjects, 'conformance/raft/mutations'),
    command: node('conformance/raft/mutations/dist/main.js'),
  },
  faults: {
    summary: "injects faults into real servers under load, and checks the clients' histories",
    guide: 'tests/faults/README.md',
    prepare: compile('tests/faults'),
    command: node('tests/faults/dist/main.js'),
  },
  'power-cuts': {
    summary: 'cuts the power of real servers under SQL work, with torn writes (needs root)',
    guide: 'tests/faults/README.md',
    prepare() {
      build();
      compile('tests/faults')();
    },
    command: node('tests/faults/dist/power-cuts/main.js'),
  },
  'check-history': {
    summary: 'checks recorded histories again',
    guide: 'packages/simulator/README.md',
    command: onSources('packages/simulator/src/bin/check-history.ts'),
  },
  'kill-nine': {
    summary: 'kills a writing server again and again',
    guide: 'docs/explanation/consistency.md',
    command: onBuild('packages/server/src/testing/kill-nine.ts'),
  },
  endurance: {
    summary: 'runs a secured cluster for an hour under load, faults and maintenance',
    guide: 'tests/endurance/README.md',
    prepare: build,
    command: onBuild('tests/endurance/src/main.ts'),
  },
  scale: {
    summary: 'grows a cluster to twelve nodes, and shrinks it again (needs root)',
    guide: 'tests/scale/README.md',
    prepare: build,
    command: ['unshare', '--net', ...onBuild('tests/scale/main.ts')],
  },
  operations: {
    summary: 'follows the how-to pages, and causes the fault of every alert (needs root)',
    guide: 'tests/operations/README.md',
    command: node('scripts/test.mjs', 'operations'),
  },
  deploy: {
    summary:
      'runs the image, the Compose files and the Helm chart in Docker and Kubernetes (needs root)',
    guide: 'tests/deploy/README.md',
    command: node('scripts/test.mjs', 'deploy'),
  },
  guest: {
    summary: 'runs the systemd unit in a virtual machine (needs root)',
    guide: 'tests/deploy/README.md',
    prepare: build,
    command: node('tests/deploy/guest.ts'),
  },
  platforms: {
    summary: 'tries the packed package on Windows under Wine, and on Arm under QEMU',
    guide: 'docs/install.md',
    command: node('scripts/platforms.mjs'),
  },
};

const [name, ...args] = process.argv.slice(2);
if (name === undefined || name === '--help') {
  console.log('Usage: npm run suite -- NAME [ARGUMENT …]\n');
  for (const [each, { summary, guide }] of Object.entries(suites))
    console.log(`  ${each.padEnd(16)}${summary}\n  ${' '.repeat(16)}${guide}`);
} else if (Object.hasOwn(suites, name)) {
  const { prepare, command } = suites[name];
  checkNode();
  install();
  prepare?.();
  process.exitCode = run(command[0], [...command.slice(1), ...args]);
} else {
  console.error(`Unknown suite "${name}". The suites are: ${Object.keys(suites).join(', ')}.`);
  process.exitCode = 2;
}
