import type { ServerConfig } from '../../config/server-config.ts';

/** A request and the settings of the server that received it. */
interface Request {
  header(name: string): string | undefined;
  readonly services: { readonly config: Pick<ServerConfig, 'certs'> };
}

/**
 * The origin at which the client reached this server, for links in responses. Empty if the Host header
 * is missing or malformed.
 */
export function originOf(request: Request): string {
  const host = request.header('host') ?? '';
  const scheme = request.services.config.certs === '' ? 'http' : 'https';
  return /^[\w.-]+(:\d+)?$|^\[[\da-f:.]+\](:\d+)?$/i.test(host) ? `${scheme}://${host}` : '';
}
