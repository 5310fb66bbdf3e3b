// Helpers for scripts that run the toolchains of other languages.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root, run, spawnTool } from './prepare.mjs';

/** Downloaded tools are cached here. Git ignores the folder. */
export const toolsFolder = join(root, '.check');

/** Whether the command is installed and exits with status 0. */
export function isAvailable(command, ...args) {
  return spawnTool(command, args, { stdio: 'ignore' }).status === 0;
}

/** Runs a command in a folder relative to the repository root. Throws if the command fails. */
export function runIn(folder, command, ...args) {
  const status = run(command, args, { cwd: join(root, folder) });
  if (status === 0) return;
  throw new Error(`${[command, ...args].slice(0, 6).join(' ')} failed (exit code ${status})`);
}

const venv = join(toolsFolder, 'venv');
export const venvPython = join(
  venv,
  process.platform === 'win32' ? 'Scripts/python.exe' : 'bin/python',
);

/** Installs Python packages into a cached virtual environment, and returns its interpreter. */
export function pythonWith(...requirements) {
  if (!existsSync(venvPython)) runIn('.', 'python3', '-m', 'venv', venv);
  runIn(
    '.',
    venvPython,
    '-m',
    'pip',
    '--disable-pip-version-check',
    '-q',
    'install',
    ...requirements,
  );
  return venvPython;
}

let hasRuff = false;

/** Runs the version of ruff that the Python client names. */
export function ruff(folder, ...args) {
  const project = readFileSync(join(root, 'clients/python/pyproject.toml'), 'utf8');
  if (!hasRuff) pythonWith(/ruff==[\d.]+/.exec(project)[0]);
  hasRuff = true;
  runIn(folder, venvPython, '-m', 'ruff', ...args);
}

/** Returns the command for an installed program, or else installs it from conda-forge. */
export function condaProgram(name, version) {
  if (isAvailable(name, '--version')) return name;
  const prefix = join(toolsFolder, `${name}-${version}`);
  const program = join(prefix, 'bin', name);
  if (!existsSync(program)) {
    const options = ['--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge'];
    runIn('.', 'micromamba', 'create', ...options, `${name}=${version}`);
  }
  return program;
}

/** The tracked and new files that match Git pathspecs, relative to the repository root. */
export function sourceFiles(...pathspecs) {
  const args = ['ls-files', '--cached', '--others', '--exclude-standard', '--', ...pathspecs];
  const { stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return stdout.split('\n').filter((path) => path !== '' && existsSync(join(root, path)));
}
