import { spawn, type ChildProcessByStdio } from 'node:child_process';
import type { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';

/** A child process whose standard output is piped and whose standard error is inherited. */
export type SourceProcess = ChildProcessByStdio<null, Readable, null>;

/** Flags of Node with which a process or a worker thread can run a TypeScript file of the repository. */
export const sourceFlags: readonly string[] = [
  '--import',
  new URL('../src/ts-register.mjs', import.meta.url).href,
  '--no-warnings',
];

/**
 * Runs a TypeScript file of the repository in a separate Node.js process. Files in `src/testing` are loaded
 * from source and their imports from the build, which keeps startup fast. The caller must terminate the
 * process.
 */
export function spawnSource(
  file: URL,
  args: readonly string[],
  nodeFlags: readonly string[] = [],
): SourceProcess {
  return spawn(process.execPath, [...nodeFlags, ...sourceFlags, fileURLToPath(file), ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
}
