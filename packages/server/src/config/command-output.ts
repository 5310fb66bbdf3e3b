import { execFileSync } from 'node:child_process';
import { themisError } from '@themisdb/protocol';

const commandTimeoutMs = 30_000;

/** Runs the shell command of a setting, and returns what it prints. @throws CONFIG_INVALID */
export function outputOf(
  setting: string,
  command: string,
  variables: Readonly<Record<string, string>> = {},
): string {
  const [shell, flag] = process.platform === 'win32' ? ['cmd.exe', '/c'] : ['/bin/sh', '-c'];
  try {
    return execFileSync(shell, [flag, command], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: commandTimeoutMs,
      env: { ...process.env, ...variables },
    });
  } catch (error) {
    const { status, code } = error as { readonly status?: number; readonly code?: string };
    throw themisError('CONFIG_INVALID', {
      message: `${setting}: the command failed (${code ?? `status ${status}`})`,
      details: { key: setting },
    });
  }
}
