// Asks Git which paths a change has touched.
import { spawnSync } from 'node:child_process';

const recentSeconds = 4 * 60 * 60;

/**
 * Returns the paths that differ from `base`, or else from the state four hours before the last commit. A moved file
 * counts in both places. Returns undefined if the history does not reach that far, and throws if `base` is unknown.
 */
export function changedPaths(folder, base) {
  const git = (...args) => {
    const { status, stdout } = spawnSync('git', args, {
      cwd: folder,
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    return status === 0 && stdout !== '' ? stdout.trimEnd() : undefined;
  };
  const beforeRecentCommits = () => {
    const lastSeconds = git('log', '-1', '--format=%ct');
    if (lastSeconds === undefined) return undefined;
    const before = new Date(1000 * (Number(lastSeconds) - recentSeconds)).toISOString();
    return git('rev-list', '-1', '--first-parent', `--before=${before}`, 'HEAD');
  };

  const start = base === undefined ? beforeRecentCommits() : git('merge-base', base, 'HEAD');
  if (start === undefined && base !== undefined)
    throw new Error(`The base "${base}" is not a commit that shares history with HEAD.`);
  if (start === undefined) return undefined;
  const names = git('diff', '--name-only', '--no-renames', '-z', start) ?? '';
  return names.split('\0').filter((name) => name !== '');
}
