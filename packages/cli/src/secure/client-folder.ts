import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClientTls } from '@themisdb/client';
import { themisError } from '@themisdb/protocol';

/** What `themisdb secure` made for a person: a certificate, and where the nodes are. */
export interface ClientFolder {
  readonly tls: ClientTls;
  /** The addresses of the nodes, separated by commas. */
  readonly url: string | undefined;
}

/** Somebody with a password or an API key needs only `root.crt`. CONFIG_INVALID if a file is missing. */
export function clientFolder(folder: string): ClientFolder {
  const read = (name: string): string => {
    const path = join(folder, name);
    if (existsSync(path)) return readFileSync(path, 'utf8');
    throw themisError('CONFIG_INVALID', {
      message: `THEMIS_CERTS: there is no ${path}; themisdb secure makes such a folder, as shop/admin`,
    });
  };
  const hasOwn = ['client.crt', 'client.key'].some((name) => existsSync(join(folder, name)));
  return {
    tls: {
      ca: read('root.crt'),
      ...(hasOwn && { cert: read('client.crt'), key: read('client.key') }),
    },
    url: existsSync(join(folder, 'url')) ? read('url').trim() : undefined,
  };
}
