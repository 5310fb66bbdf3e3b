import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { appNames, files, folderOf, packageNames, read, readJson, root } from './workspace.ts';

const sourceFile = (name: string): boolean => /\.(ts|tsx|mjs)$/.test(name);

test('source files are named in kebab-case', () => {
  const all = ['packages', 'apps', 'bench', 'scripts', 'conformance', 'tests'].flatMap((f) =>
    files(f, sourceFile),
  );
  const pattern =
    /^[a-z0-9]+(-[a-z0-9]+)*(\.(test|test-d|prop|meta|int|d|config|(prop|meta|int|search|system|deploy|operations)\.test))?\.(ts|tsx|mjs)$/;
  // The protobuf compiler chooses the names of its files.
  const chosen = all.filter((path) => !path.includes('/grpc/generated/'));
  expect(chosen.filter((path) => !pattern.test(basename(path)))).toEqual([]);
});

test('every package has a README that says more than its manifest', () => {
  const thin = [...packageNames(), ...appNames()].filter((name) => {
    const path = `${folderOf(name)}/README.md`;
    return !existsSync(join(root, path)) || read(path).split('\n').length < 8;
  });
  expect(thin).toEqual([]);
});

test('every package is part of the build', () => {
  const config = readJson('tsconfig.json') as { references: { path: string }[] };
  const built = config.references.map((r) => r.path).filter((p) => p.startsWith('packages/'));
  expect(built.sort()).toEqual(
    packageNames()
      .map((name) => `packages/${name}`)
      .sort(),
  );
});

test('links between documents lead somewhere', () => {
  const documents = [
    ...files('docs', (name) => name.endsWith('.md')),
    ...files('packages', (name) => name.endsWith('.md')),
    ...files('apps', (name) => name.endsWith('.md')),
    ...['README.md', 'CONTRIBUTING.md'].filter((name) => existsSync(join(root, name))),
  ];
  const broken = documents.flatMap((path) =>
    [...read(path).matchAll(/\]\((?!https?:|mailto:|#)([^)#\s]+)(?:#[^)\s]*)?\)/g)]
      .map((match) => match[1]!)
      .filter((target) => !existsSync(join(root, dirname(path), target)))
      .map((target) => `${path}: ${target}`),
  );
  expect(broken).toEqual([]);
});

test('the code has no to-do markers', () => {
  const marker = new RegExp(
    `\\b(${['FIX', 'ME'].join('')}|${['TO', 'DO'].join('')}|${['XX', 'X'].join('')})\\b`,
  );
  const marked = ['packages', 'apps']
    .flatMap((folder) => files(folder, sourceFile))
    .filter((path) => marker.test(read(path)));
  expect(marked).toEqual([]);
});

test('the lock file holds what every platform installs', () => {
  // `npm ci` rejects a lock file that lacks an entry for any optional dependency, even one for another
  // platform.
  const { packages } = readJson('package-lock.json') as {
    packages: Record<string, { optionalDependencies?: Record<string, string> }>;
  };
  const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
    Object.keys(optionalDependencies).filter(
      (name) =>
        packages[`node_modules/${name}`] === undefined &&
        packages[`${path}/node_modules/${name}`] === undefined,
    ),
  );
  expect(missing).toEqual([]);
});

test('the lock file names no download address', () => {
  expect(read('package-lock.json')).not.toMatch(/"resolved": "https?:/);
});
