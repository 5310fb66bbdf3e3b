import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { createGunzip } from 'node:zlib';
import { themisError } from '@themisdb/protocol';
import { protectionOf } from './encryption.ts';
import type { BackupPart } from './manifest.ts';

/**
 * Verifies a file against its checksum in the manifest, and returns its contents, which are read on demand.
 * @throws BACKUP_CORRUPT if the checksum does not match.
 * @throws INVALID_FIELD if the file is encrypted and no passphrase is given, or the reverse.
 */
export async function readPart(
  folder: string,
  { file, sha256, salt }: BackupPart,
  passphrase: string | undefined,
): Promise<AsyncIterable<Uint8Array>> {
  const path = join(folder, file);
  if ((salt === undefined) !== (passphrase === undefined)) {
    const way =
      salt === undefined
        ? 'is not encrypted: leave out --passphrase-file'
        : 'is encrypted: give its passphrase with --passphrase-file';
    throw themisError('INVALID_FIELD', { message: `${path} ${way}` });
  }
  const protection = protectionOf(passphrase, salt);
  const hash = protection.checksum();
  try {
    for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  } catch (error) {
    throw themisError('BACKUP_CORRUPT', { message: `${path} cannot be read`, cause: error });
  }
  if (hash.digest('hex') !== sha256) {
    const suspect = salt === undefined ? '' : 'the passphrase is wrong, or ';
    throw themisError('BACKUP_CORRUPT', {
      message: `${suspect}${path} is damaged: its checksum differs. Restore from another copy`,
    });
  }
  return {
    [Symbol.asyncIterator]: () =>
      createReadStream(path).pipe(protection.cipher()).pipe(createGunzip())[Symbol.asyncIterator](),
  };
}
