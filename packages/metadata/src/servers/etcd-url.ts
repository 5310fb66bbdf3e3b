import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';
import { badUrl, escapeHint } from './errors.ts';

export interface EtcdAddress {
  /** The `host:port` of each member. */
  readonly endpoints: readonly string[];
  readonly login: { readonly name: string; readonly password: string } | undefined;
  /** Reads the certificates from their files, which may have been renewed. Undefined without TLS. */
  readonly readTls: (() => SecureContext) | undefined;
}

const form = /^etcd(s?):\/\/(?:([^:/?#]+):([^/?#]*)@)?([^@/?#]+)\/?(?:\?([^@]*))?$/;
const endpointForm = /^(\[[\da-f:.]+\]|[\w.-]+)(?::(\d+))?$/i;
const defaultPort = '2379';

/**
 * Parses by hand, because `URL` does not accept a list of hosts.
 * @throws CONFIG_INVALID if the URL is malformed.
 */
export function parseEtcdUrl(url: string): EtcdAddress {
  const [, secure, name, password = '', hosts, query = ''] = form.exec(url) ?? [];
  if (hosts === undefined) {
    throw badUrl(`must be etcd://[user:password@]host:port,host:port; ${escapeHint}`);
  }
  if (!secure && query !== '') throw badUrl('takes parameters (ca, cert, key) only with etcds://');
  return {
    endpoints: hosts.split(',').map(parseEndpoint),
    login: name === undefined ? undefined : { name: decode(name), password: decode(password) },
    readTls: secure ? tlsReader(new URLSearchParams(query)) : undefined,
  };
}

function parseEndpoint(text: string, index: number): string {
  const [, host, port = defaultPort] = endpointForm.exec(text) ?? [];
  if (host !== undefined && URL.canParse(`http://${host}:${port}`)) return `${host}:${port}`;
  throw badUrl(`must name each member as host:port, which member ${index + 1} is not`);
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw badUrl(`has a stray %; ${escapeHint}`);
  }
}

function tlsReader(files: URLSearchParams): () => SecureContext {
  const unknown = [...files.keys()].find((name) => !['ca', 'cert', 'key'].includes(name));
  if (unknown !== undefined)
    throw badUrl(`has the parameter ${unknown}; there are ca, cert and key`);
  if (files.has('cert') !== files.has('key')) throw badUrl('needs both cert and key, or neither');
  const read = (): SecureContext =>
    createSecureContext(
      Object.fromEntries([...files].map(([name, path]) => [name, readFileSync(path)])),
    );
  try {
    read();
  } catch (error) {
    throw badUrl(`names a file that cannot be used: ${(error as Error).message}`);
  }
  return read;
}
