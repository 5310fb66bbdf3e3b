// `npm run pack [-- --out FOLDER] [--built]`: creates themisdb-VERSION.tgz, the package that users
// install, and themisdb-client-VERSION.tgz, which has only the client. Neither has dependencies.
// `--built` uses the existing build output instead of rebuilding.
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
  options: { out: { type: 'string', default: root }, built: { type: 'boolean', default: false } },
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
const forNode = './dist/index.js';
const forBrowsers = './dist/browser/index.js';

function manifestOf(folder, conditions) {
  const { name, version, description, keywords, license, type, engines, bin } = manifestIn(folder);
  const { peerDependencies, peerDependenciesMeta } = manifestIn('packages/client');
  const { repository, homepage, bugs } = manifestIn('.');
  const types = './dist/index.d.ts';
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
    exports: {
      '.': { types, ...conditions },
      './react': { types: './dist/react.d.ts', default: './dist/browser/react.js' },
      './package.json': './package.json',
    },
    peerDependencies,
    peerDependenciesMeta,
  };
}

/** `themisdb mcp` searches these pages. */
function copyDocs(stage) {
  const filter = (path) => !['images', 'internals', 'dependencies.md'].includes(basename(path));
  cpSync(join(root, 'docs'), join(stage, 'docs'), { recursive: true, filter });
}

async function pack(name, { bundle, conditions, files }) {
  const stage = mkdtempSync(join(tmpdir(), 'themis-pack-'));
  try {
    const dist = join(stage, 'dist');
    writeFileSync(join(stage, noticesFile), await bundle(dist));
    runTool('bundle-types', dist, compiled(name, 'index.d.ts'), compiled('client', 'react.d.ts'));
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

await pack('themisdb', {
  bundle: bundleServer,
  conditions: { node: forNode, default: forBrowsers },
  files: ['README.md', 'CHANGELOG.md', 'LICENSE', 'NOTICE', 'deploy/systemd/themisdb.service'],
});
await pack('client', {
  bundle: bundleClient,
  conditions: { bun: forBrowsers, node: forNode, default: forBrowsers },
  files: ['packages/client/README.md', 'LICENSE'],
});
