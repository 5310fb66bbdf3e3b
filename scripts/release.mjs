// `npm run release [-- TARGET …] [--publish] [--strict]`: builds the release artifacts. Without `--publish`
// this is a dry run that only prints the upload commands. `--strict` makes a dry run fail on anything that
// would block publishing. `npm run release -- --set-version 1.2.3` prepares the next release.
// See docs/internals/releasing.md.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildDocs, checkNode, root } from './lib/prepare.mjs';
import { isAvailable, pythonWith, runIn, toolsFolder } from './lib/tools.mjs';
import { currentVersion, filesWithOtherVersion, setVersion } from './lib/versions.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    publish: { type: 'boolean', default: false },
    strict: { type: 'boolean', default: false },
    'set-version': { type: 'string' },
  },
});
const version = currentVersion();
const out = join(toolsFolder, 'release');
const read = (path) => readFileSync(join(root, path), 'utf8');
const git = (...args) => spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout.trim();

function npmTarget(name) {
  const file = join(out, `${name}-${version}.tgz`);
  return {
    probe: ['npm', '--version'],
    build() {
      // One run packs both packages.
      if (!existsSync(file)) runIn('.', process.execPath, 'scripts/pack.mjs', '--out', out);
      return ['.', 'npm', 'publish', file, '--access', 'public'];
    },
  };
}

/** `build` builds and checks one artifact, and returns the upload command as arguments of `runIn`. */
const targets = {
  npm: npmTarget('themisdb'),
  'npm-client': npmTarget('themisdb-client'),
  pypi: {
    probe: ['python3', '-c', 'import ensurepip'],
    build() {
      const python = pythonWith('build', 'twine');
      const dist = join(out, 'pypi');
      runIn('clients/python', python, '-m', 'build', '--outdir', dist);
      const files = readdirSync(dist).map((name) => join(dist, name));
      runIn('.', python, '-m', 'twine', 'check', '--strict', ...files);
      return ['.', python, '-m', 'twine', 'upload', '--non-interactive', ...files];
    },
  },
  crates: {
    probe: ['cargo', '--version'],
    build() {
      runIn('clients/rust', 'cargo', 'package', '--quiet', '-p', 'themisdb', '--allow-dirty');
      return ['clients/rust', 'cargo', 'publish', '-p', 'themisdb'];
    },
  },
  maven: {
    probe: ['mvn', '--version'],
    build() {
      const maven = ['clients/java', 'mvn', '-B', '-q', '-pl', 'themisdb', '-am', '-DskipTests'];
      runIn(...maven, '-Prelease', 'package');
      return [...maven, '-Prelease,publish', 'deploy'];
    },
  },
  image: {
    probe: ['docker', 'info'],
    build() {
      const tag = `${process.env.THEMIS_IMAGE || 'themisdb'}:${version}`;
      const build = [
        '.',
        'docker',
        'buildx',
        'build',
        '--platform',
        'linux/amd64,linux/arm64',
        '--tag',
        tag,
        '.',
      ];
      runIn(...build);
      return [...build, '--push'];
    },
  },
  chart: {
    probe: ['helm', 'version'],
    build() {
      runIn('.', 'helm', 'package', 'deploy/helm/themisdb', '--destination', join(out, 'chart'));
      const file = join(out, 'chart', `themisdb-${version}.tgz`);
      runIn('.', 'helm', 'lint', '--strict', '--set', 'image.repository=themisdb', file);
      return ['.', 'helm', 'push', file, process.env.THEMIS_CHARTS || '$THEMIS_CHARTS'];
    },
  },
  docs: {
    probe: ['tar', '--version'],
    build() {
      const file = join(out, `themisdb-docs-${version}.tar.gz`);
      // Packing has built the site.
      if (!existsSync(join(out, `themisdb-${version}.tgz`))) buildDocs();
      runIn('packages/server/site', 'tar', '-czf', file, '.', '-C', root, 'LICENSE');
      return ['.', 'gh', 'release', 'create', `v${version}`, file, '--notes-file', 'CHANGELOG.md'];
    },
  },
};

/** The reasons why this checkout must not be published. */
function blockers(names) {
  const found = filesWithOtherVersion(version).map((path) => `${path} is not at ${version}`);
  if (!read('CHANGELOG.md').includes(`\n## ${version} `))
    found.push(`CHANGELOG.md has no section for ${version}`);
  if (!existsSync(join(root, `tests/formats/releases/${version}.tar.gz`)))
    found.push(`${version} has no fixture: run "npm run fixtures"`);
  if (git('status', '--porcelain') !== '') found.push('the working tree has uncommitted changes');
  if (!git('tag', '--points-at', 'HEAD').split('\n').includes(`v${version}`))
    found.push(`HEAD is not tagged v${version}`);
  if (names.includes('maven')) {
    const pom = read('clients/java/pom.xml');
    const missing = ['<url>', '<scm>', '<developers>'].filter((tag) => !pom.includes(`\n  ${tag}`));
    if (missing.length > 0) found.push(`clients/java/pom.xml lacks ${missing.join(', ')}`);
  }
  if (values.publish && names.includes('image') && !process.env.THEMIS_IMAGE)
    found.push('THEMIS_IMAGE is not set to the name of the image');
  if (values.publish && names.includes('chart') && !process.env.THEMIS_CHARTS)
    found.push('THEMIS_CHARTS is not set to the oci:// address for the chart');
  if (names.some((name) => name.startsWith('npm'))) {
    if (JSON.parse(read('package.json')).repository === undefined)
      found.push("package.json lacks the repository, which npm needs for the README's links");
    if (!isAvailable('npm', 'audit', '--audit-level=low'))
      found.push('"npm audit" reports an advisory, or cannot reach its database');
  }
  return found;
}

function release(names) {
  const unknown = names.find((name) => !Object.hasOwn(targets, name));
  if (unknown !== undefined)
    throw new Error(`unknown target "${unknown}"; use ${Object.keys(targets).join(', ')}`);
  const missing = names.filter((name) => !isAvailable(...targets[name].probe));
  const problems = [
    ...blockers(names),
    ...missing.map((name) => `cannot build ${name}: "${targets[name].probe.join(' ')}" failed`),
  ];
  if (problems.length > 0 && (values.publish || values.strict))
    throw new Error(`not ready to publish:\n  ${problems.join('\n  ')}`);

  rmSync(out, { recursive: true, force: true });
  mkdirSync(out, { recursive: true });
  // Nothing is uploaded until every artifact has been built.
  const uploads = names
    .filter((name) => !missing.includes(name))
    .map((name) => targets[name].build());
  if (values.publish) return uploads.forEach((upload) => runIn(...upload));
  console.log(`\nDry run of ${version}. With --publish, these commands would run:`);
  for (const [folder, ...command] of uploads) console.log(`  (in ${folder}) ${command.join(' ')}`);
  if (problems.length > 0) console.log(`Fix before publishing:\n  ${problems.join('\n  ')}`);
}

checkNode();
try {
  if (values['set-version'] === undefined) {
    release(positionals.length > 0 ? positionals : Object.keys(targets));
  } else {
    setVersion(values['set-version']);
    runIn('.', 'npm', 'install', '--package-lock-only', '--ignore-scripts');
    console.log(`Review the changes, commit them, and tag the commit v${values['set-version']}.`);
  }
} catch (error) {
  console.error(`release: ${error.message}`);
  process.exit(1);
}
