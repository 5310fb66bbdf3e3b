// Lists the repository's test files, and says in which tier each runs. See docs/internals/testing.md.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './prepare.mjs';

/** Packages that are also tested through others. A place is a folder, or the beginning of a file's path. */
export const alsoTestedIn = {
  'packages/arrow': ['packages/server/src/http/routes/query/arrow'],
  'packages/auth': ['packages/server/'],
  'packages/catalog': ['packages/database/'],
  'packages/cluster': ['packages/server/src/node/cluster/'],
  'packages/columnar': ['packages/query/'],
  'packages/files': [
    'packages/cli/src/input/',
    'packages/cli/src/commands/import',
    'packages/cli/src/commands/export',
  ],
  'packages/graphql': ['packages/server/src/http/routes/query/graphql'],
  'packages/models': ['packages/query/'],
  'packages/pgwire': ['packages/server/src/postgres/'],
  'packages/pki': ['packages/server/src/auth/'],
  'packages/planner': ['packages/query/', 'packages/sql-session/'],
  'packages/storage': ['packages/coordinator/'],
  'packages/testing': ['packages/kv/', 'packages/channel/', 'packages/simulator/'],
};

const generatedFolder = /^(\..*|node_modules|dist|target|site)$/;
/** This application is a project of its own, which the browser tests install and run. */
const separateProject = 'examples/tasks/';

export const readText = (path) => readFileSync(join(root, path), 'utf8');

function testsUnder(folder) {
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = folder + entry.name;
    if (!entry.isDirectory()) return /\.test\.tsx?$/.test(path) ? [path] : [];
    const isSkipped = generatedFolder.test(entry.name) || `${path}/` === separateProject;
    return isSkipped ? [] : testsUnder(`${path}/`);
  });
}

/** The paths of all test files, relative to the repository. */
export const testFiles = ['apps', 'bench', 'conformance', 'examples', 'packages', 'tests', 'tools']
  .flatMap((folder) => testsUnder(`${folder}/`))
  .sort();

/** The tier that runs all tests of a file. */
export function tierOf(path) {
  if (/^apps\/[^/]+\/e2e\//.test(path)) return 'browser';
  const named = /\.(search|system|deploy|operations)\.test\.tsx?$/.exec(path)?.[1];
  if (named !== undefined) return named;
  // `npm test` runs only a small size of a file whose size depends on the effort.
  return readText(path).includes("'@themisdb/testing/effort'") ? 'search' : 'quick';
}

/** The files that need only Node.js, but take too long for `npm test`. */
export const slowFiles = readText('scripts/lib/slow-tests.txt')
  .split(/\r?\n/)
  .filter((line) => line !== '' && !line.startsWith('#'));

/** The files of `npm test`. A new file is one of them, unless its name puts it into another tier. */
export const quickFiles = testFiles.filter(
  (path) =>
    !path.endsWith('.search.test.ts') &&
    !slowFiles.includes(path) &&
    ['quick', 'search'].includes(tierOf(path)),
);

/** The test files in these places. */
export function testsIn(...places) {
  return testFiles.filter((path) => places.some((place) => path.startsWith(place)));
}

/** All files that test a folder such as `packages/planner`, wherever they are. */
export function testsOf(folder) {
  return testsIn(`${folder}/`, ...(alsoTestedIn[folder] ?? []));
}
