// The builds between which data is carried: the present one, and those of earlier commits.
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export const root: string = join(import.meta.dirname, '../..');

/** The commit whose build has written the last fixture. */
export const fixtureCommit = '4947a4835';

/** The commit of the release that precedes the present version. */
export const releasedCommit = '99848d886';

export const hasHistory: boolean =
  spawnSync('git', ['cat-file', '-e', releasedCommit], { cwd: root }).status === 0;

export function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
}

/** Returns the folder of a commit's build, which is made once and then kept among the temporary files. */
export function buildOf(commit: string): string {
  const folder = join(tmpdir(), `themis-build-${commit}`);
  const stamp = join(folder, 'is-built');
  if (existsSync(stamp)) return folder;
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder);
  const archive = join(folder, 'sources.tar');
  git('archive', '--output', archive, commit);
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  const prepare = `import { build, buildConsole, install } from './scripts/lib/prepare.mjs';
    install(); build(); buildConsole();`;
  const env = { ...process.env, NODE_ENV: undefined };
  execFileSync(process.execPath, ['--input-type=module', '--eval', prepare], { cwd: folder, env });
  writeFileSync(stamp, '');
  return folder;
}

export function commandOf(build: string): string {
  return join(build, 'packages/cli/dist/bin/themis.js');
}
