import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/**
 * Returns the Git commit of this repository, because a seed reproduces a run only at the same commit.
 * Returns undefined if the simulator was installed as a package.
 */
export function sourceCommit(): string | undefined {
  const git = (...args: string[]): string => {
    const folder = fileURLToPath(new URL('.', import.meta.url));
    return execFileSync('git', ['-C', folder, ...args], { encoding: 'utf8', stdio: 'pipe' }).trim();
  };
  try {
    // If this package is inside node_modules, Git finds the repository of the project that installed it.
    if (!git('rev-parse', '--show-prefix').startsWith('packages/simulator/')) return undefined;
    return git('rev-parse', '--short', 'HEAD');
  } catch {
    return undefined;
  }
}
