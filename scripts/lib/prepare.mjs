// Prepares a fresh clone for `npm start` and `npm test`: installs dependencies and builds, but only if
// something has changed since the last run.
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { isUnfinished, runStep } from './steps.mjs';

export const root = fileURLToPath(new URL('../..', import.meta.url));
/** The files that exist while a step runs. They are outside `node_modules`, which an installation removes. */
const markerOf = (step) => join(root, '.check/unfinished', step);
const buildStamp = join(root, 'node_modules/.themis-built');

export function checkNode() {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major > 20 || (major === 20 && minor >= 19)) return;
  console.error(`ThemisDB needs Node 20.19 or newer, best 26; this is ${process.version}.`);
  process.exit(1);
}

/** Like `spawnSync`, but also runs npm and Maven on Windows, where they are batch files that need a shell. */
export function spawnTool(command, args, options) {
  if (process.platform !== 'win32' || !['npm', 'mvn'].includes(command))
    return spawnSync(command, args, options);
  const line = [command, ...args.map((arg) => `"${arg}"`)].join(' ');
  return spawnSync(line, { ...options, shell: true });
}

export function run(command, args, options = {}) {
  const result = spawnTool(command, args, { cwd: root, stdio: 'inherit', ...options });
  if (result.error) throw result.error;
  return result.status ?? 1;
}

function mustRun(what, command, args, options) {
  const status = run(command, args, options);
  if (status === 0) return;
  console.error(`${what} failed (exit code ${status}).`);
  process.exit(status);
}

/** Whether npm's record of the last installation matches the lock file. */
function isInstalled(folder) {
  const note = join(folder, 'node_modules/.package-lock.json');
  if (!existsSync(note)) return false;
  const [wanted, installed] = [join(folder, 'package-lock.json'), note].map(
    (path) => JSON.parse(readFileSync(path, 'utf8')).packages,
  );
  return Object.entries(wanted).every(([path, { version, optional, bin }]) => {
    if (path === '') return true;
    const found = installed[path];
    if (found === undefined) return optional === true;
    return found.version === version && JSON.stringify(found.bin) === JSON.stringify(bin);
  });
}

function installIn(cwd, ...flags) {
  const marker = markerOf(`install-${cwd === root ? 'root' : basename(cwd)}`);
  if (!isUnfinished(marker) && isInstalled(cwd)) return;
  console.error('Installing dependencies (once) …');
  runStep(marker, () => mustRun('npm ci', 'npm', ['ci', '--loglevel=error', ...flags], { cwd }));
}

export function install() {
  installIn(root, '--no-audit', '--no-fund');
}

function newestSource(folder) {
  let newest = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (['dist', 'node_modules', 'site'].includes(entry.name)) continue;
    const path = join(folder, entry.name);
    if (entry.isDirectory()) newest = Math.max(newest, newestSource(path));
    else if (/\.(ts|tsx|json|mjs|css|html|svg|js)$/.test(entry.name))
      newest = Math.max(newest, statSync(path).mtimeMs);
  }
  return newest;
}

/** Compiles and bundles if any source file is newer than the last build. */
export function build() {
  const built = existsSync(buildStamp) ? statSync(buildStamp).mtimeMs : 0;
  const folders = ['packages', 'examples', 'bench'].map((name) => join(root, name));
  const configs = ['tsconfig.base.json', 'tsconfig.json'].map((name) => join(root, name));
  const newest = Math.max(
    ...folders.map(newestSource),
    ...configs.map((path) => statSync(path).mtimeMs),
  );
  if (newest < built && existsSync(join(root, 'packages/cli/dist'))) return;
  console.error('Building; this takes a few seconds …');
  mustRun('The build', process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), '-b']);
  mustRun('The bundling', process.execPath, [join(root, 'scripts/bundle.mjs')]);
  writeFileSync(buildStamp, '');
}

/**
 * Builds the web console if its sources, or those of the packages it bundles, are newer than the last
 * build.
 */
export function buildConsole() {
  const built = join(root, 'apps/admin/dist/index.html');
  const parts = [
    'apps/admin',
    'packages/aql',
    'packages/base',
    'packages/client',
    'packages/files',
    'packages/protocol',
    // The console bundles the function list for completion, and the demo data.
    'packages/expression/src/functions',
    'examples/src',
  ];
  const newest = Math.max(...parts.map((part) => newestSource(join(root, part))));
  const marker = markerOf('console');
  if (!isUnfinished(marker) && existsSync(built) && newest < statSync(built).mtimeMs) return;
  console.error('Building the web console; this takes a few seconds …');
  runStep(marker, () => buildApp('admin'));
}

function buildApp(name, ...flags) {
  mustRun(`The build of apps/${name}`, process.execPath, [
    join(root, 'node_modules/vite/bin/vite.js'),
    'build',
    `apps/${name}`,
    '--config',
    `apps/${name}/vite.config.ts`,
    '--logLevel',
    'warn',
    ...flags,
  ]);
}

/** Runs the build script of a folder in `tools/`. These are installed separately, so that `npm start` need not wait for them. */
export function runTool(name, ...args) {
  const cwd = join(root, 'tools', name);
  installIn(cwd, '--ignore-scripts');
  mustRun(`tools/${name}`, process.execPath, ['build.mjs', ...args], { cwd });
}

/** The packages must have been built, because the playground takes its data from the demo. */
export function buildDocs(out = join(root, 'packages/server/site')) {
  runStep(markerOf('docs'), () => {
    runTool('docs-site', out);
    buildApp('playground', '--outDir', join(out, 'playground'));
  });
}

/** Builds the documentation site if it is missing. The build has a low priority, and ends with this process. */
export function buildDocsInBackground() {
  const built = join(root, 'packages/server/site/playground/index.html');
  if (!isUnfinished(markerOf('docs')) && existsSync(built)) return;
  // The build starts further programs, which a process group lets us stop too.
  const detached = process.platform !== 'win32';
  const child = spawn(process.execPath, [join(root, 'scripts/docs.mjs')], {
    detached,
    stdio: 'ignore',
  });
  setPriority(child.pid, constants.priority.PRIORITY_LOW);
  const stop = () => process.kill(detached ? -Number(child.pid) : child.pid);
  process.once('exit', stop);
  child.once('exit', (code) => {
    process.off('exit', stop);
    if (code !== 0) console.error('The documentation was not built; "npm run docs" shows why.');
  });
}
