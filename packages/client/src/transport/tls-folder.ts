import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { themisError } from '@themisdb/protocol';
import type { ClientTls } from './transport.ts';

/**
 * Reads a certificate folder created by `themisdb secure`: `root.crt`, and optionally `client.crt` and
 * `client.key`. Throws CONFIG_INVALID if a required file is missing.
 */
export function tlsInFolder(folder: string): ClientTls {
  const read = (name: string): string => {
    const path = join(folder, name);
    if (existsSync(path)) return readFileSync(path, 'utf8');
    throw themisError('CONFIG_INVALID', {
      message: `certs: there is no ${path}; themis secure creates this folder, for example shop/admin`,
    });
  };
  const ca = read('root.crt');
  if (!existsSync(join(folder, 'client.crt'))) return { ca };
  return { ca, cert: read('client.crt'), key: read('client.key') };
}
