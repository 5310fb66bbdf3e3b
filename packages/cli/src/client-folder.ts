import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClientTls } from '@themisdb/client';
import { readCertificates } from '@themisdb/pki';
import { themisError } from '@themisdb/protocol';
import { KeyPassphrases } from '@themisdb/server/env';
import { mustBePrivate } from './private-key-file.ts';

/** A client's folder from `themisdb secure`: its certificate and the addresses of the nodes. */
export interface ClientFolder {
  readonly tls: ClientTls;
  /** The addresses of the nodes, separated by commas. */
  readonly url: string | undefined;
}

/**
 * Reads a client folder. Clients with a password or API key need only `root.crt`. @throws CONFIG_INVALID
 * if a file is missing or unusable.
 */
export function clientFolder(
  folder: string,
  passphrases: KeyPassphrases = new KeyPassphrases(),
): ClientFolder {
  const read = (name: string): string => {
    const path = join(folder, name);
    if (existsSync(path)) return readFileSync(path, 'utf8');
    throw themisError('CONFIG_INVALID', {
      message: `THEMIS_CERTS: there is no ${path}; use a folder created by themisdb secure, such as shop/admin`,
    });
  };
  const readCertificate = (name: string): string => {
    const text = read(name);
    const fault = faultOf(text);
    if (fault === undefined) return text;
    throw themisError('CONFIG_INVALID', {
      message: `THEMIS_CERTS: ${join(folder, name)} ${fault}`,
    });
  };
  const keyPath = join(folder, 'client.key');
  if (existsSync(keyPath)) mustBePrivate('THEMIS_CERTS', keyPath);
  const hasOwn = ['client.crt', 'client.key'].some((name) => existsSync(join(folder, name)));
  const ca = read('root.crt');
  const cert = hasOwn ? readCertificate('client.crt') : undefined;
  return {
    tls: {
      ca,
      ...(cert !== undefined && {
        cert,
        key: passphrases.unlock(read('client.key'), readCertificates(cert)![0]!),
      }),
    },
    url: existsSync(join(folder, 'url')) ? read('url').trim() : undefined,
  };
}

/**
 * Returns the reason why a certificate is unusable, if any. The client checks this itself, because the server
 * would close the connection without giving a reason.
 */
function faultOf(text: string): string | undefined {
  const validTo = readCertificates(text)?.[0]?.validTo;
  if (validTo === undefined) return 'is not a certificate in PEM form, or is truncated';
  if (Date.parse(validTo) > Date.now()) return undefined;
  return `expired on ${validTo}; make a new one with: themisdb secure --in FOLDER --renew`;
}
