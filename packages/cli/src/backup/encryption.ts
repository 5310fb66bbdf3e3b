// Backup files are encrypted with AES-256-CTR and then authenticated with HMAC-SHA-256. Both keys are derived
// from a passphrase with scrypt. Each file has its own salt and therefore its own keys, so it is safe to
// start the CTR counter at zero. GCM is not used, because it limits one message to 64 GiB.

import {
  createCipheriv,
  createHash,
  createHmac,
  randomBytes,
  scryptSync,
  type Hash,
} from 'node:crypto';
import { readFileSync } from 'node:fs';
import { PassThrough, type Transform } from 'node:stream';
import { themisError } from '@themisdb/protocol';
import { mustBePrivate } from '../private-key-file.ts';

/** How one file of a backup is protected. */
export interface FileProtection {
  /** Undefined if the file is not encrypted. */
  readonly salt: string | undefined;
  /** Returns a stream that encrypts or decrypts. In counter mode, both are the same operation. */
  cipher(): Transform;
  /** Returns a hash for the bytes of the file. For an encrypted file, the hash is an HMAC. */
  checksum(): Pick<Hash, 'digest'> & { update(bytes: Uint8Array): unknown };
}

export const passphraseOption = '--passphrase-file <file>';
const passphraseLengthMin = 12;
const scryptCost = { N: 2 ** 17, r: 8, p: 1, maxmem: 2 ** 28 };

/**
 * Returns the cipher and checksum of a file. If `salt` is omitted, a new salt is generated for a new
 * file.
 */
export function protectionOf(
  passphrase: string | undefined,
  salt: string = randomBytes(16).toString('hex'),
): FileProtection {
  if (passphrase === undefined)
    return {
      salt: undefined,
      cipher: () => new PassThrough(),
      checksum: () => createHash('sha256'),
    };
  const keys = scryptSync(passphrase, salt, 64, scryptCost);
  return {
    salt,
    cipher: () => createCipheriv('aes-256-ctr', keys.subarray(0, 32), Buffer.alloc(16)),
    checksum: () => createHmac('sha256', keys.subarray(32)),
  };
}

/** Reads the first line of a file that only its owner may read. @throws INVALID_FIELD */
export function readPassphrase(path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  let passphrase: string;
  try {
    passphrase = readFileSync(path, 'utf8').split(/\r?\n/, 1)[0]!;
  } catch (cause) {
    throw themisError('INVALID_FIELD', {
      message: `--passphrase-file: ${path} cannot be read`,
      cause,
    });
  }
  mustBePrivate('--passphrase-file', path);
  if (passphrase.length >= passphraseLengthMin) return passphrase;
  throw themisError('INVALID_FIELD', {
    message: `--passphrase-file: the first line of ${path} must have at least ${passphraseLengthMin} characters`,
  });
}
