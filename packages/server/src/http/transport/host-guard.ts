import type { IncomingHttpHeaders } from 'node:http';
import { themisError } from '@themisdb/protocol';
import { isLoopbackHost } from '../../config/loopback.ts';

/**
 * Protects against DNS rebinding and requests from foreign web pages. A browser sends the host name it
 * was given in Host and the origin of the page in Origin; both must be known to this server.
 */
export class HostGuard {
  readonly #names: ReadonlySet<string>;
  readonly #origins: readonly string[];
  /** A bounded cache of accepted Host headers. */
  readonly #known = new Set<string>();

  constructor(names: readonly string[], origins: readonly string[] = []) {
    this.#origins = origins;
    this.#names = new Set(names.map((name) => hostHeaderOf(name.toLowerCase())));
  }

  /** Throws HOST_NOT_ALLOWED if the request may not be served. */
  check(host: string | undefined, origin: string | undefined, isRouted = false): void {
    if (host === undefined || !(isRouted || this.#isOurs(host))) {
      throw themisError('HOST_NOT_ALLOWED', {
        message: `host name ${JSON.stringify((host ?? '').slice(0, 100))} is not allowed; this server accepts loopback names and those in the setting hosts`,
        details: { header: 'Host' },
      });
    }
    if (origin !== undefined && !isSameOrigin(host, origin) && !this.#origins.includes(origin)) {
      throw themisError('HOST_NOT_ALLOWED', {
        message: `requests from pages of ${JSON.stringify(origin.slice(0, 100))} are not allowed; this server accepts its own and those in the setting origins`,
        details: { header: 'Origin' },
      });
    }
  }

  #isOurs(host: string): boolean {
    if (this.#known.has(host)) return true;
    const name = nameOf(host);
    if (name === undefined || !(isLoopbackHost(name) || this.#names.has(name))) return false;
    if (this.#known.size < 1000) this.#known.add(host);
    return true;
  }
}

/** A link, an image or an object of a foreign page sends no Origin, but its browser still tells where it is from. @throws HOST_NOT_ALLOWED */
export function mustNotBeEmbedded({ origin, 'sec-fetch-site': site }: IncomingHttpHeaders): void {
  if (origin !== undefined || (site !== 'cross-site' && site !== 'same-site')) return;
  throw themisError('HOST_NOT_ALLOWED', {
    message:
      'pages of other origins cannot link to the API or embed it; call it with fetch, from an origin in the setting origins',
    details: { header: 'Sec-Fetch-Site' },
  });
}

/** Puts an IPv6 address in brackets, as in a Host header. */
function hostHeaderOf(name: string): string {
  return name.includes(':') && !name.startsWith('[') ? `[${name}]` : name;
}

/** The host in `name:port` or `[address]:port`, in lower case; undefined if `host` is malformed. */
function nameOf(host: string): string | undefined {
  const match = /^(\[[0-9a-f:.]+\]|[a-z0-9._-]+)(?::\d{1,5})?$/i.exec(host);
  return match?.[1]!.toLowerCase();
}

/** Whether a page comes from the server that it calls. */
export function isSameOrigin(host: string, origin: string): boolean {
  return /^https?:\/\/([^/]+)$/i.exec(origin)?.[1]!.toLowerCase() === host.toLowerCase();
}

/** A reverse proxy adds at least one of these. */
export const proxyHeaders: readonly string[] = [
  'forwarded',
  'via',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-real-ip',
  'cf-connecting-ip',
  'true-client-ip',
];

/** Whether a foreign page has sent a request, or a proxy has passed it on. It is then not that of a program on this machine. */
export function isFromOutside(headers: IncomingHttpHeaders): boolean {
  const { host = '', origin } = headers;
  return (
    (origin !== undefined && !isSameOrigin(host, origin)) ||
    proxyHeaders.some((name) => headers[name] !== undefined)
  );
}
