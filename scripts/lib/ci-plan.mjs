// Chooses what `.ci/run` runs: a core, plus what a change touches. Each test file is in at most one step.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './prepare.mjs';
import { quickFiles, readText, testFiles, testsIn, testsOf, tierOf } from './test-files.mjs';

/** The test files that every run includes in full, besides those that find planted bugs. */
export const core = [
  'packages/simulator/src/seeds.test.ts',
  'packages/simulator/src/forced-seeds.search.test.ts',
  'packages/sql-session/src/scripts.test.ts',
  'packages/cli/src/commands/start-cluster.system.test.ts',
  'packages/themisdb/src/install.system.test.ts',
  'tests/formats/unchanged.system.test.ts',
];

/** The checks that are not test files: Raft's oracle, and the clients. `runtimes` are Bun, Deno and Chromium. */
const clients = ['runtimes', 'python', 'java', 'rust'];
const allChecks = ['raft', ...clients];

/** What a change under a path adds to the tests of its own folder. */
export const rules = [
  { path: 'packages/raft/', checks: ['raft'] },
  { path: 'conformance/raft/', checks: ['raft'] },
  { path: 'packages/client/', checks: ['runtimes'] },
  { path: 'clients/python/', checks: ['python'] },
  { path: 'clients/java/', checks: ['java'] },
  { path: 'clients/rust/', checks: ['rust'] },
  { path: 'packages/protocol/', checks: clients },
  { path: 'conformance/sdk/', checks: clients },
  { path: 'conformance/specification/', checks: ['python', 'java'] },
  { path: 'proto/', tests: ['packages/server/src/grpc/'] },
  { path: 'deploy/', tests: ['tests/deploy/', 'tools/generate/'] },
  { path: 'Dockerfile', tests: ['tests/deploy/'] },
  { path: 'tools/bundle-types/', tests: ['packages/themisdb/'] },
];

/** A folder with tests of its own. `tools/vitest` is none, because it runs all tests. */
const ownFolder =
  /^(bench|examples|(apps|clients|conformance|packages|tests)\/[^/]+|tools\/(?!vitest\/)[^/]+)(?=\/)/;
const page = /^docs\/|^[^/]+\.md$|\/README\.md$/;
/** Only the linters read these. */
const linted =
  /^(\.(github|vscode)\/|\.(editorconfig|oxlintrc|prettier|\w+ignore)|knip\.jsonc|LICENSE|NOTICE)/;

/** The test files that the simulator's planted bugs name. */
function testsOfPlantedBugs() {
  const folder = 'packages/simulator/src/bugs';
  return readdirSync(join(root, folder))
    .filter((name) => name.endsWith('bugs.ts'))
    .flatMap((name) => [...readText(`${folder}/${name}`).matchAll(/'([^']+\.test\.ts)'/g)])
    .map(([, path]) => `packages/${path}`);
}

/** The tests that check all pages, and those that name one of these, or a variable page in one of their folders. */
function testsOfPages(pages) {
  if (pages.length === 0) return [];
  const names = pages.flatMap((path) => [
    path,
    ...[...path.matchAll(/\//g)]
      .filter(() => path.startsWith('docs/'))
      .map(({ index }) => `${path.slice(0, index)}/\${`),
  ]);
  const readers = testFiles.filter((file) => {
    const text = readText(file);
    return /\.md\b|\.\.\/docs\//.test(text) && names.some((name) => text.includes(name));
  });
  return [...readers, ...testsIn('packages/tidy/', 'tools/generate/suggested-commands')];
}

const everything = { files: testFiles, checks: allChecks };

/** What a changed path selects, unless it is a page. An unknown path, such as the lock file, selects everything. */
function selectedBy(path) {
  const folder = ownFolder.exec(path)?.[0];
  const rule = rules.find((each) => path.startsWith(each.path));
  if (folder === undefined && rule === undefined && !linted.test(path)) return everything;
  const own = folder === undefined ? [] : testsOf(folder);
  return { files: [...own, ...testsIn(...(rule?.tests ?? []))], checks: rule?.checks ?? [] };
}

function stepOf(file) {
  const tier = tierOf(file);
  if (tier === 'search' && file.startsWith('packages/simulator/')) return 'simulations';
  if (tier === 'system' && file.startsWith('packages/themisdb/')) return 'package';
  return tier === 'quick' ? 'test' : tier;
}

/**
 * Returns the test files of each step, and the further checks, for these changed paths. Without paths, it returns all.
 * The files under `deploy` and `operations` change the machine, so `.ci/run` leaves them to the suites of those names.
 */
export function planFor(changed) {
  const selections =
    changed === undefined
      ? [everything]
      : [
          { files: [...core, ...testsOfPlantedBugs()], checks: [] },
          { files: testsOfPages(changed.filter((path) => page.test(path))), checks: [] },
          ...changed.filter((path) => !page.test(path)).map(selectedBy),
        ];
  const selected = new Set(selections.flatMap(({ files }) => files));
  const files = {
    test: quickFiles.filter((file) => !selected.has(file)),
    search: [],
    simulations: [],
    package: [],
    system: [],
    browser: [],
    deploy: [],
    operations: [],
  };
  for (const file of testFiles) if (selected.has(file)) files[stepOf(file)].push(file);
  const checks = allChecks.filter((name) => selections.some((each) => each.checks.includes(name)));
  return { files, checks };
}
