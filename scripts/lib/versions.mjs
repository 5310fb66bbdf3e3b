// Reads and updates the version number that the server and all SDKs share.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './prepare.mjs';
import { sourceFiles } from './tools.mjs';

const read = (path) => readFileSync(join(root, path), 'utf8');

export const currentVersion = () => JSON.parse(read('package.json')).version;

/** Git pathspecs, each with the text that precedes the version number in those files. */
const locations = [
  [['*package.json'], /(?:^ {2}"version"|"@themisdb\/[\w-]+"|"themisdb"): "/],
  [['packages/protocol/src/version.ts'], /version = '/],
  [['clients/python/pyproject.toml', 'clients/rust/*Cargo.toml'], /^version = "/],
  [['clients/python/src/themisdb/__init__.py'], /^__version__ = "/],
  [
    ['clients/java/*pom.xml', 'clients/java/README.md'],
    /(?:themisdb[\w-]*|examples)<\/artifactId>\s*<version>/,
  ],
  [
    [
      'docs/install.md',
      'docs/tutorial/first-application.md',
      'docs/how-to/deploy.md',
      'examples/tasks/README.md',
      'packages/client/README.md',
      'packages/themisdb/src/*.ts',
      'tests/deploy/kubernetes.deploy.test.ts',
      'clients/rust/tools/check.sh',
      'apps/admin/src/pages/overview/*.ts',
    ],
    /themisdb(?:-client)?[-:]/,
  ],
  [['docs/how-to/kubernetes.md'], /with the tag `/],
  [['deploy/helm/themisdb/Chart.yaml'], /^(?:version|appVersion): /],
  [['tools/generate/new-package.mjs'], /'/],
].map(([pathspecs, prefix]) => ({
  pathspecs,
  pattern: new RegExp(`(?<=${prefix.source})\\d+\\.\\d+\\.\\d+`, 'gm'),
}));

/** The files that contain a version other than `version`. */
export function filesWithOtherVersion(version) {
  return locations.flatMap(({ pathspecs, pattern }) =>
    sourceFiles(...pathspecs).filter((path) =>
      read(path)
        .match(pattern)
        ?.some((found) => found !== version),
    ),
  );
}

/** Writes `version` to every manifest, and turns the "Unreleased" changelog section into a dated one. */
export function setVersion(version) {
  if (!/^\d+\.\d+\.\d+$/.test(version)) throw new Error(`"${version}" is not a version like 1.2.3`);
  for (const { pathspecs, pattern } of locations) {
    for (const path of sourceFiles(...pathspecs))
      writeFileSync(join(root, path), read(path).replace(pattern, version));
  }
  const changelog = read('CHANGELOG.md');
  if (changelog.includes(`\n## ${version} `)) return;
  const headings = `## Unreleased\n\n## ${version} (${new Date().toISOString().slice(0, 10)})`;
  writeFileSync(join(root, 'CHANGELOG.md'), changelog.replace('## Unreleased', headings));
}
