import { themisError } from '@themisdb/protocol';
import { truncatedResponse } from './truncated-response.ts';
import { schemeAdvice } from './scheme-advice.ts';
import type { MakeTransport, Transport, TransportRequest, TransportResponse } from './transport.ts';
import { fetchOverSocket } from './socket-request.ts';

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

class FetchTransport implements Transport {
  async send(request: TransportRequest): Promise<TransportResponse> {
    try {
      const isInBrowser = 'location' in globalThis && 'WebSocket' in globalThis;
      const lasting =
        request.isEndless === true && isInBrowser ? await fetchOverSocket(request) : undefined;
      const response =
        lasting ??
        (await fetch(request.origin + request.path, {
          method: request.method,
          headers: request.headers as Record<string, string>,
          ...(request.body !== undefined && { body: await wholeBody(request.body) }),
          ...(request.signal && { signal: request.signal }),
        }));
      return new FetchResponse(response, request);
    } catch (error) {
      if (request.signal?.aborted) throw request.signal.reason;
      throw themisError('CONNECTION_FAILED', {
        message: `no response from ${request.origin}; is the server running there?${schemeAdvice(request.origin)}`,
        // fetch does not report whether the request was sent, so assume that it was.
        details: { origin: request.origin, sent: true },
        cause: error,
      });
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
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

  constructor(response: Response, request: TransportRequest) {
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
    }
  }

  async *chunks(): AsyncIterable<Uint8Array> {
    const reader = this.#response.body?.getReader();
    if (reader === undefined) return;
    try {
      for (;;) {
        const { done, value } = await reader.read();
        if (done) return;
        yield value;
      }
    } catch (error) {
      throw truncatedResponse(this.#request, error);
    } finally {
      await reader.cancel().catch(() => {});
    }
  }

  discard(): void {
    void this.#response.body?.cancel().catch(() => {});
  }
}
