// `npm run pack [-- --out FOLDER] [--built]`: creates themisdb-VERSION.tgz, the package that users
// install, and themisdb-client-VERSION.tgz, which has only the client.
// Each bundles the workspace packages in its own node_modules; third-party libraries come from the
// registry. `--built` uses the existing build output instead of rebuilding.
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build, buildConsole, buildDocs, checkNode, install, root, run } from './lib/prepare.mjs';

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

const folderOf = (name) => join(root, 'node_modules', name);
const manifestOf = (name) => JSON.parse(readFileSync(join(folderOf(name), 'package.json'), 'utf8'));
const isOurs = (name) => name.startsWith('@themisdb/');

/**
 * Whether a package is the web console and has not been built. That is allowed, because the server runs
 * without it and it is the slowest part to build.
 */
const isMissingConsole = (name) =>
  name === '@themisdb/admin' && !existsSync(join(folderOf(name), 'dist'));

/**
 * Collects the runtime dependencies of a package: workspace packages by name, and libraries with their
 * versions.
 */
function collect(main) {
  const ours = new Map();
  const libraries = {};
  const visit = ({ dependencies, optionalDependencies }) => {
    for (const [name, version] of Object.entries({ ...dependencies, ...optionalDependencies })) {
      if (!isOurs(name)) libraries[name] = version;
      else if (!ours.has(name) && !isMissingConsole(name)) {
        ours.set(name, manifestOf(name));
        visit(ours.get(name));
      }
    }
  };
  visit(main);
  return { ours, libraries };
}

/** Excludes source maps, whose sources are not shipped, and test helpers and contract suites. */
const isShipped = (path) => !/\.(map|tsbuildinfo)$|^testing\/|-contract\./.test(path);

function copyBuilt(name, target) {
  const dist = join(folderOf(name), 'dist');
  if (!existsSync(dist)) throw new Error(`${name} is not built: run "npm run build" first`);
  const filter = (source) => isShipped(relative(dist, source));
  cpSync(dist, join(target, 'dist'), { recursive: true, dereference: true, filter });
  // The documentation site of the server is optional.
  const site = join(folderOf(name), 'site');
  if (existsSync(site)) cpSync(site, join(target, 'site'), { recursive: true });
}

/** Writes a minimal manifest. Dependencies are omitted, because the outer package declares all of them. */
function writeManifest({ name, version, license, type, exports, imports }, target, more = {}) {
  const withoutSources = (key, value) => (key === 'themis-src' ? undefined : value);
  const manifest = { name, version, license, type, exports, imports, ...more };
  writeFileSync(join(target, 'package.json'), JSON.stringify(manifest, withoutSources, 2));
}

function pack(main, readme) {
  const stage = mkdtempSync(join(tmpdir(), 'themis-pack-'));
  try {
    const { ours, libraries } = collect(main);
    for (const [name, manifest] of ours) {
      const target = join(stage, 'node_modules', name);
      mkdirSync(target, { recursive: true });
      copyBuilt(name, target);
      writeManifest(manifest, target);
    }
    copyBuilt(main.name, stage);

    if (main.bin) cpSync(join(folderOf(main.name), 'bin'), join(stage, 'bin'), { recursive: true });
    for (const file of [readme, 'LICENSE']) cpSync(join(root, file), join(stage, basename(file)));
    writeManifest(main, stage, {
      description: main.description,
      engines: main.engines,
      bin: main.bin,
      dependencies: {
        ...Object.fromEntries([...ours].map(([name, { version }]) => [name, version])),
        ...libraries,
      },
      bundleDependencies: [...ours.keys()],
    });
    mkdirSync(out, { recursive: true });
    const status = run('npm', ['pack', '--silent', '--pack-destination', out], { cwd: stage });
    if (status !== 0) process.exit(status);
  } finally {
    rmSync(stage, { recursive: true, force: true });
  }
}

pack(manifestOf('themisdb'), 'README.md');
pack(manifestOf('@themisdb/client'), 'packages/client/README.md');
