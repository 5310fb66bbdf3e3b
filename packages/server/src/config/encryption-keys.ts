import { readFileSync } from 'node:fs';
import { RootKeys } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { outputOf } from './command-output.ts';
import { isPrivateFile } from './private-file.ts';
import type { ServerConfig } from './server-config.ts';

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
  const keys = parsed('encryptionKeysCommand', outputOf('encryptionKeysCommand', command));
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

function invalid(setting: string, why: string): Error {
  return themisError('CONFIG_INVALID', {
    message: `${setting}: ${why}`,
    details: { key: setting },
  });
}
