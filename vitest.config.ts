// docs/internals/testing.md describes the test tiers, and scripts/lib/vitest.mjs has the settings of each.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { configDefaults, defineConfig, type TestUserConfig } from 'vitest/config';
import { effort } from './packages/testing/src/effort.ts';
import { loadBuild } from './tools/vitest/load-build.ts';
import { LongestFirst } from './tools/vitest/longest-first.ts';
import { plantBug } from './tools/vitest/plant-bug.ts';
import { SummaryReporter } from './tools/vitest/summary-reporter.ts';

/** The npm scripts have just compiled the packages. `npx vitest` runs the sources, and needs no build. */
const isBuilt = process.env['TEST_BUILT'] === '1';
const edits = process.env['TEST_EDITS'];
// The private `themis-src` export condition makes tests use the packages' sources. `import` and `module` are omitted
// because Node.js also receives this list, and would then resolve a library's `require` to ES modules.
const conditions = [...(isBuilt ? [] : ['themis-src']), 'node', 'default'];

/** The npm scripts list the files to run. `npx vitest` finds them by their names. */
const list = process.env['TEST_FILES'];
const listed =
  list === undefined ? undefined : (JSON.parse(readFileSync(list, 'utf8')) as string[]);
const named = (suffix: string): string[] =>
  listed ?? [
    `{packages,apps}/*/src/**/*${suffix}`,
    `{bench,conformance,examples,tests,tools}/**/*${suffix}`,
  ];
const project = (name: string, test: TestUserConfig) =>
  ({ extends: true, test: { name, ...test } }) as const;

const exclude = [
  ...configDefaults.exclude,
  '**/*.{system,deploy,operations}.test.ts',
  // This application is a project of its own, which the browser tests install and run.
  'examples/tasks/**',
];
const projects = [
  project('unit', { include: named('.test.ts'), exclude }),
  project('system', { include: named('.system.test.ts'), runner: 'tools/vitest/runner.ts' }),
  project('browser', {
    include: listed ?? ['apps/*/e2e/**/*.test.ts'],
    testTimeout: 600_000,
    expect: { poll: { timeout: 180_000, interval: 200 } },
  }),
];
// These need root and change the machine, so a plain `npx vitest` leaves them out.
if (effort === 'full')
  projects.push(
    project('deploy', {
      include: named('.deploy.test.ts'),
      globalSetup: 'tests/deploy/lab/setup.ts',
    }),
    project('operations', { include: named('.operations.test.ts') }),
  );

// This timeout only ends tests that hang. It is far above what a slow machine needs, so tests do not set their own.
// `.ci/run` sets TEST_PATIENT for tests that only get the processor time that others leave.
const timeoutMs = effort === 'full' || process.env['TEST_PATIENT'] === '1' ? 7_200_000 : 600_000;

// Short tests spend a quarter of their time in the optimizing compiler, and end before inlining pays off.
const quickFlags = ['--no-turbo-inlining'];
// Node.js 20 has no middle tier, and optimizes early. Optimizing later and collecting less often saves another tenth.
if (process.versions.node.startsWith('20.'))
  quickFlags.push(
    '--interrupt-budget=600000',
    '--initial-old-space-size=600',
    '--no-flush-bytecode',
    '--no-allocation-site-pretenuring',
    '--no-parallel-scavenge',
  );

export default defineConfig({
  plugins: [isBuilt && loadBuild(), edits !== undefined && plantBug(edits)],
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: ['node', 'import', 'default'] } },
  test: {
    projects,
    pool: 'forks',
    setupFiles: 'tools/vitest/setup.ts',
    sequence: { sequencer: LongestFirst },
    reporters: isBuilt ? [new SummaryReporter()] : ['default'],
    // Test files in a worker share modules, because reloading them for each file took half of the run time.
    isolate: false,
    // Transformed sources are kept between runs, in node_modules.
    experimental: { fsModuleCache: !isBuilt },
    // The servers and commands that tests start share their compiled code, and exit after any bug.
    env: {
      TEST_EXIT_ON_BUG: '1',
      NODE_COMPILE_CACHE: resolve(import.meta.dirname, 'node_modules/.cache/compiled'),
    },
    execArgv: [
      // The production server uses this flag too, because a database evaluates untrusted input.
      // Node.js 20.19 needs `eval` to find the exports of CommonJS libraries, which the server has bundled.
      ...(process.versions.node.startsWith('20.19.')
        ? []
        : ['--disallow-code-generation-from-strings']),
      // A larger young generation saves about a fifth of a simulation's time.
      '--min-semi-space-size=32',
      '--max-semi-space-size=64',
      ...(effort === 'quick' ? quickFlags : []),
    ],
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
  },
});
