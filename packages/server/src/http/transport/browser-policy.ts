import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import type { ServerConfig } from '../../config/server-config.ts';

const preflightSeconds = 600;
const secured = Object.entries({
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; base-uri 'none'; frame-ancestors 'none'",
}).flat();
const onlyTls = ['strict-transport-security', 'max-age=31536000; includeSubDomains'];

/**
 * Security and CORS headers for browsers. Pages whose origin is listed in the setting `origins` may read
 * responses, using an access token but never cookies. The host guard rejects requests from all other
 * origins.
 */
export class BrowserPolicy {
  readonly #origins: ReadonlySet<string>;
  readonly #always: readonly string[];
  readonly #byName: readonly string[];

  constructor({ origins, certs }: Pick<ServerConfig, 'origins' | 'certs'>) {
    this.#origins = new Set(origins);
    this.#always = [
      ...(certs === '' ? [] : secured),
      ...(origins.length === 0 ? [] : ['vary', 'origin']),
    ];
    this.#byName = certs === '' ? this.#always : [...this.#always, ...onlyTls];
  }

  /** Returns the response headers for a request, as alternating names and values. */
  headFor({ host, origin }: IncomingHttpHeaders): readonly string[] {
    // HSTS applies to all ports of a host, so on localhost it would break every other local server.
    const head = host?.startsWith('localhost') === true ? this.#always : this.#byName;
    if (origin === undefined || !this.#origins.has(origin)) return head;
    return [...head, 'access-control-allow-origin', origin, 'access-control-expose-headers', '*'];
  }

  /** Responds to a CORS preflight request from an allowed origin. Returns false for any other request. */
  takePreflight({ method, headers }: IncomingMessage, response: ServerResponse): boolean {
    if (method !== 'OPTIONS' || !this.#origins.has(headers.origin ?? '')) return false;
    const allowed = {
      'access-control-allow-methods': 'GET, POST, PUT, PATCH, DELETE',
      'access-control-allow-headers': '*, authorization',
      'access-control-max-age': String(preflightSeconds),
    };
    response.writeHead(204, [...this.headFor(headers), ...Object.entries(allowed).flat()]).end();
    return true;
  }
}
