import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { RootKeys } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { isPrivateFile } from './private-file.ts';
import type { ServerConfig } from './server-config.ts';

const commandTimeoutMs = 30_000;

/**
 * Returns a function that provides the keys for encrypted attributes, if any are configured. A key file
 * is reread on each call; a key command runs only once.
 *
 * @throws CONFIG_INVALID
 */
export function readEncryptionKeys({
  encryptionKeys: path,
  encryptionKeysCommand: command,
}: Pick<ServerConfig, 'encryptionKeys' | 'encryptionKeysCommand'>): (() => RootKeys) | undefined {
  if (path !== '' && command !== '')
    throw invalid('encryptionKeys', 'encryptionKeysCommand is also set; give one of them');
  if (path !== '') {
    const read = (): RootKeys => parsed('encryptionKeys', readPrivate(path));
    read();
    return () => readAgain(read);
  }
  if (command === '') return undefined;
  const keys = parsed('encryptionKeysCommand', outputOf(command));
  return () => keys;
}

function readAgain(read: () => RootKeys): RootKeys {
  try {
    return read();
  } catch (cause) {
    throw themisError('ENCRYPTION_KEY_MISSING', { message: (cause as Error).message, cause });
  }
}

function parsed(setting: string, text: string): RootKeys {
  const keys = RootKeys.parse(text);
  if (typeof keys === 'string') throw invalid(setting, keys);
  return keys;
}

function readPrivate(path: string): string {
  try {
    if (isPrivateFile(path)) return readFileSync(path, 'utf8');
  } catch (error) {
    throw invalid('encryptionKeys', `${path}: ${(error as NodeJS.ErrnoException).code}`);
  }
  throw invalid('encryptionKeys', `others can read ${path}; run: chmod 600 ${path}`);
}

function outputOf(command: string): string {
  const [shell, flag] = process.platform === 'win32' ? ['cmd.exe', '/c'] : ['/bin/sh', '-c'];
  try {
    const stdio = ['ignore', 'pipe', 'inherit'] as const;
    return execFileSync(shell, [flag, command], {
      encoding: 'utf8',
      stdio: [...stdio],
      timeout: commandTimeoutMs,
    });
  } catch (error) {
    const { status, code } = error as { readonly status?: number; readonly code?: string };
    throw invalid('encryptionKeysCommand', `the command failed (${code ?? `status ${status}`})`);
  }
}

function invalid(setting: string, why: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `${setting}: ${why}`,
    details: { key: setting },
  });
}
