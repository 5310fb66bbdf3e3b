// `npm run pack [-- --out FOLDER] [--built]`: creates themisdb-VERSION.tgz, the package that users
// install, and themisdb-client-VERSION.tgz, which has only the client. Neither has dependencies.
// `--built` uses the existing build output instead of rebuilding. `--in-place` only builds `dist` in the root, for an installation from git.
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { compiled } from './lib/bundling.mjs';
import { noticesFile } from './lib/notices.mjs';
import {
  build,
  buildConsole,
  buildDocs,
  checkNode,
  install,
  root,
  run,
  runTool,
} from './lib/prepare.mjs';

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: root },
    built: { type: 'boolean', default: false },
    'in-place': { type: 'boolean', default: false },
  },
});
const out = resolve(values.out);

if (!values.built) {
  checkNode();
  install();
  build();
  buildConsole();
  buildDocs();
}
// This needs the installed dependencies.
const { bundleClient, bundleServer } = await import('./lib/package-bundles.mjs');

const manifestIn = (folder) => JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
const { exports, types } = manifestIn('.');

function manifestOf(folder, conditions) {
  const { name, version, description, keywords, license, type, engines, bin } = manifestIn(folder);
  const { peerDependencies, peerDependenciesMeta } = manifestIn('packages/client');
  const { repository, homepage, bugs } = manifestIn('.');
  return {
    name,
    version,
    description,
    keywords,
    license,
    repository,
    homepage,
    bugs,
    type,
    engines,
    types,
    bin: bin && Object.fromEntries(Object.keys(bin).map((each) => [each, 'dist/themis.js'])),
    exports: { ...exports, '.': { types, ...conditions, ...exports['.'] } },
    peerDependencies,
    peerDependenciesMeta,
  };
}

/** `themisdb mcp` searches these pages, and they refer to the files for Prometheus. */
function copyDocs(stage) {
  const filter = (path) => !['images', 'internals', 'dependencies.md'].includes(basename(path));
  cpSync(join(root, 'docs'), join(stage, 'docs'), { recursive: true, filter });
  cpSync(join(root, 'deploy/prometheus'), join(stage, 'deploy/prometheus'), { recursive: true });
}

async function fill(stage, name, bundle) {
  const dist = join(stage, 'dist');
  rmSync(dist, { recursive: true, force: true });
  writeFileSync(join(stage, noticesFile), await bundle(dist));
  runTool('bundle-types', dist, compiled(name, 'index.d.ts'), compiled('client', 'react.d.ts'));
}

async function pack(name, { bundle, conditions, files }) {
  const stage = mkdtempSync(join(tmpdir(), 'themis-pack-'));
  try {
    await fill(stage, name, bundle);
    for (const file of files) cpSync(join(root, file), join(stage, basename(file)));
    if (name === 'themisdb') copyDocs(stage);
    const manifest = manifestOf(`packages/${name}`, conditions);
    writeFileSync(join(stage, 'package.json'), JSON.stringify(manifest, undefined, 2));
    mkdirSync(out, { recursive: true });
    const status = run('npm', ['pack', '--silent', '--pack-destination', out], { cwd: stage });
    if (status !== 0) throw new Error(`npm pack failed (exit code ${status})`);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

if (values['in-place']) await fill(root, 'themisdb', bundleServer);
else {
  await pack('themisdb', {
    bundle: bundleServer,
    files: ['README.md', 'CHANGELOG.md', 'LICENSE', 'NOTICE', 'deploy/systemd/themisdb.service'],
  });
  await pack('client', {
    bundle: bundleClient,
    conditions: { bun: exports['.'].default },
    files: ['packages/client/README.md', 'LICENSE'],
  });
}
