import type { IncomingHttpHeaders } from 'node:http';
import { isSameOrigin } from './host-guard.ts';

/** Browsers accept this prefix only over TLS or on loopback, and from this very host. */
const name = '__Host-themis';

/** The value of Set-Cookie that keeps a login in a browser, out of reach of scripts. */
export function sessionCookie(token: string, lifeMs: number): string {
  const seconds = Math.floor(lifeMs / 1000);
  return `${name}=${token}; Path=/; Max-Age=${seconds}; HttpOnly; Secure; SameSite=Strict`;
}

/**
 * The token in the cookie of a request. What changes something must also say which page it comes from.
 * The cookie counts only for pages of this server, not for those of the setting `origins`.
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
