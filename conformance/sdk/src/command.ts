import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { once } from 'node:events';
import { join } from 'node:path';
import { root, type Command, type Language } from './languages.ts';

/** The time limit makes a hanging command fail its own language, instead of blocking the others. */
const timeout = 20 * 60_000;

/** Runs a command with inherited output, and returns whether it succeeded. */
export async function succeeds(
  { folder }: Language,
  [program, ...args]: Command,
  variables: Readonly<Record<string, string>>,
): Promise<boolean> {
  const child = spawn(program, args, {
    cwd: join(root, folder),
    stdio: 'inherit',
    timeout,
    env: { ...process.env, ...variables },
  });
  const [code] = (await once(child, 'exit')) as [number | null];
  return code === 0;
}

/** Runs a command and returns its standard output. */
export async function outputOf(
  { folder }: Language,
  [program, ...args]: Command,
  variables: Readonly<Record<string, string>> = {},
): Promise<string> {
  const child = spawn(program, args, {
    cwd: join(root, folder),
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout,
    env: { ...process.env, ...variables },
  });
  return text(child.stdout);
}
