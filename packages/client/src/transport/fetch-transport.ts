import { themisError } from '@themisdb/protocol';
import { truncatedResponse } from './truncated-response.ts';
import { schemeAdvice } from './scheme-advice.ts';
import type { MakeTransport, Transport, TransportRequest, TransportResponse } from './transport.ts';
import { fetchOverSocket } from './socket-request.ts';
import { isInBrowser, reserveConnection } from './browser.ts';

/**
 * A transport that uses the built-in `fetch`, for browsers and other runtimes. The platform manages the
 * connections.
 */
export const makeTransport: MakeTransport = ({ certs, tls }) => {
  if (certs === undefined && tls === undefined) return new FetchTransport();
  const name = certs === undefined ? 'tls' : 'certs';
  throw themisError('INVALID_FIELD', {
    message: `the option ${name} works on Node.js and Deno only: elsewhere the platform has the certificates`,
  });
};

/** How long a server that has refused a WebSocket is not asked for another. */
const socketPauseMs = 60_000;

class FetchTransport implements Transport {
  readonly #socketRefusedMs = new Map<string, number>();
  /** A browser that calls itself offline may still reach some servers, such as one on the same machine. */
  #respondsOffline = false;

  async send(request: TransportRequest): Promise<TransportResponse> {
    const wasOffline = isOffline();
    try {
      const response = await (request.isEndless === true && isInBrowser()
        ? this.#sendEndless(request)
        : overHttp(request));
      this.#respondsOffline ||= wasOffline;
      return response;
    } catch (error) {
      if (request.signal?.aborted) throw request.signal.reason;
      const isUnsent = wasOffline && isOffline() && !this.#respondsOffline;
      throw themisError('CONNECTION_FAILED', {
        message: isUnsent
          ? 'the browser is offline'
          : `no response from ${request.origin}; is the server running there?${schemeAdvice(request.origin)}`,
        // Otherwise, fetch does not report whether the request was sent, so assume that it was.
        details: { origin: request.origin, sent: !isUnsent },
        cause: error,
      });
    }
  }

  async #sendEndless(request: TransportRequest): Promise<TransportResponse> {
    const { origin, path, shorten } = request;
    const triesSocket =
      performance.now() - (this.#socketRefusedMs.get(origin) ?? -Infinity) > socketPauseMs;
    const lasting = triesSocket ? await fetchOverSocket(request) : undefined;
    if (lasting !== undefined) return new FetchResponse(lasting, request);
    const free = await reserveConnection(origin);
    try {
      const sent = free === undefined ? { ...request, path: shorten?.() ?? path } : request;
      const response = await overHttp(sent, free);
      if (triesSocket && response.status === 200)
        this.#socketRefusedMs.set(origin, performance.now());
      return response;
    } catch (error) {
      free?.();
      throw error;
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

function isOffline(): boolean {
  return isInBrowser() && 'onLine' in navigator && !navigator.onLine;
}

async function overHttp(request: TransportRequest, onEnd?: () => void): Promise<FetchResponse> {
  const response = await fetch(request.origin + request.path, {
    method: request.method,
    headers: request.headers as Record<string, string>,
    ...(request.body !== undefined && { body: await wholeBody(request.body) }),
    ...(request.signal && { signal: request.signal }),
  });
  return new FetchResponse(response, request, onEnd);
}

/** Buffers a stream completely, because browsers cannot stream request bodies over HTTP/1.1. */
async function wholeBody(body: NonNullable<TransportRequest['body']>): Promise<BodyInit> {
  if (typeof body === 'string') return body;
  if (body instanceof Uint8Array) return body as Uint8Array<ArrayBuffer>;
  const parts: Uint8Array<ArrayBuffer>[] = [];
  for await (const part of body) parts.push(part as Uint8Array<ArrayBuffer>);
  return new Blob(parts);
}

class FetchResponse implements TransportResponse {
  readonly #response: Response;
  readonly #request: TransportRequest;
  readonly #onEnd: (() => void) | undefined;

  constructor(response: Response, request: TransportRequest, onEnd?: () => void) {
    this.#onEnd = onEnd;
    this.#response = response;
    this.#request = request;
  }

  get status(): number {
    return this.#response.status;
  }

  header(name: string): string | undefined {
    return this.#response.headers.get(name) ?? undefined;
  }

  async text(): Promise<string> {
    try {
      return await this.#response.text();
    } catch (error) {
      throw truncatedResponse(this.#request, error);
    } finally {
      this.#onEnd?.();
    }
  }

  async *chunks(): AsyncIterable<Uint8Array> {
    const reader = this.#response.body?.getReader();
    if (reader === undefined) return this.#onEnd?.();
    try {
      for (;;) {
        const { done, value } = await reader.read();
        if (done) return;
        yield value;
      }
    } catch (error) {
      throw truncatedResponse(this.#request, error);
    } finally {
      this.#onEnd?.();
      await reader.cancel().catch(() => {});
    }
  }

  discard(): void {
    this.#onEnd?.();
    void this.#response.body?.cancel().catch(() => {});
  }
}
