import type { IncomingHttpHeaders } from 'node:http';
import { isSameOrigin } from './host-guard.ts';

/**
 * The cookie name. Because of the `__Host-` prefix, browsers accept it only over TLS or on loopback, and
 * send it only to the host that set it.
 */
const name = '__Host-themis';

/** Returns the Set-Cookie value that stores a login in the browser, where scripts cannot read it. */
export function sessionCookie(token: string, lifeMs: number): string {
  const seconds = Math.floor(lifeMs / 1000);
  return `${name}=${token}; Path=/; Max-Age=${seconds}; HttpOnly; Secure; SameSite=Strict`;
}

/**
 * Returns the token in a request's session cookie. Requests that modify data must also send their origin.
 * The cookie is accepted only from this server's own pages, not from those in the `origins` setting.
 */
export function tokenOfSession({
  method,
  headers,
}: {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
}): string | undefined {
  const { cookie, origin, host = '' } = headers;
  if (cookie === undefined || (method !== 'GET' && origin === undefined)) return undefined;
  if (origin !== undefined && !isSameOrigin(host, origin)) return undefined;
  const pair = cookie.split('; ').find((one) => one.startsWith(`${name}=`));
  return pair?.slice(name.length + 1);
}
