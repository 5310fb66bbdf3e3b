import type { Dispatcher, Pool } from 'undici';
import { themisError } from '@themisdb/protocol';
import { truncatedResponse } from './truncated-response.ts';
import { schemeAdvice } from './scheme-advice.ts';
import type { ClientTls, Transport, TransportRequest, TransportResponse } from './transport.ts';

/** Loaded by the first request, because that takes 0.2 s, which a program with only an embedded database should not pay. */
let undici: { readonly Pool: typeof Pool } | undefined;

export interface UndiciOptions {
  readonly connectionsMax: number;
  readonly tls: ClientTls | undefined;
}

/**
 * An HTTP transport with one keep-alive pool for each origin. Several times faster than Node's
 * built-in fetch.
 */
export class UndiciTransport implements Transport {
  readonly #options: UndiciOptions;
  readonly #pools = new Map<string, Pool>();

  constructor(options: UndiciOptions) {
    this.#options = options;
  }

  async send(request: TransportRequest): Promise<TransportResponse> {
    undici ??= await import('undici');
    try {
      const response = await this.#pool(request).request({
        method: request.method as Dispatcher.HttpMethod,
        path: basePathOf(request.origin) + request.path,
        headers: request.headers as Record<string, string>,
        body: (request.body ?? null) as string | Uint8Array | null,
        signal: request.signal ?? null,
      });
      return new UndiciResponse(response, request);
    } catch (error) {
      if (request.signal?.aborted) throw request.signal.reason;
      throw connectionFailed(request, error);
    }
  }

  async close(): Promise<void> {
    // A request that is waiting for the library opens its pool first.
    if (undici === undefined) await import('undici');
    const pools = [...this.#pools.values()];
    this.#pools.clear();
    await Promise.all(pools.map((pool) => pool.destroy()));
  }

  #pool({ origin, hasPriority = false, isEndless = false }: TransportRequest): Pool {
    const key = isEndless ? `${origin} endless` : hasPriority ? `${origin} others wait` : origin;
    let pool = this.#pools.get(key);
    if (pool === undefined) {
      const { connectionsMax, tls } = this.#options;
      pool = new undici!.Pool(new URL(origin).origin, {
        connections: isEndless ? null : connectionsMax,
        ...(tls === undefined ? {} : { connect: { ...tls } }),
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      pool.on('connectionError', (_origin, _targets, error) => connectErrors.add(error));
      this.#pools.set(key, pool);
    }
    return pool;
  }
}

function basePathOf(address: string): string {
  const start = address.indexOf('/', 'https://'.length);
  return start < 0 ? '' : address.slice(start);
}

class UndiciResponse implements TransportResponse {
  readonly #response: Dispatcher.ResponseData;
  readonly #request: TransportRequest;

  constructor(response: Dispatcher.ResponseData, request: TransportRequest) {
    this.#response = response;
    this.#request = request;
  }

  get status(): number {
    return this.#response.statusCode;
  }

  header(name: string): string | undefined {
    const value = this.#response.headers[name.toLowerCase()];
    return Array.isArray(value) ? value[0] : value;
  }

  async text(): Promise<string> {
    try {
      return await this.#response.body.text();
    } catch (error) {
      throw truncatedResponse(this.#request, error);
    }
  }

  async *chunks(): AsyncIterable<Uint8Array> {
    try {
      for await (const chunk of this.#response.body) yield chunk as Uint8Array;
    } catch (error) {
      throw truncatedResponse(this.#request, error);
    }
  }

  discard(): void {
    const { body } = this.#response;
    body.on('error', () => {});
    body.destroy();
  }
}

// Codes of errors that occur before anything is sent, so the request had no effect.
const neverSent = new Set(['ECONNREFUSED', 'ENOTFOUND', 'EAI_AGAIN', 'UND_ERR_CONNECT_TIMEOUT']);

/** The errors that occurred while connecting, such as a reset during the TLS handshake. */
const connectErrors = new WeakSet<object>();

/** OpenSSL error codes for untrusted certificates. */
const untrustedCertificateCodes = /CERT|SIGNATURE|SELF_SIGNED|ALTNAME/;

function connectionFailed(request: TransportRequest, cause: unknown): Error {
  const code = (cause as { code?: string }).code ?? 'unknown';
  if (code === 'UND_ERR_INVALID_ARG') {
    const message = `the request cannot be sent: ${(cause as Error).message}`;
    return themisError('INVALID_FIELD', { message, cause });
  }
  // Linux reports an unreachable host on an established connection too.
  const isUnreachable = code === 'EHOSTUNREACH' || code === 'ENETUNREACH';
  const isInterrupted =
    (code === 'ECONNRESET' || isUnreachable) && connectErrors.has(cause as object);
  const sent = !neverSent.has(code) && !isInterrupted;
  const advice = neverSent.has(code) || isUnreachable ? '' : schemeAdvice(request.origin);
  const why = untrustedCertificateCodes.test(code)
    ? `the certificate of ${request.origin} is not trusted (${code}): specify its certificate authority (option certs or tls.ca, or the folder THEMIS_CERTS)`
    : `no response from ${request.origin} (${code}); is the server running there?${advice}`;
  return themisError('CONNECTION_FAILED', {
    message: why,
    details: { origin: request.origin, reason: code, sent },
    cause,
  });
}
