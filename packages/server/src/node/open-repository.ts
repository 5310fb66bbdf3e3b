import { BackupRepository, openTarget, type TargetOptions } from '@themisdb/backup/repository';
import { readFileSync } from 'node:fs';
import { parseEnv } from 'node:util';
import { themisError } from '@themisdb/protocol';
import type { BackupConfig } from '../config/server-config.ts';
import { isPrivateFile } from '../config/private-file.ts';
import { isSafeUrl } from '../config/external-urls.ts';

const passphraseLengthMin = 12;

/**
 * Reads the secrets of a target and returns its repository, without contacting the target.
 *
 * @throws CONFIG_INVALID
 * @example
 * const repository = openRepository({ target: '/backups/shop' }, { variables: process.env });
 */
export function openRepository(
  {
    target,
    passphraseFile,
    credentialsFile,
    bytesPerSecond,
    compression = 'auto',
  }: { readonly target: string } & {
    readonly [Key in keyof BackupConfig]?: BackupConfig[Key] | undefined;
  },
  options: Omit<TargetOptions, 'allowsEndpoint'>,
): BackupRepository {
  const passphrase = passphraseFile ? readPassphrase(passphraseFile) : undefined;
  const variables = credentialsFile
    ? (parseEnv(readPrivate('credentials', credentialsFile)) as TargetOptions['variables'])
    : options.variables;
  const allowsEndpoint = (url: string): boolean => passphrase !== undefined || isSafeUrl(url);
  return new BackupRepository(
    openTarget(target, { ...options, variables, allowsEndpoint }),
    passphrase,
    {
      bytesPerSecond,
      compressesRuns:
        compression === 'auto' ? target.startsWith('s3://') : compression === 'brotli',
    },
  );
}

function readPassphrase(path: string): string {
  const passphrase = readPrivate('passphrase', path).split(/\r?\n/, 1)[0]!;
  if (passphrase.length >= passphraseLengthMin) return passphrase;
  throw invalid(
    'passphrase',
    `the first line of ${path} must have at least ${passphraseLengthMin} characters`,
  );
}

function readPrivate(secret: string, path: string): string {
  try {
    if (isPrivateFile(path)) return readFileSync(path, 'utf8');
  } catch (error) {
    throw invalid(secret, `${path} cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
  throw invalid(secret, `others can read ${path}; run: chmod 600 ${path}`);
}

function invalid(secret: string, why: string): Error {
  return themisError('CONFIG_INVALID', { message: `the ${secret} file for backups: ${why}` });
}
