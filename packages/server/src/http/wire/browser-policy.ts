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
 * The headers that tell browsers what they may do with an answer. Pages of the setting `origins` may read it
 * (CORS), with a token and never with cookies. The host guard refuses requests from all other pages.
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

  /** Header names and values, alternating. */
  headFor({ host, origin }: IncomingHttpHeaders): readonly string[] {
    // HSTS holds for all ports of a name, so on localhost it would break every other local server.
    const head = host?.startsWith('localhost') === true ? this.#always : this.#byName;
    if (origin === undefined || !this.#origins.has(origin)) return head;
    return [...head, 'access-control-allow-origin', origin, 'access-control-expose-headers', '*'];
  }

  /** Answers the question that a browser asks before a request; false if this is none, or from another page. */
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
