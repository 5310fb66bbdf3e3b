import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { plantedBugs } from '../../packages/simulator/src/bugs/bugs.ts';
import { changedPaths } from '../../scripts/lib/change.mjs';
import { core, planFor, rules, type Plan } from '../../scripts/lib/ci-plan.mjs';
import { alsoTestedIn, quickFiles, testsIn, testsOf } from '../../scripts/lib/test-files.mjs';

const root = join(import.meta.dirname, '../..');
const filesOf = ({ files }: Plan): string[] => Object.values(files).flat().sort();
const unchanged = planFor([]);
const everything = planFor();

/** Lists the test files that Git knows or could add. */
const known = spawnSync(
  'git',
  ['ls-files', '--cached', '--others', '--exclude-standard', '*.test.*'],
  {
    cwd: root,
    encoding: 'utf8',
  },
);
const needsGit = needs('a clone and Git', known.status === 0);

test('--all has every test file of the repository exactly once', needsGit, () => {
  const tests = known.stdout
    .split('\n')
    .filter((path) => /\.test\.[cm]?[jt]sx?$/.test(path) && existsSync(join(root, path)))
    // The browser tests run the tests of this application.
    .filter((path) => !path.startsWith('examples/tasks/'));
  expect(filesOf(everything)).toEqual(tests.sort());
  expect(everything.checks).toEqual(['raft', 'runtimes', 'python', 'java', 'rust']);
});

test('the tables name only places that exist', () => {
  const places = [
    ...core,
    ...Object.values(alsoTestedIn).flat(),
    ...rules.flatMap(({ tests = [] }) => tests),
  ];
  expect(places.filter((place) => testsIn(place).length === 0)).toEqual([]);
  const paths = [...Object.keys(alsoTestedIn), ...rules.map(({ path }) => path)];
  expect(paths.filter((path) => !existsSync(join(root, path)))).toEqual([]);
});

test('npm test goes through every entry point', () => {
  const endToEnd = [
    'cli/src/bin/smoke.test.ts',
    'cli/src/bin/main.int.test.ts',
    'cli/src/commands/mcp.int.test.ts',
    'client/src/client.int.test.ts',
    'server/src/embedded/open.int.test.ts',
    'server/src/grpc/grpc.int.test.ts',
    'server/src/http/routes/data/entity.test.ts',
    'server/src/http/routes/query/graphql.test.ts',
    'server/src/postgres/protocol.int.test.ts',
  ];
  expect(endToEnd.filter((file) => !quickFiles.includes(`packages/${file}`))).toEqual([]);
});

describe('the core', () => {
  test('has the files of npm test, and no file twice', () => {
    expect(filesOf(unchanged)).toEqual([...new Set(filesOf(unchanged))]);
    expect(filesOf(unchanged)).toEqual(expect.arrayContaining([...quickFiles, ...core]));
    expect(unchanged).toMatchObject({ files: { browser: [] }, checks: [] });
  });

  test('runs the tests that find planted bugs at the size of --all', () => {
    const stepIn = ({ files }: Plan, file: string): string | undefined =>
      Object.keys(files).find((step) => files[step]!.includes(file));
    for (const { test: file } of plantedBugs.filter((bug) => bug.test !== undefined)) {
      const step = stepIn(everything, `packages/${file}`);
      expect(step, file).toBeDefined();
      expect(stepIn(unchanged, `packages/${file}`), file).toBe(step);
    }
  });
});

describe('a change', () => {
  test('to a package adds all that tests it, each file once', () => {
    const plan = planFor(['packages/planner/src/index.ts']);
    const expected = new Set([...filesOf(unchanged), ...testsOf('packages/planner')]);
    expect(filesOf(plan)).toEqual([...expected].sort());
    expect(plan.files['system']).toContain('packages/sql-session/src/postgres.system.test.ts');
    expect(plan.files['search']).toContain('packages/query/src/script.test.ts');
  });

  test('to a package leaves out another whose name begins alike', () => {
    expect(testsOf('packages/kv').filter((file) => file.includes('kv-rocksdb'))).toEqual([]);
  });

  test.each([
    ['packages/raft/src/election.ts', ['raft']],
    ['packages/client/src/index.ts', ['runtimes']],
    ['clients/python/pyproject.toml', ['python']],
    ['packages/protocol/src/errors.ts', ['runtimes', 'python', 'java', 'rust']],
    ['packages/wal/src/index.ts', []],
  ])('to %s adds the checks %j', (path, checks) => {
    expect(planFor([path]).checks).toEqual(checks);
  });

  test('to the console adds the browser tests', () => {
    const { files } = planFor(['apps/admin/src/main.tsx']);
    expect(files['browser']).toEqual(testsIn('apps/admin/e2e/'));
  });

  test('to a page adds the tests that run its examples', () => {
    const system = (page: string): readonly string[] => planFor([page]).files['system']!;
    expect(system('docs/how-to/grow.md')).toContain(
      'packages/cli/src/commands/grow.system.test.ts',
    );
    expect(system('docs/tutorial/any.md')).toContain('examples/src/tutorial.system.test.ts');
    expect(system('docs/internals/testing.md')).toEqual(unchanged.files['system']);
  });

  test.each(['package-lock.json', 'tools/vitest/setup.ts', 'new-folder/file'])(
    'to %s runs everything',
    (path) => expect(planFor([path])).toEqual(everything),
  );
});

test('the change is the last four hours of commits, or all since a base', needsGit, () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-change-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const git = (args: string[], variables = {}): void => {
    const settings = ['user.name=a', 'user.email=a@example.com', 'commit.gpgsign=false'];
    // A Git hook has variables that point to the real repository.
    const env = { PATH: process.env['PATH'], ...variables };
    const command = [...settings.flatMap((setting) => ['-c', setting]), ...args];
    expect(spawnSync('git', command, { cwd: folder, env }).status).toBe(0);
  };
  const commit = (file: string, time: string): void => {
    writeFileSync(join(folder, file), file);
    git(['add', '--all']);
    git(['commit', '--message', file], { GIT_COMMITTER_DATE: `2020-01-01T${time}:00Z` });
  };
  git(['init']);
  commit('old', '01:00');
  expect(changedPaths(folder)).toBeUndefined();
  commit('earlier', '07:59');
  commit('recent', '08:01');
  renameSync(join(folder, 'old'), join(folder, 'moved'));
  commit('last', '12:00');
  expect(changedPaths(folder)).toEqual(['last', 'moved', 'old', 'recent']);
  expect(changedPaths(folder, 'HEAD~1')).toEqual(['last', 'moved', 'old']);
  expect(changedPaths(folder, 'HEAD')).toEqual([]);
  expect(() => changedPaths(folder, 'unknown')).toThrow('"unknown" is not a commit');
});
