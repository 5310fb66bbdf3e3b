// Helpers for scripts that run the toolchains of other languages.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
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

/** Installs Python packages into a cached virtual environment, and returns its interpreter. */
export function pythonWith(...requirements) {
  const venv = join(toolsFolder, 'venv');
  const python = join(venv, process.platform === 'win32' ? 'Scripts/python.exe' : 'bin/python');
  if (!existsSync(python)) runIn('.', 'python3', '-m', 'venv', venv);
  runIn('.', python, '-m', 'pip', '--disable-pip-version-check', '-q', 'install', ...requirements);
  return python;
}

/** The tracked and new files that match Git pathspecs, relative to the repository root. */
export function sourceFiles(...pathspecs) {
  const args = ['ls-files', '--cached', '--others', '--exclude-standard', '--', ...pathspecs];
  const { stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return stdout.split('\n').filter((path) => path !== '' && existsSync(join(root, path)));
}
